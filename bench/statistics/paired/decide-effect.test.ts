// Simulates comparisons that look at their pairs after every one, and stop as soon as they are decided.
import { expect, test } from 'vitest';
import { testSeed as seed } from '../../../platform/testing/property-runs.js';
import { normal } from '../../experiments/compare/testing/synthetic-runs.js';
import { Xoshiro128 } from '../random/index.js';
import { sequenceInterval, sequenceP, summarize } from './confidence-sequence.js';
import { type Decision, decideEffect, pairsMin, pairsToDecide } from './decide-effect.js';

const pairsMax = 50;
const rulesOf = (tolerance: number) => ({ failsAbove: tolerance, passesUpTo: tolerance, confidence: 0.95 });

/** Each returns a source of noise with mean 0 and a standard deviation of about 1. */
const noises = {
  normal: (random) => () => normal(random),
  // One process in five is much slower than its twin, on either side.
  'odd processes': (random) => () =>
    0.4 * normal(random) + (random.next() % 5 === 0 ? 2 * Math.sign(normal(random)) : 0),
  skewed: (random) => () => (normal(random) ** 2 + normal(random) ** 2 + normal(random) ** 2 - 3) / 2.45,
  // Running processes keep their cores from one pair to the next.
  correlated: (random) => {
    let last = normal(random);
    return () => {
      last = 0.3 * last + 0.95 * normal(random);
      return last;
    };
  },
} satisfies Record<string, (random: Xoshiro128) => () => number>;

interface World {
  /** The regression that short slices show, and how much pairs vary. */
  short: number;
  deviation: number;
  tolerance: number;
  noise?: keyof typeof noises;
  /** The regression that long slices show, and how much they vary. */
  long?: number;
  longDeviation?: number;
  /** Undefined if the stores' processes are unseen. */
  outside?: number;
  /** Leaves out the checks for deferred work, which can only withhold a decision. */
  isUnchecked?: boolean;
}

function simulate(world: World, comparisons: number): Record<Decision['state'], number> & { pairs: number } {
  const { short, deviation, long = short, longDeviation = 0.06 } = world;
  const random = new Xoshiro128([seed, 2, 3]);
  const counts = { passed: 0, failed: 0, open: 0, biased: 0, suspect: 0, pairs: 0 };
  for (let comparison = 0; comparison < comparisons; comparison++) {
    const noise = noises[world.noise ?? 'normal'](random);
    const samples = {
      regressions: [] as number[],
      byLength: world.isUnchecked ? undefined : ([] as number[]),
      outside: world.outside === undefined ? undefined : ([] as number[]),
    };
    let state: Decision['state'] = 'open';
    while ((state === 'open' || state === 'suspect') && samples.regressions.length < pairsMax) {
      const regression = short + deviation * noise();
      samples.regressions.push(regression);
      samples.byLength?.push(long + longDeviation * normal(random) - regression);
      samples.outside?.push(world.outside! + 0.002 * normal(random));
      state = decideEffect(samples, rulesOf(world.tolerance)).state;
    }
    counts[state]++;
    counts.pairs += samples.regressions.length / comparisons;
  }
  return counts;
}

test.each(Object.keys(noises) as (keyof typeof noises)[])(
  'with %s noise, at most 5% of regressions just above the tolerance pass, and at most 5% just below it fail',
  { tags: 'slow' },
  (noise) => {
    const world = { deviation: 0.01, tolerance: 0.02, noise, isUnchecked: true };
    expect(simulate({ ...world, short: 0.0201 }, 1000).passed, `seed ${seed}`).toBeLessThanOrEqual(50);
    expect(simulate({ ...world, short: 0.0199 }, 1000).failed, `seed ${seed}`).toBeLessThanOrEqual(50);
  },
);

test('equal stores pass quickly, and a clear regression fails even on a noisy machine', {
  tags: 'slow',
}, () => {
  const equal = simulate({ short: 0, deviation: 0.01, tolerance: 0.02 }, 300);
  expect(equal).toMatchObject({ failed: 0 });
  expect(equal.passed).toBeGreaterThan(285);
  expect(equal.pairs).toBeLessThan(12);
  const slower = simulate({ short: 0.058, deviation: 0.025, longDeviation: 0.25, tolerance: 0.02 }, 300);
  expect(slower).toMatchObject({ passed: 0 });
  expect(slower.failed).toBeGreaterThan(280);
});

test.each([0.06, 0.25])(
  'unseen deferred work does not pass when long slices vary by %d',
  { tags: 'slow' },
  (longDeviation) => {
    // The store has 20% more work. Short slices show 55% more throughput, and long ones still 4% more.
    const world = { short: -0.44, long: -0.04, deviation: 0.01, longDeviation, tolerance: 0.02 };
    expect(simulate(world, 500).passed, `seed ${seed}`).toBe(0);
  },
);

test('work between the slices is found even if long slices miss it', () => {
  expect(simulate({ short: 0, outside: 0.05, deviation: 0.01, tolerance: 0.02 }, 100).biased).toBe(100);
});

test('nothing is decided on a few pairs, without long slices, or finer than the metric is recorded', () => {
  const stateOf = (count: number, more = {}, resolution = 0) =>
    decideEffect({ regressions: Array(count).fill(0), ...more }, { ...rulesOf(0.02), resolution }).state;
  expect(stateOf(pairsMin)).toBe('passed');
  expect(stateOf(pairsMin - 1)).toBe('open');
  expect(stateOf(pairsMin, { byLength: [] })).toBe('suspect');
  expect(stateOf(pairsMin, {}, 0.05)).toBe('open');
});

test('the p-value reaches 5% exactly where the 95% interval reaches zero', () => {
  const samples = summarize([0.3, -1.2, 0.8, -0.1, 1.9, -0.7, 0.2, 0.5]);
  const shifted = { ...samples, mean: samples.mean - sequenceInterval(samples, 0.95).low };
  expect(sequenceP(shifted)).toBeCloseTo(0.05, 9);
});

test('the forecast for an open decision is near the number of pairs that it then takes', {
  tags: 'slow',
}, () => {
  const forecast = pairsToDecide({ count: 6, mean: 0, deviation: 0.025 }, rulesOf(0.02))!;
  const { pairs } = simulate({ short: 0, deviation: 0.025, tolerance: 0.02 }, 200);
  expect(pairs / forecast).toBeGreaterThan(0.7);
  expect(pairs / forecast).toBeLessThan(1.4);
  expect(pairsToDecide({ count: 6, mean: 0.02, deviation: 0.01 }, rulesOf(0.02))).toBeUndefined();
});
