import { describe, expect, test } from 'vitest';
import { Xoshiro128 } from './random/index.js';
import { holm, relabelP, signFlipP } from './significance.js';

describe('the sign-flip test', () => {
  test('enumerates every sign assignment', () => {
    // Two of the eight sign assignments reach a sum of 6: all plus and all minus.
    expect(signFlipP([1, 2, 3])).toBe(2 / 8);
    expect(signFlipP([1, -2, 3])).toBe(6 / 8);
    expect(signFlipP([0, 0])).toBe(1);
    expect(signFlipP([])).toBe(1);
  });

  test('samples permutations when there are too many, with the same result', () => {
    const random = new Xoshiro128([1, 2, 3]);
    const differences = Array.from({ length: 20 }, () => random.next() / 2 ** 32 - 0.4);
    const first = differences.slice(0, 16);
    expect(signFlipP(differences)).toBeGreaterThan(0);
    expect(signFlipP(differences)).toBeLessThan(1);
    expect(signFlipP([...first, 0, 0, 0, 0])).toBeCloseTo(signFlipP(first), 2);
  });

  test('keeps the false positive rate within its level', () => {
    const random = new Xoshiro128([4, 5, 6]);
    const trials = 1000;
    let alarms = 0;
    for (let trial = 0; trial < trials; trial++) {
      // The ratio of two uniform numbers has heavy tails.
      const pairs = Array.from({ length: 8 }, () => {
        const side = () => (random.next() + 1) / (random.next() + 1);
        return Math.log(side()) - Math.log(side());
      });
      if (signFlipP(pairs) <= 0.05) alarms++;
    }
    expect(alarms).toBeLessThanOrEqual(0.05 * trials + 3 * Math.sqrt(0.05 * 0.95 * trials));
    // A test that never rejects would pass the bound above too.
    expect(alarms).toBeGreaterThan(0.02 * trials);
  });
});

describe('the relabelling test', () => {
  test('enumerates every label assignment', () => {
    // Of the six ways to choose two of four, only {1,2} and {3,4} are as extreme as the observed split.
    expect(relabelP([1, 2], [3, 4])).toBeCloseTo(2 / 6, 12);
    expect(relabelP([1, 1], [1, 1])).toBe(1);
    expect(relabelP([], [1])).toBe(1);
  });

  test('detects a real difference', () => {
    expect(relabelP([1, 1.1, 0.9, 1.05, 0.95], [2, 2.1, 1.9, 2.05, 1.95])).toBeLessThan(0.01);
  });
});

describe('the Holm adjustment', () => {
  test('multiplies each p-value by the number of remaining tests', () => {
    expect(holm([0.01, 0.04, 0.03])).toEqual([0.03, 0.06, 0.06]);
    expect(holm([0.5, 0.9])).toEqual([1, 1]);
    expect(holm([])).toEqual([]);
  });
});
