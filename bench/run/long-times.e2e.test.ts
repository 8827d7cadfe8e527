// Node.js warns when a timer overflows, and fires it at once.
import { expect, test } from 'vitest';
import { runRkv, withFolder } from '../testing/run-rkv.js';
import { redisMissing } from '../testing/stores.js';

const longest = { timeout: '168h', wait: '576h', phase: '600000h' };
const always = `--timeout ${longest.timeout} --report-interval ${longest.wait} --duration ${longest.phase} --cool-down ${longest.phase} --max-operations 20`;

test.skipIf(redisMissing).each([
  [
    '--store',
    'redis',
    '--verify',
    '--preload',
    '--key-generator',
    'uniform_int:9',
    '--fault',
    `${longest.wait} pause node1 1s`,
  ],
  ['--driver', 'null', '--rate', '1000', '--at-limit', 'skip-late', '--late-after', longest.wait],
])('a run works with the longest times that the flags accept: %s %s', (...flags) =>
  withFolder(async (folder) => {
    const { stdout, stderr } = await runRkv(
      ['bench', 'run', ...always.split(' '), ...flags, '--json', '--no-charts'],
      folder,
    );
    expect(stderr).not.toMatch(/Warning|rkv:/);
    const { total, faults = [] } = JSON.parse(stdout);
    expect(total).toMatchObject({ ok: 20, failed: 0 });
    for (const { state } of faults) expect(state).toBe('not-begun');
  }),
);
