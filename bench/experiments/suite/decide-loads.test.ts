// Simulates whole suites with known effects, under the same decisions and the same schedule as a real one.
import { expect, test } from 'vitest';
import { testSeed } from '../../../platform/testing/property-runs.js';
import { pairsMin } from '../../statistics/paired/decide-effect.js';
import { Xoshiro128 } from '../../statistics/random/index.js';
import { normal } from '../compare/testing/synthetic-runs.js';
import { decideMetric, nextLoads, type Outlook, outlookOf } from './decide-loads.js';

const tolerance = 0.05;
const rules = { failsAbove: tolerance, passesUpTo: tolerance, confidence: 0.95 };
const pairsMax = 20;

type Effect = readonly [cpu: number, speed: number];

/** The noise of a load has a part that all loads of the pair share, and a skewed part of its own. */
function simulate(random: Xoshiro128, effects: readonly Effect[]) {
  const loads = effects.map((effect) => ({
    effect,
    samples: [[], []] as number[][],
    outlook: { state: 'open', pairs: 0, pairsToFail: 0, pairsToPass: 0 } as Outlook,
  }));
  for (let pair = 1, next = loads; pair <= pairsMax && next.length > 0; pair++, next = nextLoads(loads)) {
    const shared = 0.005 * normal(random);
    for (const load of next) {
      const noise = shared + 0.01 * normal(random) + 0.005 * (normal(random) ** 2 - 1);
      load.samples[0]!.push(load.effect[0] + noise);
      const pairs = load.samples[1]!.push(load.effect[1] + noise + 0.02 * normal(random));
      if (pairs < pairsMin) continue;
      const metrics = load.samples.map((regressions, at) =>
        decideMetric({ samples: { regressions }, rules, isBackstop: at === 1 }, 2 * loads.length),
      );
      load.outlook = outlookOf(metrics, pairs);
    }
  }
  const outlooks = loads.map(({ outlook }) => outlook);
  const failed = outlooks.some(({ state }) => state === 'failed');
  return { outlooks, failed, passed: outlooks.every(({ state }) => state === 'passed') };
}

function suites(count: number, first: readonly Effect[], others: Effect = [0, 0]) {
  const random = new Xoshiro128([testSeed, 5, 6]);
  const effects = Array.from({ length: 60 }, (_, load) => first[load] ?? others);
  return Array.from({ length: count }, () => simulate(random, effects));
}

const slow = { tags: 'slow', timeout: 300_000 };

test('at most 5% of 1,000 suites fail if all 60 loads are exactly at the tolerance', slow, () => {
  expect(suites(1000, [], [tolerance, tolerance]).filter(({ failed }) => failed).length).toBeLessThanOrEqual(
    50,
  );
});

test('at most 5% of 1,000 suites pass if the CPU time of one load is just beyond the tolerance', slow, () => {
  expect(suites(1000, [[0.0501, 0]]).filter(({ passed }) => passed).length).toBeLessThanOrEqual(50);
});

test('at most 5% of 1,000 suites pass if one load waits just beyond the tolerance', slow, () => {
  expect(suites(1000, [[0, 0.0501]]).filter(({ passed }) => passed).length).toBeLessThanOrEqual(50);
});

test('equal builds pass, with few pairs beyond the screening', slow, () => {
  const all = suites(100, []);
  expect(all.filter(({ passed }) => passed).length).toBeGreaterThanOrEqual(90);
  const pairs = all.flatMap(({ outlooks }) => outlooks).reduce((sum, outlook) => sum + outlook.pairs, 0);
  expect(pairs / 6000).toBeLessThan(8);
});

test(
  'a suite names more CPU time and more waiting, and does not wait for a load at the tolerance',
  slow,
  () => {
    const all = suites(50, [
      [0.2, 0],
      [0, 0.3],
      [tolerance, 0],
    ]);
    for (const { outlooks } of all)
      expect(outlooks.flatMap(({ state }, load) => (state === 'failed' ? load : []))).toEqual([0, 1]);
    expect(all.filter(({ outlooks }) => outlooks[2]!.pairs <= 10).length).toBeGreaterThanOrEqual(45);
  },
);
