/**
 * Tracks which members have a full disk, names those members in errors, and decides when a fallback may store
 * a write in their place.
 *
 * Unlike a member that is down, a member with a full disk keeps answering reads, and its records may be
 * stale. A fallback may therefore replace it only while the primaries with full disks are too few to form a
 * read quorum. Every read quorum then includes a primary that has the write, so r + w > n still guarantees
 * that reads see the write.
 */
import type { RequestRing } from './request-ring.js';

export class FullDisks {
  readonly #isDiskFull: Uint8Array;
  readonly #nameOf: (member: number) => string;

  /** `isDiskFull` is indexed by member number. Heartbeats keep it up to date. */
  constructor(isDiskFull: Uint8Array, nameOf: (member: number) => string) {
    this.#isDiskFull = isDiskFull;
    this.#nameOf = nameOf;
  }

  has(member: number): boolean {
    return this.#isDiskFull[member] === 1;
  }

  /**
   * Marks a member's disk as full when the member rejects a write for lack of space. The rejection may arrive
   * before a heartbeat reports the full disk.
   */
  add(member: number): void {
    this.#isDiskFull[member] = 1;
  }

  /** Appends the names of those `members` whose disk is full to the cause of a failed write. */
  explain(cause: string, members: readonly number[]): string {
    const names = [...new Set(members)].filter((member) => this.has(member)).map(this.#nameOf);
    return names.length === 0 ? cause : `${cause} (disk full on ${names.sort().join(', ')})`;
  }
}

/**
 * Whether every read quorum for the ring position includes a primary that has the write. `missed` is the
 * number of primaries that lack the write.
 */
export function readsOverlap(
  { quorum, distinctOwners }: RequestRing,
  position: number,
  missed: number,
): boolean {
  return missed < Math.min(quorum.r, distinctOwners[position]!);
}
