import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runRkv, startRkv, withFolder } from '../bench/testing/run-rkv.js';

const timer = 'setInterval(() => {}, 1000);';
const head = `import { after, describe, test } from 'node:test'; ${timer}`;

test('rkv test runs all files and exits, even if they leave timers running', async () => {
  await withFolder(async (folder) => {
    await writeFile(
      join(folder, 'a.test.mjs'),
      `${head} await test('a', () => {}); describe('s', () => { test('b', () => {}); });`,
    );
    const slow = `test('c', () => new Promise((_, reject) => setTimeout(reject, 1500, new Error('late'))));`;
    await writeFile(join(folder, 'b.test.mjs'), `${head} ${slow} after(() => console.log('cleaned up'));`);
    const { code, stdout } = await runRkv(['test'], folder);
    expect(stdout).toMatch(/pass 2\n.*fail 1\n/);
    expect(stdout).toContain('cleaned up');
    expect(stdout).toContain('Error: late');
    expect(code).toBe(1);
    expect(await runRkv(['test', 'a.test.mjs'], folder)).toMatchObject({ code: 0, stderr: '' });
  });
});

test('rkv test exits after a file that starts a timer and then fails to load', async () => {
  await withFolder(async (folder) => {
    await writeFile(join(folder, 'a.test.mjs'), `${timer} throw new Error('broken');`);
    expect((await runRkv(['test'], folder)).code).toBe(3);
  });
});

test.each([[['stdout']], [['stdout', 'stderr']]] as const)(
  'rkv test finishes its tests and hooks without a stack trace when %j is closed',
  (closed) =>
    withFolder(async (folder) => {
      // The report is long enough to fill the buffers between the reporters and the closed pipe.
      const tests = `
        import { writeFileSync } from 'node:fs';
        for (let i = 0; i < 500; i++) test('x'.repeat(500), () => new Promise((resolve) => setImmediate(resolve)));
        test('fails', () => { process.stderr.write('.'); throw new Error('no'); });
        after(() => writeFileSync('cleaned-up', ''));`;
      await writeFile(join(folder, 'a.test.mjs'), head + tests);
      const { child, ended } = startRkv(['test'], folder);
      for (const name of closed) child[name]!.destroy();
      expect(await ended).toMatchObject({ code: 1, stderr: closed.length === 1 ? '.' : '' });
      expect(await readdir(folder)).toContain('cleaned-up');
    }),
);
