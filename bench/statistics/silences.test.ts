import { describe, expect, test } from 'vitest';
import { createRandom } from './random/index.js';
import { SilenceWatch } from './silences.js';

/**
 * Finds the silences in a closed loop with the given successes per second. `pauseMs` is the response time.
 */
function silencesOf(counts: readonly number[], pauseMs = 1): [number, number][] {
  const watch = new SilenceWatch();
  counts.forEach((ok, i) => {
    watch.add({ fromMs: i * 1000, toMs: (i + 1) * 1000, ok, offered: null });
  });
  const ok = counts.reduce((sum, count) => sum + count, 0);
  const found = watch.significant({ ok, measuredMs: counts.length * 1000, offered: null, pauseMs });
  return found.map(({ fromMs, toMs }) => [fromMs, toMs]);
}

describe('silences', () => {
  test('are periods in which a previously responsive store completed nothing, in a run of any length', () => {
    expect(silencesOf([56904, 77316, 36056, 0, 0, 0, 0, 0, 0, 0])).toEqual([[3000, 10_000]]);
    expect(silencesOf([900, 0, 0])).toEqual([[1000, 3000]]);
    expect(silencesOf([900, 0, 0, 900, 900, 0])).toEqual([
      [1000, 3000],
      [5000, 6000],
    ]);
    expect(silencesOf([3, 3, 3, 0, 0, 0, 0, 0, 0, 0])).toEqual([[3000, 10_000]]);
  });

  test('are not the empty windows of a slow store', () => {
    const random = createRandom('exsss', [1, 2, 3]);
    for (const perSecond of [0.5, 1, 3]) {
      // Random arrivals per second: 1,000 trials with a probability of 0.001 each.
      const counts = Array.from({ length: 60 }, () => {
        let ok = 0;
        for (let i = 0; i < 1000; i++) if (random.float() < perSecond / 1000) ok++;
        return ok;
      });
      expect(counts).toContain(0);
      expect(silencesOf(counts)).toEqual([]);
    }
  });

  test('are not the normal response time when workers wait in lockstep', () => {
    const inStep = Array.from({ length: 60 }, (_, i) => (i % 5 === 4 ? 50 : 0));
    expect(silencesOf(inStep, 5000)).toEqual([]);
    expect(silencesOf(inStep, 1)).toHaveLength(12);
  });

  test('require that an operation was due, in an open loop', () => {
    const watch = new SilenceWatch();
    const windows = [
      [100, 100],
      [0, 0],
      [0, 0],
      [100, 100],
      [100, 0],
      [100, 0],
    ] as const;
    windows.forEach(([offered, ok], i) => {
      watch.add({ fromMs: i * 1000, toMs: (i + 1) * 1000, ok, offered });
    });
    const context = { ok: 200, measuredMs: 6000, offered: 400, pauseMs: 1 };
    expect(watch.significant(context)).toEqual([{ fromMs: 4000, toMs: 6000, offered: 200, isLast: true }]);
  });

  test('are limited in number, keeping the longest', () => {
    const counts = Array.from({ length: 10_000 }, (_, i) => (i < 20 || i % 2 === 0 ? 0 : 10_000));
    const found = silencesOf(counts);
    expect(found.length).toBeLessThanOrEqual(2048);
    expect(found[0]).toEqual([0, 21_000]);
  });
});
