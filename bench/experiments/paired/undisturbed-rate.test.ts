import { expect, test } from 'vitest';
import { type SidePhase, undisturbedRates } from './undisturbed-rate.js';

interface Delays {
  /** The extra time of the fifth slice. */
  delayUs?: number;
  generatorQueuedUs?: number;
  storeQueuedUs?: number;
  otherThreadsUs?: number;
}

/** Without delays, the side does 100 operations in each of ten slices of 1 ms, and its store works for half of that time. */
function sideOf(
  place: number,
  { delayUs = 0, generatorQueuedUs = 0, storeQueuedUs = 0, otherThreadsUs = 0 }: Delays,
): SidePhase {
  const slices = Array.from({ length: 10 }, (_, round) => ({
    roundUs: 1000 * (round + 1),
    fromUs: 1e6 * round + 500_000 * place,
    elapsedUs: 1000 + (round === 4 ? delayUs : 0),
    queuedUs: round === 4 ? generatorQueuedUs : 0,
    operations: 100,
  }));
  return {
    threads: [slices],
    busiest: { cpuUs: 5000, queuedUs: storeQueuedUs },
    storeCpuUs: 5000 + otherThreadsUs,
  };
}

const stallOf = (fromMs: number, ms: number) => [{ fromMs, toMs: fromMs + ms }];
const delayUs = 10_000;

test.for([
  ['has no delay', {}, [], 100_000],
  ['sleeps', { delayUs }, [], 50_000],
  ['waits for a core in the generator', { delayUs, generatorQueuedUs: delayUs }, [], 100_000],
  [
    'waits for a core in both threads',
    { delayUs, generatorQueuedUs: 4000, storeQueuedUs: 6000 },
    [],
    100_000,
  ],
  ['waits for its own threads', { delayUs, storeQueuedUs: delayUs, otherThreadsUs: delayUs }, [], 50_000],
  [
    'keeps the generator waiting too',
    { delayUs, generatorQueuedUs: 5000, storeQueuedUs: 5000, otherThreadsUs: 5000 },
    [],
    50_000,
  ],
  ['is delayed by a stall of the machine', { delayUs }, stallOf(4500, 11), 100_000],
  ['stalls while the machine stalls at another time', { delayUs }, stallOf(4200, 11), 50_000],
  ['stalls for much longer than the machine', { delayUs }, stallOf(4500, 2), 50_000],
] as const)('a side that %s', ([, delays, stalls, opsPerSecond]) => {
  const rates = undisturbedRates([sideOf(0, {}), sideOf(1, delays)], stalls);
  expect(rates).toEqual([expect.closeTo(100_000), expect.closeTo(opsPerSecond)]);
});

test('a stalled round is dropped for both sides', () => {
  const rates = undisturbedRates([sideOf(0, { delayUs: 500 }), sideOf(1, { delayUs })], stallOf(4500, 11));
  expect(rates).toEqual([expect.closeTo(100_000), expect.closeTo(100_000)]);
});

test("waits that overlap never take away the store's own work", () => {
  const side = sideOf(0, { delayUs, generatorQueuedUs: delayUs, storeQueuedUs: delayUs });
  expect(undisturbedRates([side], [])).toEqual([expect.closeTo(200_000)]);
});
