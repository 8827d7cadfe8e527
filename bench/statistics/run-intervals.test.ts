// The oracle is the model's own distribution. Set RUNS for a longer simulation that prints the coverage.
import { expect, test } from 'vitest';
import { Xoshiro128 } from './random/index.js';
import { runIntervals } from './run-intervals.js';
import {
  modelMedianMs,
  modelRate,
  modelSpread,
  type RunModel,
  simulatedRun,
} from './testing/simulated-run.js';

const runs = Number(process.env.RUNS ?? 150);

test.each<RunModel>([
  { seconds: 5, loop: 'closed', noise: 0.1, correlation: 0 },
  { seconds: 5, loop: 'closed', noise: 0.1, correlation: 0.8 },
  { seconds: 5, loop: 'open', noise: 0.2, correlation: 0.9 },
  { seconds: 20, loop: 'closed', noise: 0.1, correlation: 0.95 },
])('the 95 percent intervals cover the truth in nine of ten runs: %o', { tags: 'slow' }, (model) => {
  const { loop, noise } = model;
  // A closed loop makes more operations while the store is fast, which shifts the lognormal distribution.
  const medianMs = modelMedianMs * Math.exp(loop === 'closed' ? -(noise ** 2) : 0);
  const at = (z: number): number => medianMs * Math.exp(z * Math.hypot(modelSpread, noise));
  const truths = {
    opsPerSecond: modelRate * Math.exp(loop === 'closed' ? noise ** 2 / 2 : 0),
    p50Ms: at(0),
    p95Ms: at(1.6449),
    p99Ms: at(2.3263),
  };
  const random = new Xoshiro128([1, 2, 3]);
  const all = Array.from({ length: runs }, () => runIntervals(simulatedRun(random, model))!);
  for (const [name, truth] of Object.entries(truths)) {
    const intervals = all.map((one) => one[name as keyof typeof truths]!);
    const coverage = intervals.filter(({ low, high }) => low <= truth && truth <= high).length / runs;
    const margin = intervals.map(({ low, high }) => (high - low) / 2 / truth).sort((a, b) => a - b)[
      runs >> 1
    ]!;
    if (process.env.RUNS) console.log(JSON.stringify(model), name, coverage, margin.toFixed(3));
    expect(coverage, name).toBeGreaterThanOrEqual(0.9);
    expect(margin, `${name} is still informative`).toBeLessThan(model.correlation === 0 ? 0.08 : 3 * noise);
  }
});
