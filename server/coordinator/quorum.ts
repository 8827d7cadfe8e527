/**
 * Quorums: how many replicas a request needs (n copies of a value, the replies of r members for a get and of w for a
 * write), what consistency it has, and the parameters and outcome of a request that names its own quorum.
 */
import type { RequestFailure } from './request-failure.js';

/** Distinct members count: two copies on one machine are one reply. */
export interface Quorum {
  /** Copies of a value. More survive more failures, and each costs a write. */
  readonly n: number;
  /** Members that must reply to a get. With r + w > n a get sees the last acknowledged write, while nobody fails. */
  readonly r: number;
  /** Members that must have stored a write before it is acknowledged. */
  readonly w: number;
}

export const quorumDefault: Quorum = { n: 3, r: 2, w: 2 };

/** The most copies of a value: a preference list of a request has this many places. */
export const replicasMax = 8;

/** What is wrong with a quorum, as a sentence; undefined if nothing is. */
export function quorumMistake({ n, r, w }: Quorum): string | undefined {
  if (!Number.isInteger(n) || n < 1 || n > replicasMax)
    return `n must be an integer from 1 to ${replicasMax}, got ${n}.`;
  if (!Number.isInteger(r) || r < 1 || r > n) return `r must be an integer from 1 to n (${n}), got ${r}.`;
  if (!Number.isInteger(w) || w < 1 || w > n) return `w must be an integer from 1 to n (${n}), got ${w}.`;
  return undefined;
}

/** The quorum that a cluster of so few members can meet. */
export function cappedQuorum({ n, r, w }: Quorum, members: number): Quorum {
  return { n: Math.min(n, members), r: Math.min(r, members), w: Math.min(w, members) };
}

/**
 * How many distinct members the primaries of each position are, n partitions or n of its position: fewer than n around the wrap of a ring whose size the
 * members do not divide. No request can need more replies than these.
 */
export function distinctOwners(owners: Int16Array, n: number | Uint8Array): Uint8Array {
  return Uint8Array.from(owners, (_, position) =>
    distinctFrom(owners, position, typeof n === 'number' ? n : n[position]!),
  );
}

/**
 * By position, how many partitions a request of its keys goes to: n, which is capped at the members, or up to `copies`,
 * the configured n, where these n are fewer members than there are. That is so while partitions move in a cluster that
 * has shrunk below `copies` members: without the further ones, a write would be acknowledged by one member of two.
 */
export function primarySpans(owners: Int16Array, n: number, copies: number): Uint8Array {
  return Uint8Array.from(owners, (_, position) => {
    const possible = Math.min(n, distinctFrom(owners, position, copies));
    let span = n;
    while (distinctFrom(owners, position, span) < possible) span++;
    return span;
  });
}

function distinctFrom(owners: Int16Array, position: number, n: number): number {
  const members = new Set<number>();
  for (let i = 0; i < n; i++) members.add(owners[(position + i) % owners.length]!);
  return members.size;
}

/**
 * The consistency of a request; server/ARCHITECTURE.md says what each one promises.
 *
 * sloppy   fallbacks take the place of members that are down, and count
 * strict   only primaries count, each member once: a minority side fails requests rather than diverges
 * atomic   as strict, by majorities: a write reads first, a read writes back; linearizable per key
 */
export const consistencies = ['sloppy', 'strict', 'atomic'] as const;

export type Consistency = (typeof consistencies)[number];

export const consistencyDefault: Consistency = 'sloppy';

export function isConsistency(text: string): text is Consistency {
  return (consistencies as readonly string[]).includes(text);
}

/** Parameters of a request that names its own quorum. */
export interface QuorumParameters {
  readonly consistency: Consistency;
  /** Copies. */
  readonly n: number;
  /** Vnodes that must reply: r of a get, w of a write. Strict and atomic, these are distinct members. */
  readonly needed: number;
  /** `needed` was given. If not, a strict request needs no more members than the key has distinct primaries. */
  readonly isNeededNamed: boolean;
  /** How many of them must be primaries: pr, pw. */
  readonly primaries: number;
  /** How many distinct members must be among them: node confirms. */
  readonly nodes: number;
  readonly timeoutMs: number;
}

export type QuorumOutcome =
  | { readonly kind: 'replied'; readonly reason: QuorumReason; readonly results: readonly QuorumResult[] }
  | RequestFailure;

/**
 * `finished`: enough vnodes replied. `timeout`: too few did in time. `insufficient`: too many failed. A write that
 * did not finish may take effect all the same.
 */
export type QuorumReason = 'finished' | 'timeout' | 'insufficient';

/** The reply of one vnode. */
export interface QuorumResult {
  readonly kind: 'stored' | 'value' | 'not_found' | 'error';
  /** Of `value`. */
  readonly value?: Buffer;
  /** Of `error`: `down`, `failed` (the storage refused), or `overloaded` (no room to hold the value). */
  readonly error?: 'down' | 'failed' | 'overloaded';
  readonly member: number;
  readonly partition: number;
}
