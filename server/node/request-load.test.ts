import { expect, it } from 'vitest';
import { RequestLoad } from './request-load.js';

/** Feeds the given number of events into each of 40 ticks of 25 ms. Returns when it was busy. */
function busyAt(load: RequestLoad, fromMs: number, eventsPerTick: number): number[] {
  const busy: number[] = [];
  for (let nowMs = fromMs; nowMs < fromMs + 1000; nowMs += 25) {
    load.events += eventsPerTick;
    load.tick(nowMs);
    if (load.isBusy) busy.push(nowMs);
  }
  return busy;
}

it('ignores monitoring traffic, and reports load until shortly after it ends', () => {
  const load = new RequestLoad();
  expect(busyAt(load, 0, 5)).toEqual([]);
  expect(busyAt(load, 1000, 25)).toHaveLength(38);
  expect(busyAt(load, 2000, 0)).toHaveLength(8);
});
