import { expect, test } from 'vitest';
import { ProcessClock } from './process-usage.js';

/** A process as /proc shows it: exact times of its running threads, and a total in ticks of 10 ms. */
function simulated(exitedUs: number) {
  const clock = new ProcessClock();
  const threads = new Map<number, number>();
  let totalUs = exitedUs;
  return {
    threads,
    work(thread: number, us: number): void {
      threads.set(thread, (threads.get(thread) ?? 0) + us);
      totalUs += us;
    },
    read: () => clock.update(10_000 * Math.floor(totalUs / 10_000), new Map(threads)),
  };
}

test('the time between two readings is exact after threads have exited', () => {
  const { threads, work, read } = simulated(1_234_567);
  for (let connection = 1; connection <= 20; connection++) {
    work(connection, 50);
    const beforeUs = read();
    work(connection, 9600);
    expect(read() - beforeUs).toBe(9600);
    work(connection, 700);
    threads.delete(connection);
  }
});

test('threads that come and go between readings count, to within a few ticks', () => {
  const { threads, work, read } = simulated(1_234_567);
  const firstUs = read();
  for (let request = 1; request <= 500; request++) {
    work(request, 700);
    threads.delete(request);
    expect(Math.abs(read() - firstUs - 700 * request)).toBeLessThan(request > 100 ? 10_000 : 40_000);
  }
});
