import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { versionFacts } from './resource-probe.js';

test('a run records the Git commit of its working directory, if any', () => {
  const head = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });
  const commit = head.status === 0 ? head.stdout.trim() : null;
  expect(versionFacts().commit?.replace('-dirty', '') ?? null).toBe(commit);
});
