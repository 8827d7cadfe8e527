import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { withFolder } from '../bench/testing/run-rkv.js';

test('runBench starts its threads under --input-type', () =>
  withFolder(async (testDir) => {
    const config = {
      driver: 'memory',
      thinkTime: '1ms',
      busyPoll: false,
      operations: { put: 1 },
      maxOperations: 10,
      testDir,
    };
    const input = `import { runBench } from 'rkv';
      console.log(String((await runBench(${JSON.stringify(config)})).results.total.ok));`;
    const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module'], {
      input,
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(stdout, stderr).toBe('10\n');
  }));
