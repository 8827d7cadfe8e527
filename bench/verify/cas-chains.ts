// Links each value of one key to the value that its compare-and-set replaced. No value is written twice, so the links form
// trees. In a linearizable history each tree is a chain, which no other write interrupts.
import { isNothing, type KeyOperations, kindCas, kindDelete, kindMismatch } from './history.js';
import type { KeyWrites } from './key-writes.js';

/** The parent of a value that a put or a delete wrote, or of the initial value. */
export const noParent = -1;
/** The parent of a value whose `cas` expected a value that nobody wrote. */
const neverWritten = -2;

/** All arrays are indexed by the value numbers of `KeyWrites`. */
export class CasChains {
  /** Deletes repeat the state "no value", so on a key with deletes, an operation that expects it gets no link. */
  readonly hasDeletes: boolean;
  readonly parent: number[];
  /** The values that certainly took effect, with parents before their children. */
  readonly order: number[] = [];
  /** A value that certainly replaced this one, or -1. `sibling` links any others that did. */
  readonly child: number[];
  readonly sibling: number[];
  /** The index of a completed operation which shows that the value was written, or -1. */
  readonly witnessAt: number[];
  /** The failed comparisons with values that were written: the index of the operation, and the value. */
  readonly mismatches: { at: number; value: number }[] = [];
  /** The index of a `cas` that took effect although no sequence of writes leads to the value that it expected. */
  readonly unfoundedAt: number | undefined;
  /** The indices of the first two `cas` operations that replaced the same value. */
  fork: { at: number; otherAt: number } | undefined;

  /** Also records in `writes` that each `cas` which took effect saw the value that it expected. */
  constructor(operations: KeyOperations, writes: KeyWrites) {
    const { count, kind, value, expected } = operations;
    this.hasDeletes = kind.subarray(0, count).includes(kindDelete);
    const links: number[] = [];
    for (let at = 0; at < count; at++) {
      if (kind[at] !== kindCas && kind[at] !== kindMismatch) continue;
      if (this.hasDeletes && isNothing(expected[at]!)) continue;
      const from = writes.numberOf(expected[at]!);
      if (kind[at] === kindCas)
        links.push(writes.numberOfWrite(at, value[at]!), from < 0 ? neverWritten : from);
      else if (from >= 0) this.mismatches.push({ at, value: from });
    }
    const filled = (): number[] => new Array<number>(writes.count).fill(-1);
    [this.parent, this.child, this.sibling, this.witnessAt] = [filled(), filled(), filled(), filled()];
    for (let i = 0; i < links.length; i += 2) this.parent[links[i]!] = links[i + 1]!;
    const certain = this.#findWitnesses(writes);
    for (const number of certain) this.#link(number, writes);
    for (let i = 0; i < this.order.length; i++)
      for (let next = this.child[this.order[i]!]!; next >= 0; next = this.sibling[next]!)
        this.order.push(next);
    if (this.order.length === certain.length) return;
    const reached = new Set(this.order);
    this.unfoundedAt = writes.writeAt[certain.find((number) => !reached.has(number))!];
  }

  /** Returns the values that certainly took effect, in call order. A value did if one that replaced it did. */
  #findWitnesses(writes: KeyWrites): number[] {
    const { parent, witnessAt } = this;
    for (let number = 0; number < writes.count; number++) {
      if (!writes.isCertain(number)) continue;
      const at = writes.firstAt[number]!;
      for (let up = number; up >= 0 && witnessAt[up]! < 0 && at >= 0; up = parent[up]!) witnessAt[up] = at;
    }
    const certain: number[] = [];
    for (let number = 0; number < writes.count; number++)
      if (witnessAt[number]! >= 0 || writes.isCertain(number)) certain.push(number);
    return certain;
  }

  #link(number: number, writes: KeyWrites): void {
    const from = this.parent[number]!;
    if (from === noParent) this.order.push(number);
    if (from < 0) return;
    const at = writes.writeAt[number]!;
    const other = this.child[from]!;
    if (other >= 0) this.fork ??= { at, otherAt: writes.writeAt[other]! };
    this.sibling[number] = other;
    this.child[from] = number;
    if (writes.call[number]! <= writes.last[from]!) return;
    writes.last[from] = writes.call[number]!;
    writes.lastAt[from] = at;
  }
}
