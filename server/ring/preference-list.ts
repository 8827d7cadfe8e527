/**
 * A key's preference list names the vnodes that should hold it. Reachable primaries come first, in ring
 * order. Each primary that is down is then replaced by a fallback, which is a vnode for the same partition on
 * another member. Members that are down are never listed.
 *
 * Riak Core picks any reachable member as a fallback, even one that is already in the list, so its n replicas
 * may be on fewer machines than possible. rkv prefers members that are not in the list yet.
 */
import assert from 'node:assert/strict';
import { partitionId } from './identifiers.js';

/** A reusable list. Entry i is the partition with ID `partitions[i]` on member number `members[i]`. */
export class PreferenceList {
  count = 0;
  readonly partitions: Int32Array;
  readonly members: Int16Array;
  /** 1 for a primary, 0 for a fallback. */
  readonly isPrimary: Uint8Array;

  /** `capacity` must be at least the largest n that will be used. */
  constructor(capacity: number) {
    this.partitions = new Int32Array(capacity);
    this.members = new Int16Array(capacity);
    this.isPrimary = new Uint8Array(capacity);
  }
}

export class PreferenceLists {
  readonly #owners: Int16Array;
  readonly #ringSize: number;
  /**
   * For each position, the number of the last `select` call (`#selection`) that took a fallback from it. This
   * keeps one call from using a position twice.
   */
  readonly #usedBy: Uint32Array;
  #selection = 0;

  /** `owners` holds the member number of each position's owner. */
  constructor(owners: Int16Array) {
    this.#owners = owners;
    this.#ringSize = owners.length;
    this.#usedBy = new Uint32Array(owners.length);
  }

  /**
   * Fills `out` with the preference list for `position`, without allocating, and returns the list's length.
   * The length is n (capped at the ring size), or less if too few positions have reachable owners.
   * `isUp[member]` is 1 or 0.
   */
  select(position: number, n: number, isUp: Uint8Array, out: PreferenceList): number {
    const mask = this.#ringSize - 1;
    const wanted = n < this.#ringSize ? n : this.#ringSize;
    if (wanted > out.partitions.length)
      assert.fail(`a list for ${out.partitions.length} entries, and n is ${n}`);
    let count = 0;
    for (let step = 0; step < wanted; step++) {
      const at = (position + step) & mask;
      const owner = this.#owners[at]!;
      if (isUp[owner] === 1) {
        out.partitions[count] = partitionId(at, this.#ringSize);
        out.members[count] = owner;
        out.isPrimary[count++] = 1;
      }
    }
    out.count = count;
    if (count < wanted) this.#addFallbacks(position, wanted, isUp, out);
    return out.count;
  }

  /**
   * Chooses fallbacks from the positions that follow the primaries, in two passes. The first pass takes only
   * members that are not in the list yet, and the second takes any member that is up.
   */
  #addFallbacks(position: number, wanted: number, isUp: Uint8Array, out: PreferenceList): void {
    this.#selection = (this.#selection + 1) >>> 0;
    if (this.#selection === 0) {
      this.#usedBy.fill(0);
      this.#selection = 1;
    }
    const mask = this.#ringSize - 1;
    let missing = this.#nextDown(position, 0, wanted, isUp);
    for (let walk = 0; walk < 2; walk++) {
      for (let step = wanted; step < this.#ringSize && missing < wanted; step++) {
        const at = (position + step) & mask;
        const owner = this.#owners[at]!;
        if (isUp[owner] !== 1 || this.#usedBy[at] === this.#selection) continue;
        if (walk === 0 && isListed(out, owner)) continue;
        this.#usedBy[at] = this.#selection;
        out.partitions[out.count] = partitionId((position + missing) & mask, this.#ringSize);
        out.members[out.count] = owner;
        out.isPrimary[out.count++] = 0;
        missing = this.#nextDown(position, missing + 1, wanted, isUp);
      }
    }
  }

  /**
   * Returns the first offset from `position`, at or after `step`, whose primary is down. Returns `wanted` if
   * there is none.
   */
  #nextDown(position: number, step: number, wanted: number, isUp: Uint8Array): number {
    const mask = this.#ringSize - 1;
    let next = step;
    while (next < wanted && isUp[this.#owners[(position + next) & mask]!] === 1) next++;
    return next;
  }
}

function isListed(list: PreferenceList, member: number): boolean {
  for (let i = 0; i < list.count; i++) if (list.members[i] === member) return true;
  return false;
}
