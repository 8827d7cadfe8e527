/**
 * Tracks which members have a full disk, names them in errors, and decides when a fallback may store a write for them.
 *
 * Unlike a member that is down, a full member keeps answering reads, with records that may be stale. So a fallback may
 * only take its place while the full primaries are too few to answer a read on their own. Every read quorum then includes
 * a primary that has the write, and r + w > n keeps its guarantee.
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

  /** Records a write that was rejected for lack of space, which may happen before a heartbeat reports it. */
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
 * Whether every read at `position` must include a primary that has the write, given that `missed` primaries
 * lack it.
 */
export function readsOverlap(
  { quorum, distinctOwners }: RequestRing,
  position: number,
  missed: number,
): boolean {
  return missed < Math.min(quorum.r, distinctOwners[position]!);
}
