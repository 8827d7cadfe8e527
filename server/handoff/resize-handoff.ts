/**
 * Resize handoff: while the ring is resized, brings the records of each partition that this node owns to the members
 * that own them in the future ring, and follows changes until that ring serves. The records of one partition belong
 * to several partitions of the future ring, and so to several members: each gets a transfer of its share, and this
 * node copies its own. When all have everything, the cluster hears that the partition is complete.
 *
 * Arrived records are counted while this node runs: a partition of the future ring is complete if everything has come
 * that can belong to it.
 */
import { type NodeName, partitionId } from '../ring/index.js';
import type { RingOwnership, RingResize } from '../ring/ownership.js';
import { emptyRecordView, type RecordView } from '../storage/index.js';
import type { OutgoingTransfer } from '../transfer/outgoing-transfer.js';
import { ChunkBuilder, readChunk } from '../transfer/record-chunk.js';
import { UnreadableRecordError } from '../transfer/record-source.js';
import type { TransferManager } from '../transfer/transfer-manager.js';
import { ResizeMapping, refused, type Vnode, type VnodeTable } from '../vnode/index.js';
import { OwnershipSource } from './ownership-handoff.js';
import type { PendingTransfer } from './pending-transfers.js';

/** The records of a partition that one member gets. */
interface MemberShare {
  readonly source: OwnershipSource;
  /** Of this node's own share. */
  readonly own: LocalTransfer | undefined;
  transfer: OutgoingTransfer | undefined;
}

interface DepartingPartition {
  readonly vnode: Vnode;
  readonly shares: ReadonlyMap<NodeName, MemberShare>;
  isReported: boolean;
}

/** The resize that is under way, at this node. */
interface ResizeProgress {
  readonly resize: RingResize;
  readonly future: VnodeTable;
  readonly mapping: ResizeMapping;
  readonly departing: Map<number, DepartingPartition>;
  /** Positions of this ring from which all records for this node have come. */
  readonly arrived: Set<number>;
}

/** The work that is left when the future ring serves. */
export interface ResizeRemainder {
  /** This node's positions of that ring that may lack records; undefined: any. */
  readonly unfilled: ReadonlySet<number> | undefined;
  /**
   * By position of this ring: keys (as latin1) that their new owners may lack; all keys of positions that are
   * missing.
   */
  readonly unsent: ReadonlyMap<number, readonly string[]>;
}

interface ResizeHandoffOptions {
  readonly self: NodeName;
  readonly ring: RingOwnership;
  readonly vnodes: VnodeTable;
  /** The vnodes of the future ring at this node. */
  futureVnodes(ringSize: number): VnodeTable;
  readonly transfers: TransferManager;
  /** See HandoffLimits. */
  readonly changedKeysMax: number;
  /** Whether a partition lacks records here: it is not sent before it is complete. */
  isRefilling(position: number): boolean;
  /** All records of a partition are at their owners in the future ring. */
  handedOver(position: number): void;
  /** Requests a call that sends changes soon. */
  requestFlush(): void;
  /** Sends a record that was just written to its owner in the future ring; it may be lost. */
  forwardRecord?(partition: number, key: Buffer, record: RecordView): void;
}

export class ResizeHandoff {
  readonly #options: ResizeHandoffOptions;
  #progress: ResizeProgress | undefined;
  #isFinished = false;

  constructor(options: ResizeHandoffOptions) {
    this.#options = options;
  }

  /** A resize may have begun, ended or been given up: transfers that are not needed any more end at once. */
  ringChanged(): void {
    this.#update();
  }

  /** Transfers to other members, in the order of positions. */
  pending(): PendingTransfer[] {
    const { self } = this.#options;
    const pending: PendingTransfer[] = [];
    const { departing = new Map<number, DepartingPartition>(), resize } = this.#progress ?? {};
    for (const [position, { shares }] of departing)
      for (const target of shares.keys())
        if (target !== self) pending.push({ kind: 'resize', position, target, since: resize!.since });
    return pending;
  }

  /** The records of a partition that a member gets. */
  sourceOf(position: number, target: NodeName): OwnershipSource {
    return this.#progress!.departing.get(position)!.shares.get(target)!.source;
  }

  started(transfer: OutgoingTransfer): void {
    const { position, target } = transfer.options;
    this.#progress!.departing.get(position)!.shares.get(target)!.transfer = transfer;
  }

  /** A transfer has ended: it begins again while the resize goes on. */
  ended(transfer: OutgoingTransfer): void {
    const { position, target } = transfer.options;
    const share = this.#progress?.departing.get(position)?.shares.get(target);
    if (share?.transfer === transfer) share.transfer = undefined;
  }

