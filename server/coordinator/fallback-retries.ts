/**
 * Retries of plain requests at fallbacks, if fallbacks count: in place of vnodes that are lost, and beside vnodes
 * that are slow. A fallback gets a write under the same version, so it does no harm if the first vnode has stored it
 * after all. The keys and values of recent requests are kept for this in `RequestBytes`.
 */
import { type ByteRange, emptyRange } from '../byte-range.js';
import type { RequestRef } from '../protocol/index.js';
import { PreferenceList } from '../ring/index.js';
import { emptyRecordView, type RecordView, versionBytes } from '../storage/index.js';
import { type FullDisks, readsOverlap } from './full-disks.js';
import { replicasMax } from './quorum.js';
import type { ReadRepair } from './read-repair.js';
import type { ReplicaMessages } from './replica-round.js';
import type { RingHolder } from './request-ring.js';
import { entryFailed, entryPending, type RequestTable } from './request-table.js';

interface FallbackRetriesOptions {
  table: RequestTable<unknown>;
  bytes: RequestBytes;
  rings: RingHolder;
  isUp: Uint8Array;
  fullDisks: FullDisks;
  messages: ReplicaMessages;
  /** Only primaries count: there are no retries. */
  isStrict: boolean;
  /** A vnode is slow when it has not replied for so long, and no message of its member came either. */
  hedgeMs: number;
  /** When the last message of a member came. */
  receivedMsOf(member: number): number;
  repair: Pick<ReadRepair, 'note'>;
}

export class FallbackRetries {
  /** Vnodes that got a request in place of others, or beside them. */
  retried = 0;
  readonly #options: FallbackRetriesOptions;
  readonly #list = new PreferenceList(replicasMax);
  /** Filled in again for each use. */
  #isAvailable: Uint8Array = new Uint8Array(0);
  readonly #key = emptyRange();
  readonly #value = emptyRange();
  readonly #record: RecordView = emptyRecordView();
  readonly #ref: RequestRef = { slot: 0, generation: 0 };

  constructor(options: FallbackRetriesOptions) {
    this.#options = options;
  }

  /** Keeps what a retry needs. Call it when a request has its slot; a get has no record. */
  keep(slot: number, copies: number, key: ByteRange, record: RecordView | undefined): void {
    const { table, bytes } = this.#options;
    table.copies[slot] = copies;
    table.keyBytes[slot] = key.end - key.start;
    if (record === undefined) {
      table.valueBytes[slot] = 0;
      table.keptAt[slot] = bytes.keep(key, key.bytes, 0, 0);
      return;
    }
    const { value, valueStart, valueEnd } = record;
    table.valueBytes[slot] = valueEnd - valueStart;
    table.keptAt[slot] = bytes.keep(key, value, valueStart, valueEnd);
    table.setVersion(slot, record.version, record.versionOffset);
    table.bestTombstone[slot] = record.tombstone ? 1 : 0;
    table.bestExpiresMs[slot] = record.expiresMs;
  }

