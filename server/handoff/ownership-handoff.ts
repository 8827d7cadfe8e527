/**
 * Ownership handoff: sends partitions of this node to their next owners. The source of a partition's records lives
 * from the first transfer until no records are left here, whatever happens to single transfers and to the ring in
 * between:
 *
 *   sending and following   the transition is decided; this node owns the partition, and serves it
 *   reported                the receiver has everything: the cluster hears so once, and may change the owner
 *   draining                the receiver is the owner; its records are deleted here, once all members know the new ring
 *
 * If the transition is cancelled, the source is forgotten: the records at the receiver are a fallback's there. If a
 * transfer fails while draining, the records that are left are a fallback's here.
 */
import type { NodeName } from '../ring/index.js';
import type { RingOwnership } from '../ring/ownership.js';
import { emptyRecordView, StorageError } from '../storage/index.js';
import type { OutgoingTransfer } from '../transfer/outgoing-transfer.js';
import type { ChunkBuilder } from '../transfer/record-chunk.js';
import { type FollowingSource, PartitionScan, UnreadableRecordError } from '../transfer/record-source.js';
import type { TransferManager } from '../transfer/transfer-manager.js';
import type { Vnode, VnodeTable } from '../vnode/index.js';

/** Records read in one tick while partitions drain, of all partitions together. */
const drainRecords = 1000;
/**
 * Members with requests begin the transfers of a new ring one after the other, within this time: transfers cost
 * requests most when they begin, which should not happen everywhere at once.
 */
const beginWithinMs = 6000;

interface DepartingPartition {
  readonly vnode: Vnode;
  readonly source: OwnershipSource;
  readonly target: NodeName;
  readonly since: number;
  transfer: OutgoingTransfer | undefined;
  isReported: boolean;
  isDraining: boolean;
}

interface OwnershipHandoffOptions {
  readonly self: NodeName;
  readonly ring: RingOwnership;
  readonly vnodes: VnodeTable;
  readonly transfers: TransferManager;
  /** See HandoffLimits. */
  readonly changedKeysMax: number;
  /** All records of a partition are at its next owner. */
  handedOver(position: number): void;
  /** Requests a call that sends changes soon. */
  requestFlush(): void;
}

export class OwnershipHandoff {
  readonly #options: OwnershipHandoffOptions;
  readonly #departing = new Map<number, DepartingPartition>();
  /** The epoch at which the newest transitions were decided, and the time when they may begin. */
  #newestSince = 0;
  #beginAtMs = 0;

  constructor(options: OwnershipHandoffOptions) {
    this.#options = options;
  }

  /** Whether a partition is departing, or has departed and is not yet deleted. */
  has(position: number): boolean {
    return this.#departing.has(position);
  }

  /** Whether a transition that was decided at this epoch may begin. */
  isDue(since: number, nowMs: number): boolean {
    if (since > this.#newestSince) {
      this.#newestSince = since;
      this.#beginAtMs = this.#options.transfers.throttle.isBusy
        ? nowMs + beginWithinMs * this.#turn()
        : nowMs;
    }
    return nowMs >= this.#beginAtMs;
  }