  /** Whether the resize that was decided at that epoch is under way. */
  isOf(since: number): boolean {
    this.#update();
    return this.#progress?.resize.since === since;
  }

  /** One of this node's vnodes of the future ring. */
  get ownVnode(): Vnode {
    const { future, resize } = this.#progress!;
    return future.at(Math.max(0, resize.owners.indexOf(this.#options.self)));
  }

  /** Whether this node has records in vnodes of the future ring. */
  get hasRecords(): boolean {
    return this.#progress?.future.running().some(({ storage }) => !storage.isEmpty()) === true;
  }

  /** The vnode of the future ring for a record at a position of this one. */
  futureVnode(position: number, key: Buffer, keyStart: number, keyEnd: number): Vnode {
    const { future, mapping } = this.#progress!;
    return future.at(mapping.positionOf(position, key, keyStart, keyEnd));
  }

  arrived(position: number): void {
    this.#progress?.arrived.add(position);
  }

  /** Copies this node's own shares, and reports complete partitions. */
  step(): void {
    this.#update();
    this.copy(true);
    for (const [position, departing] of this.#progress?.departing ?? []) {
      if (departing.isReported || ![...departing.shares.values()].every(hasArrived)) continue;
      departing.isReported = true;
      this.#options.handedOver(position);
    }
  }

  /** Copies changes of this node's own shares and, if `isMore`, some of the other records. */
  copy(isMore: boolean): void {
    const { self, transfers } = this.#options;
    const { throttle } = transfers;
    let isOpen = isMore && throttle.isOpen();
    for (const { shares } of this.#progress?.departing.values() ?? []) {
      const own = shares.get(self)?.own;
      if (own === undefined || !(own.isFollowing || isOpen)) continue;
      const copy = () => own.step(throttle.chunkBytes);
      // Following is not throttled, as in transfers.
      if (own.isFollowing) copy();
      else throttle.run(copy);
      // While there are requests, one such chunk at a time.
      if (!own.isFollowing && throttle.isBusy) isOpen = false;
    }
  }

  /** The future ring serves: ends all transfers of the resize. */
  finish(): ResizeRemainder {
    this.#update();
    const progress = this.#progress;
    const unsent = new Map<number, readonly string[]>();
    if (progress === undefined) return { unfilled: undefined, unsent };
    for (const [position, { shares }] of progress.departing) {
      // A member whose transfer has ended may have lost records that it had acknowledged.
      const left = [...shares.values()].map((share) =>
        hasArrived(share) ? share.source.unacknowledged : undefined,
      );
      if (left.every((keys) => keys !== undefined)) unsent.set(position, left.flat());
    }
    const unfilled = this.#unfilled(progress);
    this.#isFinished = true;
    this.#end();
    return { unfilled, unsent };
  }

  /** This node's positions in the future ring to which records may belong that have not come. */
  #unfilled({ resize, mapping, arrived, departing }: ResizeProgress): Set<number> {
    const { ring, self } = this.#options;
    const unfilled = new Set<number>();
    for (let position = 0; position < ring.ringSize; position++) {
      const isCopied = departing.get(position)?.shares.get(self)?.own?.hasArrived === true;
      if (isCopied || arrived.has(position)) continue;
      for (const at of mapping.reach(position)) if (resize.owners[at] === self) unfilled.add(at);
    }
    return unfilled;
  }

  /** Begins with a new resize, and ends one that was given up. */
  #update(): void {
    if (this.#isFinished) return;
    const { ring, vnodes, futureVnodes, transfers } = this.#options;
    const { resize } = ring;
    if (this.#progress?.resize.since !== resize?.since) {
      const why = 'the resize was cancelled';
      for (const transfer of this.#end()) transfers.cancel(transfer, why);
      transfers.endReceiving('resize', why);
      if (resize !== undefined) {
        const future = futureVnodes(resize.owners.length);
        const mapping = new ResizeMapping(vnodes.placement, future.placement, ring.n);
        this.#progress = { resize, future, mapping, departing: new Map(), arrived: new Set() };
      }
    }
    if (this.#progress !== undefined) this.#beginOwned(this.#progress);
  }

  /** Begins with partitions that this node owns and that are complete. */
  #beginOwned(progress: ResizeProgress): void {
    const { self, ring, vnodes, isRefilling } = this.#options;
    for (let position = 0; position < ring.ringSize; position++)
      if (!progress.departing.has(position) && ring.ownerOf(position) === self && !isRefilling(position))
        progress.departing.set(position, this.#begin(vnodes.at(position), progress));
  }

  #begin(vnode: Vnode, { resize, mapping, future }: ResizeProgress): DepartingPartition {
    const { self, changedKeysMax, requestFlush, forwardRecord } = this.#options;
    const { position } = vnode;
    const ownerOf = (key: Buffer, start: number, end: number) =>
      resize.owners[mapping.positionOf(position, key, start, end)]!;
    const members = new Set(Array.from(mapping.reach(position), (at) => resize.owners[at]!));
    const shares = new Map<NodeName, MemberShare>();
    for (const member of members) {
      const isWanted = (key: Buffer) => ownerOf(key, 0, key.length) === member;
      const source = new OwnershipSource(vnode, changedKeysMax, { isWanted, share: 1 / members.size });
      const apply = (key: Buffer, start: number, end: number, record: RecordView) =>
        future.at(mapping.positionOf(position, key, start, end)).merge(key, start, end, record) !== refused;
      const own = member === self ? new LocalTransfer({ source, vnode, apply }) : undefined;
      shares.set(member, { source, own, transfer: undefined });
    }
    const departing: DepartingPartition = { vnode, shares, isReported: false };
    vnode.onChange = (key, start, end) => {
      shares.get(ownerOf(key, start, end))?.source.changed(key, start, end);
      requestFlush();
      // The future ring may serve at other members before this one, which then take no more messages of transfers.
      if (departing.isReported && forwardRecord !== undefined && vnode.storage.get(key, start, end, found))
        forwardRecord(
          partitionId(mapping.positionOf(position, key, start, end), resize.owners.length),
          key.subarray(start, end),
          found,
        );
    };
    return departing;
  }

  /** Follows no changes any more; returns the transfers that are under way. */
  #end(): OutgoingTransfer[] {
    const departing = [...(this.#progress?.departing.values() ?? [])];
    this.#progress = undefined;
    for (const { vnode } of departing) vnode.onChange = undefined;
    return departing.flatMap(({ shares }) => [...shares.values()].flatMap(({ transfer }) => transfer ?? []));
  }
}

// One view for all calls: nothing here is asynchronous.
const found: RecordView = emptyRecordView();

function hasArrived({ own, transfer }: MemberShare): boolean {
  return own?.hasArrived ?? transfer?.hasArrived === true;
}

interface LocalTransferOptions {
  readonly source: OwnershipSource;
  /** Where the records come from. */
  readonly vnode: Vnode;
  /** Stores a record where it goes; false if it could not be stored. */
  apply(key: Buffer, keyStart: number, keyEnd: number, record: RecordView): boolean;
}

/**
 * Copies this node's own share of a partition to its vnodes of the future ring, and follows changes, as a transfer
 * does.
 */
export class LocalTransfer {
  readonly #options: LocalTransferOptions;
  /** The source's mark when the scan was complete. */
  #mark: number | undefined;
  #isSyncing = false;

  constructor(options: LocalTransferOptions) {
    this.#options = options;
    options.source.accepted('self');
  }

  /** Whether all records were copied, and changes follow. */
  get isFollowing(): boolean {
    return this.#mark !== undefined;
  }

  /** Whether all records are copied and durable. */
  get hasArrived(): boolean {
    return this.#mark !== undefined && this.#options.source.isPast(this.#mark);
  }

  /** Copies a chunk, unless the last one is not durable yet. */
  step(chunkBytes: number): void {
    const { source, vnode, apply } = this.#options;
    if (this.#isSyncing) return;
    if (source.isScanned) this.#mark ??= source.mark();
    if (source.isExhausted) return;
    const chunk = new ChunkBuilder(chunkBytes);
    try {
      source.fill(chunk);
    } catch (error) {
      // Anti-entropy repairs a damaged record from the other replicas, and it is copied then.
      if (!(error instanceof UnreadableRecordError)) throw error;
      return;
    }
    if (chunk.count === 0) return;
    const { bytes } = chunk;
    let isStored = true;
    readChunk(bytes, 0, bytes.length, (start, end, record) => {
      isStored = apply(bytes, start, end, record);
      return isStored;
    });
    if (!isStored) {
      this.#failed();
      return;
    }
    this.#isSyncing = true;
    vnode.storage.sync((error) => {
      this.#isSyncing = false;
      if (error === undefined) source.acknowledged();
      else this.#failed();
    });
  }

  /** Records that were not stored are copied again, as changes. */
  #failed(): void {
    this.#options.source.failed();
    this.#mark = undefined;
  }
}
