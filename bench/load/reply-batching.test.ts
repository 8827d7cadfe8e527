import { expect, test } from 'vitest';
import { ReplyBatching } from './reply-batching.js';

/** Counts the unbatched reads that follow 64 batches of this size. */
function unbatchedAfter(batching: ReplyBatching, size: number): number {
  for (let batch = 0; batch < 64; batch++) batching.sent(size);
  let reads = 0;
  while (reads < 10_000 && !batching.waits(50)) reads++;
  return reads;
}

test('requests wait for a batch only while the store has more than eight operations', () => {
  const batching = new ReplyBatching();
  expect([batching.waits(8), batching.waits(9)]).toEqual([false, true]);
});

test('batches pause while replies come one by one, and are tried again', () => {
  const batching = new ReplyBatching();
  expect([20, 1, 1, 2].map((size) => unbatchedAfter(batching, size))).toEqual([0, 512, 512, 0]);
});
