// Pauses a real Redis, and compares the reported outage with the time for which the process was stopped.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readResults } from '../../results/read-run.js';
import { findProgram } from '../stores/find-store.js';
import { runRkv, withFolder } from '../testing/run-rkv.js';
import { missingUnless } from '../testing/stores.js';

const hasRedis = missingUnless(findProgram('redis-server') !== undefined, 'redis-server') === undefined;

test.runIf(hasRedis)('the outage of a paused store covers the pause', () =>
  withFolder(async (folder) => {
    const load = [
      '--no-busy-poll',
      '--rate',
      '200',
      '--workers',
      '10',
      '--operations',
      'put=1',
      '--duration',
      '7s',
    ];
    const words = ['bench', 'run', '--store', 'redis', '--fault', '2s pause node1 2s', '--no-charts'];
    const { stdout } = await runRkv([...words, ...load], folder);
    const [fault] = (await readResults(join(folder, 'results/current/results.json'))).faults!;
    const { fromSeconds, undoneFromSeconds, effect } = fault!;
    const { seconds, periods } = effect!.outage!;
    // A busy machine can add stalls of its own, so only the period in the middle of the pause is compared.
    const middle = (fromSeconds + undoneFromSeconds!) / 2;
    const pause = periods.find((period) => period.fromSeconds <= middle && middle <= period.toSeconds)!;
    expect(pause.isFull).toBe(true);
    expect(Math.abs(pause.fromSeconds - fromSeconds)).toBeLessThan(0.8);
    expect(pause.toSeconds).toBeGreaterThan(undoneFromSeconds! - 0.2);
    expect(stdout).toMatch(new RegExp(`^Outage: .*${seconds.toFixed(1)} s`, 'm'));
    expect(stdout).toContain('Lost writes: not checked');
    expect(await readFile(join(folder, 'results/current/faults.csv'), 'utf8')).toContain(seconds.toFixed(3));
  }),
);
