import { expect, test } from 'vitest';
import { prepareRun } from '../run/prepare-run.js';
import type { BenchFlags } from './flags.js';

/** Just above 2^31 ms. */
const overflow = '597h';

test.each<BenchFlags>([
  { timeout: overflow },
  { reportInterval: overflow },
  { rampUp: overflow },
  { thinkTime: overflow },
  { duration: '1000h', reportInterval: '1h', fault: [`${overflow} pause node1 1s`] },
  { duration: '1000h', reportInterval: '1h', fault: [`1s pause node1 ${overflow}`] },
  { duration: '1000h', reportInterval: '1h', fault: ['1s random'] },
  { duration: '1000000000h' },
])('a time that a timer cannot wait for is rejected: %j', async (flags) => {
  await expect(prepareRun({}, flags)).rejects.toThrow(/must be at most \d+ days|must start within/);
});
