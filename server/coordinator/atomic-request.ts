/** What atomic reads and writes have in common: the parts of the node that they use, their start and their reply. */
import type { ByteRange } from '../byte-range.js';
import type { HybridClock, RecordView } from '../storage/index.js';
import type { FullDisks } from './full-disks.js';
import type { HeldBytes, OpenRequests } from './open-requests.js';
import type { ReadRepair } from './read-repair.js';
import type { MemberView, ReplicaGroup, ReplicaMessages, ReplicaVnode } from './replica-round.js';
import type { RequestFailure } from './request-failure.js';

export interface AtomicParts extends MemberView {
  readonly open: OpenRequests;
  readonly held: HeldBytes;
  readonly messages: ReplicaMessages;
  readonly fullDisks: FullDisks;
  readonly clock: HybridClock;
  readonly repair: Pick<ReadRepair, 'note'>;
  readonly nowMs: () => number;
  /** The wall clock, by which records expire. */
  readonly wallMs: () => number;
}

export interface AtomicStart {
  /** Belongs to the request. */
  readonly key: ByteRange;
  readonly groups: readonly ReplicaGroup[];
  /** The key's primaries as this node knows them (see `viewOf`): a vnode that knows others refuses. */
  readonly view: number;
  readonly timeoutMs: number;
  readonly reply: AtomicReply;
}

/** How an atomic request ends: exactly once, by one of these calls. */
export interface AtomicReply {
  /** A majority, these vnodes among it, holds this record; undefined if it holds none. */
  read(record: RecordView | undefined, vnodes: readonly ReplicaVnode[]): void;
  /** A majority, these vnodes among it, holds this write; `existed` says whether the first phase found a value. */
  stored(record: RecordView, existed: boolean, vnodes: readonly ReplicaVnode[]): void;
  failed(failure: RequestFailure): void;
}