  /** The place of this member among those with departing partitions, from 0 up to 1. */
  #turn(): number {
    const { ring, self } = this.#options;
    const senders = new Set([...ring.transitions.keys()].map((position) => ring.ownerOf(position)));
    return [...senders].sort().indexOf(self) / senders.size;
  }

  /** The source of a partition's records, new or from a former transfer. */
  sourceOf(position: number, target: NodeName, since: number): OwnershipSource {
    const known = this.#departing.get(position);
    if (known !== undefined && known.target === target && known.since === since) return known.source;
    if (known !== undefined) this.#forget(position, known, "the partition's next owner has changed");
    const vnode = this.#options.vnodes.at(position);
    const source = new OwnershipSource(vnode, this.#options.changedKeysMax);
    vnode.onChange = (key, keyStart, keyEnd) => {
      source.changed(key, keyStart, keyEnd);
      this.#options.requestFlush();
    };
    const departing = {
      vnode,
      source,
      target,
      since,
      transfer: undefined,
      isReported: false,
      isDraining: false,
    };
    this.#departing.set(position, departing);
    return source;
  }

  started(position: number, transfer: OutgoingTransfer): void {
    this.#departing.get(position)!.transfer = transfer;
  }

  /** A transfer has ended. */
  ended(transfer: OutgoingTransfer): void {
    const { position } = transfer.options;
    const departing = this.#departing.get(position);
    if (departing?.transfer !== transfer) return;
    departing.transfer = undefined;
    if (departing.isDraining) this.#forget(position, departing, '');
  }

  /** Advances each partition to its next state, if it can. Only `tick` deletes records. */
  step(): void {
    for (const [position, departing] of this.#departing) {
      // A new claimant may not know that the partition has moved: then this node owns it again, and all records stay.
      if (!departing.isDraining && this.#isDecided(position, departing)) this.#report(position, departing);
      else if (this.#options.ring.ownerOf(position) === departing.target) this.#drain(position, departing);
      else this.#forget(position, departing, 'the partition is no longer moving to that member');
    }
  }

  /** Call it every few milliseconds: deletes some records of departed partitions, one partition after the other. */
  tick(): void {
    this.step();
    // Members that do not know the new ring still send requests here.
    if (this.#departing.size === 0 || !this.#options.ring.hasConverged) return;
    const { transfers } = this.#options;
    let left = transfers.throttle.fewer(drainRecords);
    for (const [position, departing] of this.#departing) {
      const { transfer, source } = departing;
      if (!departing.isDraining || transfer?.state !== 'following') continue;
      if (left > 0) left -= transfers.throttle.run(() => source.deleteSome(left));
      if (!source.isDrained) continue;
      this.#stop(position, departing);
      transfers.finish(transfer);
    }
  }

  #isDecided(position: number, { target, since }: DepartingPartition): boolean {
    const { ring, self } = this.#options;
    const transition = ring.transitions.get(position);
    return ring.ownerOf(position) === self && transition?.nextOwner === target && transition.since === since;
  }

  #report(position: number, departing: DepartingPartition): void {
    if (departing.isReported || departing.transfer?.hasArrived !== true) return;
    departing.isReported = true;
    this.#options.handedOver(position);
  }

  #drain(position: number, departing: DepartingPartition): void {
    const { transfer, source } = departing;
    const isComingBack = this.#options.ring.transitions.get(position)?.nextOwner === this.#options.self;
    if (transfer?.state !== 'following' || isComingBack) {
      // It is unknown which records the receiver has: all are sent again, as hints. Or the partition comes back.
      this.#forget(position, departing, "the partition's owner has changed");
      return;
    }
    departing.isDraining = true;
    source.drain();
  }

  #forget(position: number, departing: DepartingPartition, reason: string): void {
    this.#stop(position, departing);
    if (departing.transfer !== undefined) this.#options.transfers.cancel(departing.transfer, reason);
  }

  #stop(position: number, departing: DepartingPartition): void {
    departing.vnode.onChange = undefined;
    this.#departing.delete(position);
  }
}

/**
 * The content of a chunk on its way: records of the scan up to a key; changed keys, from a serial number on; or
 * records that will be sent again in any case.
 */
type Sent =
  | { readonly kind: 'scanned'; readonly after: Buffer | undefined }
  | { readonly kind: 'changed'; readonly keys: readonly string[]; readonly firstSerial: number }
  | { readonly kind: 'superseded' };

/** The keys that one member gets, of a partition that goes to several. */
interface KeyFilter {
  isWanted(key: Buffer): boolean;
  /** About which share of the partition that is, from 0 to 1. */
  readonly share: number;
}

/**
 * The records of a partition that goes to its next owner: first all, in the order of the scan, and from the beginning
 * of the scan on every key that is written, with the record that it has when it is sent. So however long the transfer
 * takes, the receiver lags behind only by the chunks that are on their way.
 *
 * The source outlives the transfers that send it: after one has failed, the next continues behind the last
 * acknowledged record, unless the receiver may have lost some. When the receiver has become the owner, the source
 * drains: records that the receiver has are deleted here, and changes go there first.
 */
export class OwnershipSource implements FollowingSource {
  readonly #vnode: Vnode;
  readonly #part: KeyFilter | undefined;
  readonly #scan: PartitionScan;
  readonly #changedKeysMax: number;
  /** Changed keys (as latin1) that wait to be sent, with serial numbers that rise in their order. */
  readonly #changed = new Map<string, number>();
  #serial = 0;
  #inFlight: Sent[] = [];
  /** Records of the scan up to this key are durable at the receiver. */
  #ackedAfter: Buffer | undefined;
  #hasBegun = false;
  #dataId: string | undefined;
  #isDraining = false;
  #wasScanned = false;
  /** The last key that the drain has read. */
  #drainedAfter: Buffer | undefined;
  readonly #found = emptyRecordView();

  /** With more than `changedKeysMax` changed keys that wait, the scan begins anew, and sends all records. */
  constructor(vnode: Vnode, changedKeysMax: number, part?: KeyFilter) {
    this.#changedKeysMax = changedKeysMax;
    this.#part = part;
    this.#vnode = vnode;
    this.#scan = new PartitionScan(vnode.position, vnode.storage);
  }

