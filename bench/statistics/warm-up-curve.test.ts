import { expect, test } from 'vitest';
import { Xoshiro128 } from './random/xoshiro128.js';
import { WarmUpCurve } from './warm-up-curve.js';

/** Follows a saturated program as a trace does. Its speed wanders by about `noise`, with a memory of half a second. */
function traced(
  costUsAt: (ms: number) => number,
  { noise = 0, seed = 1, limitMs = 60_000, waitUs = 0, isPartOfTime = false } = {},
) {
  const random = new Xoshiro128([seed, 2, 3]);
  const curve = new WarmUpCurve({ isPartOfTime });
  let [operations, cpuUs, drift] = [0, 0, 0];
  for (let ms = 100; ms <= limitMs && !curve.isSteady; ms += 100) {
    drift = 0.8 * drift + 2 * noise * (random.next() / 2 ** 32 - 0.5);
    const costUs = costUsAt(ms - 50) * Math.exp(drift);
    const count = 100_000 / (costUs + waitUs);
    operations += count;
    cpuUs += count * costUs;
    curve.add({ ms, operations, cpuUs });
  }
  return curve;
}

const seeds = Array.from({ length: 100 }, (_, seed) => seed + 1);
/** The shape of a JVM's curve: eight times the final cost at first, and within 10% of it after 12.7 s. */
const jvm = (ms: number) => 200 * (1 + 7 * Math.exp(-ms / 3000));

test('finds the step after which the cost stays low', () => {
  const curve = traced((ms) => (ms < 1200 ? 80 : 20));
  expect([curve.isSteady, curve.warmFrom.ms, Math.round(curve.finalUs)]).toEqual([true, 1200, 20]);
  expect([curve.coldUs(500), curve.coldUs(1200)]).toEqual([expect.closeTo(80), undefined]);
});

test('a constant or rising cost needs no warm-up, and only the shortest trace', () => {
  for (const costUsAt of [() => 20, (ms: number) => 20 + ms / 100]) {
    const curve = traced(costUsAt);
    expect([curve.elapsedMs, curve.warmFrom.ms, curve.coldUs(0)]).toEqual([3000, 0, undefined]);
  }
});

test('noise of 10% rarely ends a slow fall early', () => {
  const excesses = seeds.map((seed) => jvm(traced(jvm, { noise: 0.1, seed }).warmFrom.ms) / 200);
  expect(excesses.filter((excess) => excess > 1.5).length).toBeLessThanOrEqual(5);
});

test('noise of 10% rarely makes warm code look cold, and never gets it a long warm-up', () => {
  const curves = seeds.map((seed) => traced(() => 20, { noise: 0.1, seed }));
  expect(curves.filter((curve) => curve.coldUs(250) !== undefined).length).toBeLessThanOrEqual(3);
  expect(Math.max(...curves.map(({ warmFrom }) => warmFrom.ms))).toBeLessThan(3000);
});

test('a trace that is cut short still shows that the code is cold', () => {
  const curve = traced(jvm, { limitMs: 4000 });
  expect(curve.isSteady).toBe(false);
  expect(curve.coldUs(2000)).toBeGreaterThan(1.3 * curve.finalUs);
});

test('a driver that mostly waits needs a warm-up only if its own cost is the subject', () => {
  const driver = (ms: number) => (ms < 1200 ? 80 : 20);
  const warmMs = (isPartOfTime: boolean) => traced(driver, { waitUs: 2000, isPartOfTime }).warmFrom.ms;
  expect([warmMs(true), warmMs(false)]).toEqual([0, 1200]);
});

test('has no final cost once the operations stop', () => {
  const curve = new WarmUpCurve();
  expect(curve.finalUs).toBe(Number.POSITIVE_INFINITY);
  for (let ms = 100; ms <= 3000; ms += 100)
    curve.add({ ms, operations: Math.min(ms, 300), cpuUs: 1000 * ms });
  expect([curve.isSteady, curve.finalUs]).toEqual([true, Number.POSITIVE_INFINITY]);
});
