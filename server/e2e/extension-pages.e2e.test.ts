/** Follows the guide extend-the-cluster.md, and runs the README's service. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PageSession } from '../testing/page-session.js';

function newSession(): PageSession {
  const session = new PageSession();
  onTestFinished(() => session.close());
  return session;
}

test('the guide quotes the generated files, and its commands print what it shows', async () => {
  const session = newSession();
  copyFileSync(new URL('../../docs/examples/queue.ts', import.meta.url), join(session.folder, 'queue.ts'));
  await session.follow('docs/guides/extend-the-cluster.md', {
    shortened: (commands) =>
      commands
        .replace('--duration 20s', '--duration 3s --no-charts')
        .replace('5s kill node2 5s', '1s kill node2 500ms'),
  });
  session.checkTypes();
}, 900_000);

test("the README's service keeps the highest score", async () => {
  const session = newSession();
  const outputs = await session.follow('README.md', { section: 'Your own service' });
  expect(outputs.at(-1)).toBe('70\n70\n');
  session.checkTypes();
});
