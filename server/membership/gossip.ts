/**
 * Gossip: how two members exchange the cluster's state. A round is a digest from A to B, then the parts that differ and
 * B's digest from B to A, then A's differing parts to B. Any message may be lost, doubled or late: parts merge, and the
 * next round starts again.
 */
import * as z from 'zod';
import type { NodeName } from '../ring/index.js';
import { type ClusterDelta, type PartName, partDigest, partNames } from './cluster-encoding.js';
import { canMerge, mergeStates } from './cluster-merge.js';
import { type ClusterState, MembershipError, memoize } from './cluster-state.js';

/** A few hundred bytes that show which parts of two states differ. */
export interface ClusterDigest {
  readonly clusterId: string;
  readonly hashVersion: number;
  readonly parts: Readonly<Record<PartName, string>>;
}

/**
 * - same: both states are equal.
 * - delta: the parts that differ, with a digest, so that the peer can send its parts back.
 * - refused: the peer belongs to another cluster, hashes keys differently, or was removed.
 */
export type GossipReply =
  | { readonly kind: 'same' }
  | { readonly kind: 'delta'; readonly delta: ClusterDelta; readonly digest: ClusterDigest }
  | { readonly kind: 'refused'; readonly code: GossipRefusal };

export type GossipRefusal = 'other-cluster' | 'other-hash-version' | 'not-a-member';

export const digestOf = memoize((state: ClusterState): ClusterDigest => {
  const { clusterId, hashVersion } = state;
  const parts = Object.fromEntries(partNames.map((part) => [part, partDigest(state, part)]));
  return { clusterId, hashVersion, parts: parts as Record<PartName, string> };
});

const digestSchema = z.strictObject({
  clusterId: z.string().max(64),
  hashVersion: z.int(),
  parts: z.record(z.enum(partNames), z.string().max(64)),
});

export const encodeDigest = memoize((digest: ClusterDigest): string => JSON.stringify(digest));

/** Reads what encodeDigest wrote; throws a MembershipError on anything else. */
export function decodeDigest(text: string): ClusterDigest {
  try {
    return digestSchema.parse(JSON.parse(text));
  } catch (cause) {
    throw new MembershipError('bad-state-text', 'Invalid cluster state digest.', { cause });
  }
}

/** The reply to the digest of a peer. */
export function replyToDigest(state: ClusterState, from: NodeName, digest: ClusterDigest): GossipReply {
  const code = refusal(state, from, digest);
  if (code !== undefined) return { kind: 'refused', code };
  const differing = partNames.filter((part) => partDigest(state, part) !== digest.parts[part]);
  if (differing.length === 0) return { kind: 'same' };
  return { kind: 'delta', delta: deltaOf(state, differing), digest: digestOf(state) };
}

/** The state with a peer's parts merged in; the same state if they are not newer, or from another cluster. */
export function mergeDelta(state: ClusterState, delta: ClusterDelta): ClusterState {
  const other: ClusterState = { ...state, ...delta };
  if (!canMerge(state, other)) return state;
  const merged = mergeStates(state, other);
  return isSameState(state, merged) ? state : merged;
}

export function isSameState(a: ClusterState, b: ClusterState): boolean {
  return canMerge(a, b) && partNames.every((part) => partDigest(a, part) === partDigest(b, part));
}

/** As isSameState, ignoring what others have seen: a node learns that again after a restart. */
export function isSameCluster(a: ClusterState, b: ClusterState): boolean {
  return (
    canMerge(a, b) &&
    partNames.every((part) => part === 'seen' || partDigest(a, part) === partDigest(b, part))
  );
}

/** The given parts of a state, to send. */
export function deltaOf(state: ClusterState, parts: readonly PartName[] = partNames): ClusterDelta {
  const { clusterId, hashVersion, ringSize } = state;
  const some = Object.fromEntries(parts.map((part) => [part, state[part]]));
  return { clusterId, hashVersion, ringSize, ...some };
}

/**
 * The state of a removed member is ignored; it learns of its removal from its own entry, which any member may send. A
 * member that is marked down is accepted: the reply to its digest shows it that it must rejoin.
 */
function refusal(state: ClusterState, from: NodeName, digest: ClusterDigest): GossipRefusal | undefined {
  if (digest.clusterId !== state.clusterId) return 'other-cluster';
  if (digest.hashVersion !== state.hashVersion) return 'other-hash-version';
  const status = state.members.get(from)?.status;
  return status === undefined || status === 'invalid' ? 'not-a-member' : undefined;
}