  /** Notes the key of a slot for read repair. */
  repair(slot: number): void {
    const { table, bytes, repair } = this.#options;
    if (bytes.view(table.keptAt[slot]!, 0, table.keyBytes[slot]!, this.#key)) repair.note(this.#key);
  }

  /** Sends the request to fallbacks in place of vnodes whose members went down. */
  replaceLost(slot: number): void {
    const { isStrict, isUp } = this.#options;
    if (!isStrict) this.#retry(slot, isUp, false);
  }

  /**
   * Sends a write that can no longer reach its quorum to one more member, in place of a member whose disk is full. Returns
   * false if that is impossible or unsafe (see full-disks.ts). Adding only one member at a time ensures that the write
   * still needs the acknowledgement of every remaining primary.
   */
  replaceFull(slot: number): boolean {
    const { table, rings, isUp, isStrict, fullDisks } = this.#options;
    const failed = table.failedMembers(slot);
    if (isStrict || !failed.some((member) => fullDisks.has(member)) || !this.#view(slot)) return false;
    const position = rings.current.placement.position(this.#key.bytes, this.#key.start, this.#key.end);
    if (!readsOverlap(rings.current, position, table.failedMembers(slot, true).length)) return false;
    if (this.#isAvailable.length === 0) this.#isAvailable = new Uint8Array(isUp.length);
    this.#isAvailable.set(isUp);
    for (const member of failed) this.#isAvailable[member] = 0;
    const before = this.retried;
    this.#retry(slot, this.#isAvailable, true, 1);
    return this.retried > before;
  }

  /**
   * Sends the request to fallbacks on further members beside vnodes that are slow: once, and a get only when a vnode
   * has replied, since a fallback without a record says nothing about a primary that may have one. From then on the
   * replies of fallbacks to a get count as those of primaries do.
   */
  hedge(slot: number, nowMs: number, begunMs: number): void {
    const { table, isUp, isStrict, hedgeMs, receivedMsOf } = this.#options;
    if (isStrict || table.isHedged[slot] === 1 || nowMs - begunMs < hedgeMs) return;
    if (table.isWrite[slot] === 0 && table.replied[slot] === 0) return;
    if (table.waitingReplies[slot]! > 0) table.countWaiting(slot);
    if (table.replied[slot]! >= table.needed[slot]!) return;
    if (this.#isAvailable.length === 0) this.#isAvailable = new Uint8Array(isUp.length);
    const isAvailable = this.#isAvailable;
    let isSlow = false;
    const first = slot * replicasMax;
    for (let entry = first; entry < first + table.entries[slot]!; entry++) {
      const member = table.entryMember[entry]!;
      if (table.entryState[entry] !== entryPending || nowMs - receivedMsOf(member) < hedgeMs) continue;
      if (!isSlow) isAvailable.set(isUp);
      isSlow = true;
      isAvailable[member] = 0;
    }
    if (!isSlow) return;
    table.isHedged[slot] = 1;
    this.#retry(slot, isAvailable, true);
  }

  /** Sends the request to vnodes of the current preference list that have not got it. */
  #retry(slot: number, isAvailable: Uint8Array, onlyNewMembers: boolean, vnodesMax = replicasMax): void {
    const { table, rings, messages } = this.#options;
    if (!this.#view(slot)) return;
    const ref = this.#ref;
    ref.slot = slot;
    ref.generation = table.generation[slot]!;
    const list = this.#list;
    const { lists, placement } = rings.current;
    const { bytes, start, end } = this.#key;
    lists.select(placement.position(bytes, start, end), table.copies[slot]!, isAvailable, list);
    const isWrite = table.isWrite[slot] === 1;
    for (let i = 0, sent = 0; i < list.count && sent < vnodesMax; i++) {
      const [member, partition] = [list.members[i]!, list.partitions[i]!];
      if (this.#hasEntry(slot, member, onlyNewMembers ? -1 : partition)) continue;
      if (!this.#enter(slot, member, partition, list.isPrimary[i]!)) return;
      this.retried++;
      sent++;
      if (isWrite) messages.sendPut(member, ref, partition, this.#key, this.#record);
      else messages.sendGet(member, ref, partition, this.#key, 0);
      // This node's own vnode replies at once, and that may have ended the request.
      if (!table.isCurrent(ref) || table.isLingering[slot] === 1) return;
    }
  }

  /** Points at the key and the record that were kept for a request; false if they are gone. */
  #view(slot: number): boolean {
    const { table, bytes } = this.#options;
    // Not out of one array: with a fraction in it, V8 makes fractions of all, and so of the places in all requests.
    const at = table.keptAt[slot]!;
    const keyBytes = table.keyBytes[slot]!;
    if (!bytes.view(at, 0, keyBytes, this.#key)) return false;
    bytes.view(at, keyBytes, table.valueBytes[slot]!, this.#value);
    const record = this.#record;
    record.version = table.bestVersion;
    record.versionOffset = slot * versionBytes;
    record.tombstone = table.bestTombstone[slot] === 1;
    record.expiresMs = table.bestExpiresMs[slot]!;
    record.value = this.#value.bytes;
    record.valueStart = this.#value.start;
    record.valueEnd = this.#value.end;
    return true;
  }

  /** Whether a vnode has got the request, or with partition -1 any vnode of the member. */
  #hasEntry(slot: number, member: number, partition: number): boolean {
    const { table } = this.#options;
    const first = slot * replicasMax;
    for (let entry = first; entry < first + table.entries[slot]!; entry++) {
      if (table.entryMember[entry] !== member) continue;
      if (partition < 0 || table.entryPartition[entry] === partition) return true;
    }
    return false;
  }

  /** Enters a vnode in place of one that has failed, or as a further one; false if there is no room. */
  #enter(slot: number, member: number, partition: number, isPrimary: number): boolean {
    const { table } = this.#options;
    const first = slot * replicasMax;
    const end = first + table.entries[slot]!;
    for (let entry = first; entry < end; entry++) {
      if (table.entryState[entry] !== entryFailed) continue;
      table.mayBeStored[slot] = 1;
      table.setEntry(entry, member, partition, isPrimary);
      return true;
    }
    if (table.entries[slot]! >= replicasMax) return false;
    table.addEntry(slot, member, partition, isPrimary);
    return true;
  }
}

/** A key and value that take more than this part of the buffer are not kept. */
const shareMax = 8;

const initialBytes = 64 * 1024;

/**
 * A ring buffer with the keys and values of recent requests. Nothing is ever freed: old bytes are written over, and a
 * request whose bytes are gone is not retried. So keeping costs a copy, and no allocation.
 */
export class RequestBytes {
  readonly #capacityMax: number;
  #buffer: Buffer = Buffer.alloc(0);
  /** How many bytes were ever written, gaps included. */
  #written = 0;
  /** Where the next ones go. */
  #next = 0;

  /** The buffer begins small, and grows to this size before anything is written over. */
  constructor(capacityMaxBytes: number) {
    this.#capacityMax = capacityMaxBytes;
  }

  /** Copies a key and a value, one behind the other; returns their place, or -1 if they are too long. */
  keep(key: ByteRange, value: Buffer, valueStart: number, valueEnd: number): number {
    const bytes = key.end - key.start + valueEnd - valueStart;
    if (bytes * shareMax > this.#capacityMax) return -1;
    if (this.#next + bytes > this.#buffer.length) this.#makeRoom(bytes);
    const at = this.#written;
    this.#copy(key.bytes, key.start, key.end);
    if (valueEnd > valueStart) this.#copy(value, valueStart, valueEnd);
    this.#written += bytes;
    return at;
  }

  /** Points `range` at so many bytes, `offset` behind the place that `keep` returned; false if they are gone. */
  view(at: number, offset: number, bytes: number, range: ByteRange): boolean {
    const capacity = this.#buffer.length;
    if (at < 0 || this.#written - at > capacity) return false;
    range.bytes = this.#buffer;
    // An integer to V8 as well: one fraction among the places of keys makes all code slower that reads such places.
    range.start = ((at % capacity) | 0) + offset;
    range.end = range.start + bytes;
    return true;
  }

  /** Moves the bytes to the same places of a larger buffer; in the largest one, goes on at the beginning. */
  #makeRoom(bytes: number): void {
    const smaller = this.#buffer;
    if (smaller.length < this.#capacityMax) {
      const needed = Math.max(smaller.length * 2, bytes * shareMax, initialBytes);
      this.#buffer = Buffer.allocUnsafeSlow(Math.min(needed, this.#capacityMax));
      smaller.copy(this.#buffer, 0, 0, this.#next);
      if (this.#next + bytes <= this.#buffer.length) return;
    }
    this.#written += this.#buffer.length - this.#next;
    this.#next = 0;
  }

  #copy(source: Buffer, start: number, end: number): void {
    const buffer = this.#buffer;
    let to = this.#next;
    if (end - start < 48) for (let from = start; from < end; from++) buffer[to++] = source[from]!;
    else to += source.copy(buffer, to, start, end);
    this.#next = to;
  }
}
