import { expect, test } from 'vitest';
import { ProfileBudget, pairCounts } from './profile-budget.js';

/** Profiles three loads on a simulated clock, and returns the duration of every pair. */
function simulate(deadlineMs: number, overheadMs = 500): { pairs: number[][]; endMs: number } {
  let nowMs = 0;
  const pairs = [3, 2, 1].map((loads) => {
    const budget = new ProfileBudget({ sides: 2, durationMs: 1000, loads }, deadlineMs, () => nowMs);
    const durations: number[] = [];
    while (durations.length < pairCounts.wanted) {
      const durationMs = budget.nextDurationMs(durations.length);
      if (durationMs === undefined) break;
      durations.push(durationMs);
      nowMs += 2 * durationMs + overheadMs;
    }
    return durations;
  });
  return { pairs, endMs: nowMs };
}

test('without a limit, every profile has its full length', () => {
  expect(simulate(Number.POSITIVE_INFINITY).pairs).toEqual(Array(3).fill(Array(8).fill(1000)));
});

test.each([
  [30_000, [8, 8, 8]],
  [15_000, [5, 5, 5]],
  [5000, [3, 0, 0]],
  [1000, [0, 0, 0]],
])('in %d ms, the loads get %j pairs', (deadlineMs, counts) => {
  const { pairs, endMs } = simulate(deadlineMs);
  expect(pairs.map(({ length }) => length)).toEqual(counts);
  expect(endMs).toBeLessThanOrEqual(deadlineMs);
});
