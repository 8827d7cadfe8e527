import { describe, expect, test } from 'vitest';
import { createRandom } from './random/index.js';
import { mannKendall } from './significance.js';
import { hasSettled, steadyStateOf, type WindowSample } from './steady-state.js';

const random = createRandom('exsss', [1, 2, 3]);

function windows(count: number, of: (index: number) => Partial<WindowSample>): WindowSample[] {
  return Array.from({ length: count }, (_, index) => ({ opsPerSecond: 1000, medianMs: 1, ...of(index) }));
}

/** Adds ±10% noise. */
function noisy(value: number): number {
  return value * (0.9 + 0.2 * random.float());
}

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

describe('steadyStateOf', () => {
  test('sees no trend in noise, in a stall, or in a warm-up of a few seconds', () => {
    const cases = [
      windows(60, () => ({ opsPerSecond: noisy(1000), medianMs: noisy(2) })),
      windows(60, (i) => ({
        opsPerSecond: i === 30 ? 0 : noisy(1000),
        medianMs: i === 30 ? null : noisy(2),
      })),
      windows(60, (i) => ({ opsPerSecond: i < 5 ? 300 : noisy(1000), medianMs: i < 5 ? 9 : noisy(2) })),
    ];
    for (const one of cases) {
      const { throughput, medianResponseTime, notTested } = steadyStateOf({
        windows: one,
        isConstant: true,
        windowSeconds: 1,
      });
      expect([throughput!.isTrend, medianResponseTime!.isTrend, notTested]).toEqual([false, false, null]);
    }
  });

  test('sees a throughput that falls by a third, and a response time that grows', () => {
    const falling = windows(60, (i) => ({ opsPerSecond: noisy(1200 - (400 * i) / 60) }));
    expect(steadyStateOf({ windows: falling, isConstant: true, windowSeconds: 1 }).throughput).toMatchObject({
      isTrend: true,
    });
    const growing = windows(20, (i) => ({ medianMs: 1 + i * 50 }));
    const { medianResponseTime } = steadyStateOf({ windows: growing, isConstant: true, windowSeconds: 1 });
    expect(medianResponseTime).toMatchObject({ isTrend: true });
    expect(medianResponseTime!.relativeChange).toBeGreaterThan(1);
  });

  test('detects a drop to zero, even though the median window is empty', () => {
    const dying = windows(20, (i) => ({ opsPerSecond: i < 9 ? 1000 - i : 0 }));
    const { throughput } = steadyStateOf({ windows: dying, isConstant: true, windowSeconds: 1 });
    expect(throughput).toMatchObject({ isTrend: true });
    expect(throughput!.relativeChange).toBeLessThan(0);
  });

  test('does not treat a significant but tiny drift as a trend', () => {
    const drift = windows(3600, (i) => ({ opsPerSecond: 1000 + i * 0.01, medianMs: 1 + i * 1e-5 }));
    const {
      throughput,
      medianResponseTime,
      windows: count,
    } = steadyStateOf({ windows: drift, isConstant: true, windowSeconds: 1 });
    expect(count).toBe(3600);
    expect(throughput!.pValue).toBeLessThan(0.01);
    expect([throughput!.isTrend, medianResponseTime!.isTrend]).toEqual([false, false]);
  });

  test('detects a slow start that the trend test misses, and whether the machine was slow then', () => {
    const starting = windows(20, (i) => ({ opsPerSecond: noisy(i < 5 ? 2500 : 9000) }));
    const machine = Array.from({ length: 20 }, (_, i) => (i < 5 ? 0.5 : 1));
    const steady = steadyStateOf({ windows: starting, windowSeconds: 0.5, isConstant: true, machine });
    expect(steady.throughput).toMatchObject({ isTrend: false });
    expect(steady.stretch).toMatchObject({ of: 'throughput', fromSeconds: 0, toSeconds: 2.5 });
    expect(steady.stretch!.machineChange).toBeCloseTo(-0.5, 5);
    const cold = windows(20, (i) => ({ medianMs: noisy(i < 5 ? 9 : 2) }));
    expect(steadyStateOf({ windows: cold, windowSeconds: 1, isConstant: true }).stretch).toMatchObject({
      of: 'medianResponseTime',
      machineChange: null,
    });
  });

  test('says why it did not test', () => {
    expect(
      steadyStateOf({ windows: windows(9, () => ({})), isConstant: true, windowSeconds: 1 }).notTested,
    ).toMatch(/needs 10 complete windows, and there are 9/);
    expect(
      steadyStateOf({ windows: windows(60, () => ({})), isConstant: false, windowSeconds: 1 }).notTested,
    ).toMatch(/not constant/);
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
