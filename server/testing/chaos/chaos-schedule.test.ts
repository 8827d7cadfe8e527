import { describe, expect, it } from 'vitest';
import { RandomStream } from '../simulation/cluster/random-stream.js';
import { chaosKinds, drawSchedule } from './chaos-schedule.js';

const schedule = (seed: number, durationMs = 120_000) =>
  drawSchedule({ durationMs, kinds: chaosKinds, paceMs: 1500, random: new RandomStream(seed, 'schedule') });

describe('a chaos schedule', () => {
  it('is determined by its seed', () => {
    expect(schedule(1)).toEqual(schedule(1));
    expect(schedule(1)).not.toEqual(schedule(2));
  });

  it('includes every kind, in time order, at about the given pace', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const faults = schedule(seed);
      expect(new Set(faults.map(({ kind }) => kind))).toEqual(new Set(chaosKinds));
      const times = faults.map(({ atMs }) => atMs);
      expect(times).toEqual([...times].sort((a, b) => a - b));
      expect(times.at(-1)).toBeLessThan(120_000);
      expect(faults.length).toBeGreaterThan(60);
      expect(faults.length).toBeLessThan(110);
    }
  });

  it('uses only the allowed kinds', () => {
    const faults = drawSchedule({
      durationMs: 1e6,
      kinds: ['kill', 'pause'],
      paceMs: 1000,
      random: new RandomStream(3, 'schedule'),
    });
    expect(new Set(faults.map(({ kind }) => kind))).toEqual(new Set(['kill', 'pause']));
  });
});