  get expectedRecords(): number {
    return Math.ceil(this.#vnode.storage.count * (this.#part?.share ?? 1));
  }

  get isExhausted(): boolean {
    return this.#changed.size === 0 && this.#scan.isAtEnd;
  }

  get isScanned(): boolean {
    return this.#scan.isAtEnd;
  }

  /** Whether the receiver owns the partition, and no records are left here. */
  get isDrained(): boolean {
    return (
      this.#isDraining && this.#inFlight.length === 0 && this.isExhausted && this.#vnode.storage.isEmpty()
    );
  }

  /** Keys (as latin1) whose records the receiver may lack; undefined: any. */
  get unacknowledged(): readonly string[] | undefined {
    if (!this.#isScanAcked) return undefined;
    const sent = this.#inFlight.flatMap((chunk) => (chunk.kind === 'changed' ? chunk.keys : []));
    return [...this.#changed.keys(), ...sent];
  }

  /** Call it when a key of the receiver was written. */
  changed(key: Buffer, keyStart: number, keyEnd: number): void {
    // The scan finds keys that are written before it begins.
    if (this.#hasBegun) this.#note(key.toString('latin1', keyStart, keyEnd));
  }

  accepted(dataId: string): void {
    if (this.#dataId !== undefined && this.#dataId !== dataId) this.#beginAnew();
    this.#dataId = dataId;
    this.#hasBegun = true;
  }

  fill(chunk: ChunkBuilder): void {
    // Scan and changes take turns, so that a key that is written all the time does not hold up the others; unless so
    // many changes wait that a new scan is near, which would cost more.
    const canChangesWait = !this.#wasScanned && this.#changed.size < this.#changedKeysMax / 2;
    const isScanNext = !this.#scan.isAtEnd && (this.#changed.size === 0 || canChangesWait);
    this.#wasScanned = isScanNext;
    if (!isScanNext) this.#fillChanged(chunk);
    else {
      this.#scan.fill(chunk, this.#part?.isWanted);
      if (chunk.count > 0) this.#inFlight.push({ kind: 'scanned', after: this.#scan.after });
    }
  }

  acknowledged(): void {
    const sent = this.#inFlight.shift();
    if (sent?.kind === 'scanned') this.#ackedAfter = sent.after;
  }

  failed(): void {
    if (!this.#isScanAcked) this.#scan.continueAfter(this.#ackedAfter);
    const lost = this.#inFlight;
    this.#inFlight = [];
    for (const sent of lost) if (sent.kind === 'changed') for (const key of sent.keys) this.#note(key);
  }

  mark(): number {
    return this.#serial;
  }

  isPast(mark: number): boolean {
    if (!this.#isScanAcked) return false;
    const isSent = this.#inFlight.every((sent) => sent.kind !== 'changed' || sent.firstSerial > mark);
    const oldest = this.#changed.values().next();
    return isSent && (oldest.done === true || oldest.value > mark);
  }

  /** The receiver owns the partition now: records that it has may be deleted here. */
  drain(): void {
    this.#isDraining = true;
  }

  /**
   * While it drains: reads up to so many records, and deletes those that the receiver has: all but changed ones that
   * are not acknowledged. Returns how many it has read.
   */
  deleteSome(recordsMax: number): number {
    if (!this.#isDraining || !this.#isScanAcked) return 0;
    const keys: Buffer[] = [];
    // A record that was damaged since it was sent is deleted as well.
    const note = (key: Buffer) => {
      keys.push(Buffer.from(key));
    };
    const hasMore = this.#vnode.storage.scan(this.#drainedAfter, recordsMax, note, note);
    this.#drainedAfter = hasMore ? keys.at(-1) : undefined;
    const unacknowledged = new Set<string>();
    for (const sent of this.#inFlight)
      if (sent.kind === 'changed') for (const key of sent.keys) unacknowledged.add(key);
    try {
      for (const key of keys) {
        const text = key.toString('latin1');
        if (!this.#changed.has(text) && !unacknowledged.has(text)) this.#vnode.remove(key, 0, key.length);
      }
    } catch (error) {
      // A record that cannot be deleted now is deleted later.
      if (!(error instanceof StorageError)) throw error;
    }
    return keys.length;
  }

  /** Whether all records of the scan are durable at the receiver. */
  get #isScanAcked(): boolean {
    return this.#scan.isAtEnd && this.#inFlight.every(({ kind }) => kind !== 'scanned');
  }

  #fillChanged(chunk: ChunkBuilder): void {
    const keys: string[] = [];
    let firstSerial = 0;
    for (const [text, serial] of this.#changed) {
      const key = Buffer.from(text, 'latin1');
      if (this.#get(key) && !chunk.add(key, 0, key.length, this.#found)) break;
      if (keys.length === 0) firstSerial = serial;
      keys.push(text);
    }
    for (const text of keys) this.#changed.delete(text);
    if (chunk.count > 0) this.#inFlight.push({ kind: 'changed', keys, firstSerial });
  }

  #get(key: Buffer): boolean {
    try {
      return this.#vnode.storage.get(key, 0, key.length, this.#found);
    } catch (error) {
      if (error instanceof StorageError) throw new UnreadableRecordError(this.#vnode.position);
      throw error;
    }
  }

  /** A key that waits already keeps its place, since the record is read when it is sent. */
  #note(text: string): void {
    if (this.#changed.has(text)) return;
    if (this.#changed.size < this.#changedKeysMax) this.#changed.set(text, ++this.#serial);
    else this.#beginAnew();
  }

  #beginAnew(): void {
    this.#changed.clear();
    this.#inFlight = this.#inFlight.map(() => ({ kind: 'superseded' }));
    this.#scan.continueAfter(undefined);
    this.#ackedAfter = undefined;
  }
}
