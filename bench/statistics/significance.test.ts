import { describe, expect, test } from 'vitest';
import { normal } from '../experiments/compare/testing/synthetic-runs.js';
import { Xoshiro128 } from './random/index.js';
import {
  differenceInterval,
  type Interval,
  meanInterval,
  proportionInterval,
  unbounded,
} from './significance.js';

type Noise = (random: Xoshiro128) => number;

/** Models of the noise in the logarithm of one run's metric. */
const noises: readonly [string, Noise][] = [
  ['normal', normal],
  ['skewed', (random) => Math.exp(0.5 * normal(random))],
  ['one bad run in ten', (random) => normal(random) + (random.next() % 10 === 0 ? 10 : 0)],
];
const trials = 4000;
/** 95%, less three standard errors of the simulation. */
const coverageMin = 0.95 - 3 * Math.sqrt((0.05 * 0.95) / trials);

function coverage(intervalOf: () => Interval): number {
  const intervals = Array.from({ length: trials }, intervalOf);
  return intervals.filter(({ low, high }) => low <= 0 && high >= 0).length / trials;
}

describe.each([3, 4, 7, 20])('with %i runs of each side', (count) => {
  const sample = (generate: () => number) => Array.from({ length: count }, generate);

  test.each(noises)('intervals cover the true difference (%s)', { tags: 'slow' }, (name, noise) => {
    const random = new Xoshiro128([7, count, 7]);
    const paired = coverage(() =>
      meanInterval(
        sample(() => noise(random) - noise(random)),
        0.95,
      ),
    );
    const grouped = coverage(() =>
      differenceInterval(
        sample(() => noise(random)),
        sample(() => noise(random)),
        0.95,
      ),
    );
    expect(Math.min(paired, grouped)).toBeGreaterThanOrEqual(coverageMin);
    // An interval that is always huge would cover too.
    if (name === 'normal') expect(paired).toBeLessThan(0.965);
  });

  test('the interval of two groups holds if one is three times as noisy', () => {
    const random = new Xoshiro128([8, count, 8]);
    const covered = coverage(() =>
      differenceInterval(
        sample(() => normal(random)),
        sample(() => 3 * normal(random)),
        0.95,
      ),
    );
    expect(covered).toBeGreaterThanOrEqual(coverageMin);
  });
});

test('the t interval matches its formula, and is unbounded for one sample', () => {
  expect(meanInterval([1, 2, 3, 4], 0.95).high).toBeCloseTo(2.5 + 3.1824 * Math.sqrt(5 / 3 / 4), 3);
  expect(meanInterval([3], 0.95)).toEqual(unbounded);
  expect(differenceInterval([3], [1, 2], 0.95)).toEqual(unbounded);
});

test('the limits of the Wilson interval are 1.96 standard errors from the observed share', () => {
  for (const limit of Object.values(proportionInterval(5, 100, 0.95)))
    expect(Math.abs(limit - 0.05) / Math.sqrt((limit * (1 - limit)) / 100)).toBeCloseTo(1.96, 3);
});
