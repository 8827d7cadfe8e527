import { expect, it } from 'vitest';
import { CpuShare } from './real-environment.js';

it('tracks the share of requested CPU time that a thread gets', () => {
  const counts = { worked: 0, waited: 0 };
  const share = new CpuShare(() => `${counts.worked} ${counts.waited} 7\n`);
  let nowMs = 0;
  const after = (seconds: number, workedMs: number, waitedMs: number): number => {
    for (let i = 0; i < seconds * 4; i++) {
      counts.worked += workedMs * 1e6;
      counts.waited += waitedMs * 1e6;
      nowMs += 250;
      share.at(nowMs);
    }
    return share.at(nowMs);
  };
  expect(after(2, 100, 0)).toBe(1);
  expect(after(2, 60, 120)).toBeCloseTo(1 / 3, 1);
  // Too little time to measure.
  expect(after(2, 0.1, 0)).toBeCloseTo(1 / 3, 1);
  expect(after(2, 100, 0)).toBeCloseTo(1, 1);
});

it('assumes a full CPU if the OS provides no statistics', () => {
  const share = new CpuShare(() => {
    throw new Error('ENOENT');
  });
  expect([share.at(0), share.at(1000)]).toEqual([1, 1]);
});
