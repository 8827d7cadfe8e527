// Plants problems in simulated runs with autocorrelated noise, and counts how often the verdict finds each of
// them, and how often it objects to a healthy run. Set RUNS for a longer simulation that prints the shares.
import { describe, expect, test } from 'vitest';
import { FineSample } from '../statistics/fine-series.js';
import { Xoshiro128 } from '../statistics/random/index.js';
import { steadyStateOf } from '../statistics/steady-state.js';
import { type RunModel, simulatedRun } from '../statistics/testing/simulated-run.js';
import { good } from './testing/verdict-inputs.js';
import { verdictOf } from './verdict.js';

const runs = Number(process.env.RUNS ?? 40);

function unstableShare(name: string, model: RunModel): number {
  const random = new Xoshiro128([1, 2, 3]);
  const kinds = Array.from({ length: runs }, () => {
    const steadyState = steadyStateOf({ ...simulatedRun(random, model), isConstant: true });
    return verdictOf({ ...good, steadyState }).kind;
  });
  const share = kinds.filter((kind) => kind === 'UNSTABLE').length / runs;
  if (process.env.RUNS) console.log(model.loop, model.seconds, name, share);
  return share;
}

const between = (from: number, to: number, speed: number) => (at: number) =>
  at >= from && at < to ? speed : 1;

/** An open loop shows a change only in its latency, whose limits are wider. */
const problems: Record<string, Record<RunModel['loop'], (position: number) => number>> = {
  'a slow leak': { closed: (at) => 1 - 0.35 * at, open: (at) => 1 / (1 + 1.2 * at) },
  'a step down': { closed: between(0.6, 1, 0.65), open: between(0.6, 1, 0.45) },
  'a cold start': { closed: between(0, 0.2, 0.5), open: between(0, 0.2, 0.25) },
  'a stall': { closed: between(0.4, 0.6, 0), open: between(0.4, 0.6, 0) },
  'a CPU hog for a third of the run': { closed: between(0.3, 0.63, 0.5), open: between(0.3, 0.63, 0.4) },
};

describe.each([
  { loop: 'closed', seconds: 5 },
  { loop: 'closed', seconds: 10 },
  { loop: 'open', seconds: 5 },
  { loop: 'open', seconds: 10 },
] as const)('$loop loop of $seconds s', (shape) => {
  test.each(Object.keys(problems))('%s is found in at least 95 of 100 runs', { tags: 'slow' }, (name) => {
    const model = { ...shape, noise: 0.05, correlation: 0.5, speed: problems[name]![shape.loop] };
    expect(unstableShare(name, model)).toBeGreaterThanOrEqual(0.95);
  });

  test.each([
    [0.05, 0.5, 0.025],
    [0.1, 0.8, 0.15],
  ])('noise of %f with a correlation of %f is rarely UNSTABLE', (noise, correlation, shareMax) => {
    expect(unstableShare(`noise ${noise}`, { ...shape, noise, correlation })).toBeLessThanOrEqual(shareMax);
  });
});

test('a significant but tiny drift is no trend', () => {
  const model = {
    loop: 'closed',
    seconds: 60,
    noise: 0.01,
    correlation: 0,
    speed: (at: number) => 1 + 0.04 * at,
  } as const;
  const { throughput } = steadyStateOf({
    ...simulatedRun(new Xoshiro128([1, 2, 3]), model),
    isConstant: true,
  });
  expect(throughput).toMatchObject({ isTrend: false, pValue: expect.closeTo(0, 2) });
});

test('a step says when it was, and whether the machine was slow then', () => {
  const model = {
    loop: 'closed',
    seconds: 10,
    noise: 0.02,
    correlation: 0,
    speed: between(0, 0.2, 0.3),
  } as const;
  const machine = Array.from({ length: 10 }, (_, second) => (second < 2 ? 0.5 : 1));
  const { stretch } = steadyStateOf({
    ...simulatedRun(new Xoshiro128([1, 2, 3]), model),
    isConstant: true,
    machine,
  });
  expect(stretch).toMatchObject({ of: 'throughput', fromSeconds: 0, toSeconds: 2, machineChange: -0.5 });
});

test('a run that is too short or whose rate varies is not tested', () => {
  const run = (seconds: number) =>
    simulatedRun(new Xoshiro128([1, 2, 3]), { loop: 'open', seconds, noise: 0, correlation: 0 });
  expect(steadyStateOf({ ...run(2), isConstant: true }).notTested).toMatch(/needs 3 s/);
  expect(steadyStateOf({ ...run(5), isConstant: false }).notTested).toMatch(/not constant/);
});

/** Thousands of operations per second in each 200 ms of closed loops on a healthy Redis, on a virtual machine. */
test.each([
  '65 213 254 287 259 232 264 279 284 236 229 237 242 234 236 232 226 223 233 222 223 257 265 335 303',
  '9 16 21 21 20 18 22 24 25 19 17 23 24 26 24 25 26 25 21 20 29 29 29 28 27',
  '14 23 26 38 37 36 47 48 49 48 46 47 41 44 40 40 42 41 42 48 48 48 49 51 51',
  '75 194 209 197 202 224 238 231 237 228 212 218 207 230 244 223 231 259 272 249 227 235 269 267 267',
])('a real run that starts slowly and wanders is VALID (%#)', { tags: 'slow' }, (rates) => {
  const samples = rates.split(' ').flatMap((rate) => {
    const sample = Object.assign(new FineSample(), { count: 100 * Number(rate) });
    sample.buckets[40] = sample.count;
    return [sample, sample];
  });
  const steadyState = steadyStateOf({ samples, sampleSeconds: 0.1, isConstant: true });
  expect(verdictOf({ ...good, steadyState }).reasons).toEqual([]);
});
