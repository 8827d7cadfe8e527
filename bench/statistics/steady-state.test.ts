import { describe, expect, test } from 'vitest';
import { createRandom } from './random/index.js';
import { mannKendall } from './significance.js';
import { hasSettled } from './steady-state.js';

const random = createRandom('exsss', [1, 2, 3]);

describe('mannKendall', () => {
  test('matches a manual calculation of S, its variance with ties, and the slope', () => {
    // S = 45 of 45 pairs; the variance is 10 * 9 * 25 / 18 = 125; z = 44 / sqrt(125) = 3.9355, p = 8.3e-5.
    const rising = mannKendall([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(rising.pValue).toBeCloseTo(8.3e-5, 6);
    expect(rising.slope).toBe(1);
    // The pairs are 1-1 (tie), 1-2, 1-3, 1-2, 1-3 and 2-3, so S = 5. The tie subtracts 18 in the variance:
    // (4 * 3 * 13 - 2 * 1 * 9) / 18 = 7.667; z = 4 / 2.769 = 1.4446, p = 0.1486.
    expect(mannKendall([1, 1, 2, 3]).pValue).toBeCloseTo(0.1486, 3);
    expect(mannKendall([5, 5, 5, 5, 5])).toEqual({ pValue: 1, slope: 0 });
  });

  test('has a false positive rate close to its p-value', () => {
    let alarms = 0;
    for (let run = 0; run < 1000; run++) {
      const values = Array.from({ length: 30 }, () => random.float());
      if (mannKendall(values).pValue < 0.05) alarms++;
    }
    expect(alarms).toBeGreaterThan(20);
    expect(alarms).toBeLessThan(80);
  });
});

describe('hasSettled', () => {
  /**
   * Returns the seconds until servers count as steady. They speed up by `gain` in total, with the given
   * half-life.
   */
  const secondsFor = (gain: number, halfLife: number): number => {
    const speeds: number[] = [];
    while (!hasSettled(speeds) && speeds.length < 1000)
      speeds.push(
        1000 * (0.99 + 0.02 * random.float()) * (1 + gain * (1 - 0.5 ** (speeds.length / halfLife))),
      );
    return speeds.length;
  };

  test('waits while servers are still speeding up, and no longer', () => {
    expect(secondsFor(0, 1)).toBe(10);
    expect(secondsFor(2, 1)).toBeLessThanOrEqual(15);
    expect(secondsFor(2, 5)).toBeGreaterThan(20);
    expect(secondsFor(2, 5)).toBeLessThan(50);
    expect(hasSettled(Array.from({ length: 30 }, () => 0)), 'servers that serve nothing').toBe(false);
  });
});
