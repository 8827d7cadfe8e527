/**
 * The interface of a checker: it receives what happens in a run, and reports when an invariant is broken.
 * The numbers of invariants are those of riak_core, and of the usual properties of histories.
 */
import type { Consistency, Quorum } from '../../../coordinator/index.js';
import type { LastDisturbed } from '../cluster/disturbances.js';
import {
  coordinatorId,
  type Observation,
  type RemovedRecord,
  type StoredRecord,
  type VersionText,
} from '../cluster/observation.js';
import type { SimulatedCluster } from '../cluster/simulated-cluster.js';
import type { Operation } from '../workload/operation.js';

/** What has happened to the cluster so far, as far as promises depend on it. */
export interface Circumstances {
  /** A fault of any kind has begun. */
  hadFault: boolean;
  /** A node has lost what it had acknowledged: memory on a crash, a disk that was wiped or rotted. */
  hadLoss: boolean;
  /** A record on a disk was damaged. */
  hadRot: boolean;
  /** A fallback may hold what its primary lacks: some node could not be reached, or was slow. */
  hadAbsence: boolean;
  /** Clocks were further apart than the nodes tolerate. */
  hadSkew: boolean;
  /** The ring or the members have changed. */
  hadMembershipChange: boolean;
  /** A member was removed without handing over what it had. */
  hadRemovalByForce: boolean;
}

export interface CheckContext {
  readonly cluster: SimulatedCluster;
  readonly observation: Observation;
  readonly circumstances: Readonly<Circumstances>;
  /** When each excusing condition last held, for checkers whose promises hold again afterwards. */
  readonly disturbances: LastDisturbed;
  readonly quorum: Quorum;
  readonly consistency: Consistency;
  /** Maximum number of client requests that wait at one node. */
  readonly requestsMax: number;
  readonly requestTimeoutMs: number;
  /** Allowed delay of a reply: ticks, and the longest round trip. */
  readonly slackMs: number;
  /** Whether messages and syncs take about as long as always, but for faults. */
  readonly isSteady: boolean;
  /** Whether a crash keeps what was synced. */
  readonly isDurable: boolean;
  /**
   * Reports a broken invariant, as a sentence with names, times and versions. `excuse` is the reason why it was not
   * promised, if the circumstances alone do not show that.
   */
  report(message: string, excuse?: string): void;
}

/** The state at the end of a round, when all faults have ended and no request waits. */
interface EndOfRound {
  /** By key: the value that a get returns now, or an error reply. */
  readonly finalReads: ReadonlyMap<string, string | undefined>;
  /** The reply to KEYS: keys separated by blanks, or an error reply; undefined if there was none. */
  readonly allKeys: string | undefined;
}

export interface Checker {
  stored?(record: StoredRecord): void;
  removed?(record: RemovedRecord): void;
  called?(operation: Operation): void;
  returned?(operation: Operation): void;
  strayReply?(session: number, reply: string): void;
  /** A node has learned something new about membership, and has saved it. */
  clusterChanged?(node: number): void;
  /** Some time has passed: about ten times per simulated second. */
  sampled?(): void;
  /** A fault has destroyed what a node held. */
  dataLost?(node: number): void;
  ended?(end: EndOfRound): void;
}

export interface CheckerSpec {
  /** `I36` and the like. */
  readonly id: string;
  /** What must hold, as a sentence. */
  readonly demand: string;
  create(context: CheckContext): Checker;
  /** Why the product does not promise this in such circumstances; undefined if it does. */
  notPromised(
    circumstances: Readonly<Circumstances>,
    quorum: Quorum,
    consistency: Consistency,
  ): string | undefined;
}

/**
 * The version of a client's write: that of its value, or of the tombstone that it left. Undefined if nothing was
 * stored. Of a delete it is the lowest version of the tombstones that its coordinator first stored between call and
 * return.
 */
export function versionOf(
  operation: Operation,
  observation: Observation,
  cluster: SimulatedCluster,
): VersionText | undefined {
  if (operation.value !== undefined) return observation.versionOfValue.get(operation.value);
  const coordinator = coordinatorId(cluster.nameOf(operation.node));
  const { tombstones } = observation.seen(operation.key);
  let lowest: VersionText | undefined;
  for (let i = tombstones.length - 1; i >= 0 && tombstones[i]!.seenAt >= operation.calledAt; i--) {
    const { version, seenAt, coordinator: by } = tombstones[i]!;
    if (by === coordinator && seenAt <= operation.returnedAt && (lowest === undefined || version < lowest))
      lowest = version;
  }
  return lowest;
}

/** The wall clock of its coordinator when it was issued, or a little more. */
export function versionMs(version: VersionText): number {
  return Number.parseInt(version.slice(0, 12), 16);
}

/** `1700000000123.4@node2#1` for people. */
export function readableVersion(version: VersionText, cluster: SimulatedCluster): string {
  const id = version.slice(16, 24);
  const node = cluster.machines.find(({ number }) => coordinatorId(cluster.nameOf(number)) === id);
  const counter = Number.parseInt(version.slice(12, 16), 16);
  const name = node === undefined ? id : `node${node.number + 1}`;
  return `${versionMs(version)}.${counter}@${name}#${Number.parseInt(version.slice(24), 16)}`;
}
