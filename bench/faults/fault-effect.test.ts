import { describe, expect, test } from 'vitest';
import { faultEffect } from './fault-effect.js';
import { SampleCounts, SampleTimeline, sampleMs } from './sample-timeline.js';

/** Builds a timeline in which `perSample` gives each sample's counts. Successes are spread evenly. */
function timelineOf(
  samples: number,
  perSample: (sample: number) => { ok: number; failed?: number; worstUs?: number },
) {
  const counts = new SampleCounts();
  for (let sample = 0; sample < samples; sample++) {
    const { ok, failed = 0, worstUs = 1000 } = perSample(sample);
    for (let i = 0; i < ok; i++) counts.ok((sample + i / ok) * sampleMs * 1000, worstUs);
    for (let i = 0; i < failed; i++) counts.failed((sample + 1) * sampleMs * 1000 - failed + i);
  }
  const timeline = new SampleTimeline();
  timeline.add(counts.take());
  return timeline;
}

const closed = { isOpen: false, isConstant: true };
const open = { isOpen: true, isConstant: true };
const span = { fromMs: 5000, toMs: 7000, disturbedUntilMs: 0, comparableFromMs: 0, limitMs: 20_000 };

describe('the effect of a fault', () => {
  test('is measured in one-second intervals against the seconds before it', () => {
    const timeline = timelineOf(200, (sample) => {
      if (sample >= 50 && sample < 70) return { ok: 0, failed: sample === 55 ? 3 : 0 };
      return { ok: 10, worstUs: sample === 70 ? 2_000_000 : 1000 };
    });
    expect(faultEffect(timeline, span, closed)).toEqual({
      beforePerSecond: 100,
      lowestPerSecond: 0,
      depth: 0,
      errors: 3,
      firstErrorSeconds: expect.closeTo(0.6, 2),
      worstLatencyMs: 2000,
      backSeconds: 2,
    });
  });

  test('lasts while an open loop drains its backlog, but not while a closed loop runs faster', () => {
    const timeline = timelineOf(200, (sample) =>
      sample >= 50 && sample < 70 ? { ok: 0 } : { ok: sample >= 70 && sample < 90 ? 100 : 50 },
    );
    expect(faultEffect(timeline, span, open).backSeconds).toBeCloseTo(3.9);
    expect(faultEffect(timeline, span, closed).backSeconds).toBe(2);
  });

  test('includes the depth of a stall, even if an open loop catches up within the second', () => {
    const timeline = timelineOf(200, (sample) => ({
      ok: sample >= 50 && sample < 55 ? 0 : sample === 55 ? 120 : 20,
    }));
    expect(faultEffect(timeline, { ...span, fromMs: 5010, toMs: 5510 }, open).depth).toBe(0.5);
  });

  test('is zero if throughput did not change', () => {
    const effect = faultEffect(
      timelineOf(200, () => ({ ok: 20 })),
      span,
      closed,
    );
    expect(effect).toMatchObject({ depth: 1, errors: 0, firstErrorSeconds: null, backSeconds: 0 });
  });

  test('ends only when the recovery holds for two seconds', () => {
    const timeline = timelineOf(200, (sample) =>
      (sample >= 50 && sample < 55) || (sample >= 68 && sample < 75) ? { ok: 0 } : { ok: 20 },
    );
    expect(faultEffect(timeline, span, closed).backSeconds).toBe(2.5);
  });

  test('uses the last three seconds before it as the baseline, not the cold start', () => {
    const timeline = timelineOf(200, (sample) => ({ ok: sample < 20 ? 5 : 20 }));
    expect(faultEffect(timeline, span, closed).beforePerSecond).toBe(200);
  });

  test('includes a second dip when the fault is undone', () => {
    // Other servers take over at once, but the returning server causes another dip of 1.5 s.
    const timeline = timelineOf(200, (sample) => ({
      ok: sample === 50 || (sample >= 78 && sample < 93) ? 1 : 20,
    }));
    expect(faultEffect(timeline, { ...span, toMs: 7500 }, closed).backSeconds).toBeCloseTo(4.1);
  });

  test('includes operations in flight during the fault, even if they complete during the next one', () => {
    const counts = new SampleCounts();
    for (let sample = 0; sample < 50; sample++) counts.ok(sample * sampleMs * 1000, 1000);
    // This operation starts just before the first fault at 5 s, and completes after the second fault starts
    // at 9 s.
    counts.ok(9_050_000, 4_060_000);
    // This operation starts during the first fault.
    counts.ok(9_060_000, 3_900_000);
    counts.ok(9_300_000, 250_000);
    const timeline = new SampleTimeline();
    timeline.add(counts.take());
    const first = faultEffect(timeline, { ...span, toMs: 9000, limitMs: 9000 }, closed);
    expect(first.worstLatencyMs).toBe(4060);
    const next = { ...span, fromMs: 9000, toMs: 9500, disturbedUntilMs: 9040, comparableFromMs: 9000 };
    expect(faultEffect(timeline, next, closed).worstLatencyMs).toBe(250);
  });

  test('has no recovery time if none was observed, and counts errors until the end', () => {
    const timeline = timelineOf(200, (sample) => ({
      ok: sample < 50 ? 20 : 5,
      failed: sample === 199 ? 2 : 0,
    }));
    expect(faultEffect(timeline, span, closed)).toMatchObject({ backSeconds: null, depth: 0.25, errors: 2 });
  });

  test('ends where the next fault begins', () => {
    const timeline = timelineOf(200, (sample) => ({
      ok: sample < 50 ? 20 : 5,
      failed: sample === 150 ? 2 : 0,
    }));
    expect(faultEffect(timeline, { ...span, limitMs: 10_000 }, closed).errors).toBe(0);
  });

  test('allows for noise at low throughput', () => {
    // At about ten operations per second, three standard deviations are nearly the whole count.
    const timeline = timelineOf(200, (sample) => ({ ok: sample % 2 === 0 && sample % 14 !== 0 ? 2 : 0 }));
    expect(faultEffect(timeline, span, open).backSeconds).toBe(0);
  });

  test('has no baseline without a preceding second, or with a varying rate', () => {
    const timeline = timelineOf(200, () => ({ ok: 20 }));
    const early = faultEffect(timeline, { ...span, comparableFromMs: 4500 }, closed);
    expect(early).toMatchObject({ beforePerSecond: null, depth: null, backSeconds: null });
    const changing = faultEffect(timeline, span, { ...open, isConstant: false });
    expect(changing).toMatchObject({ beforePerSecond: null, lowestPerSecond: 200, backSeconds: null });
  });
});

describe('samples', () => {
  test('are summed across threads, keeping the earliest failure and the worst latency', () => {
    const timeline = new SampleTimeline();
    for (const [firstUs, worstUs] of [
      [150_000, 10],
      [120_000, 30],
    ] as const) {
      const counts = new SampleCounts();
      counts.ok(110_000, worstUs);
      counts.failed(firstUs);
      counts.ok(450_000, 1);
      timeline.add(counts.take());
      expect(counts.take()).toHaveLength(0);
    }
    expect(timeline.okBetween(1, 2)).toBe(2);
    expect(timeline.okBetween(0, 100)).toBe(4);
    expect(timeline.failedBetween(0, 100)).toBe(2);
    expect(timeline.worstUsBetween(0, 100)).toBe(30);
    expect(timeline.firstFailureUs(0)).toBe(120_000);
    expect(timeline.firstFailureUs(2)).toBe(Number.POSITIVE_INFINITY);
  });
});
