import { expect, test } from 'vitest';
import { createRandom } from '../../../bench/statistics/random/index.js';
import { slotCount } from './key-slot.js';
import { SlotTable } from './slot-table.js';

test('agrees with a plain array after any assignments', () => {
  const random = createRandom('exsss', [1, 2, 3]);
  const table = new SlotTable<number>();
  const plain = Array.from({ length: slotCount }, (): number | undefined => undefined);
  // Prefer slots near a multiple of 64, where block boundaries are.
  const edge = (): number =>
    Math.min(slotCount - 1, Math.max(0, 64 * random.uniform(257) - 66 + random.uniform(3)));
  for (let round = 0; round < 200; round++) {
    const one = edge();
    const other = round % 3 === 0 ? one : edge();
    const [first, last] = [Math.min(one, other), Math.max(one, other)];
    const owner = round % 10 === 0 ? undefined : round;
    table.set(first, last, owner);
    plain.fill(owner, first, last + 1);
    expect(plain.findIndex((expected, slot) => table.at(slot) !== expected)).toBe(-1);
  }
});

test('names each owner once, with its lowest slot', () => {
  const table = new SlotTable<string>();
  table.set(10, 999, 'a');
  table.set(500, 500, 'b');
  expect([...table.firstSlots()]).toEqual([
    ['a', 10],
    ['b', 500],
  ]);
});
