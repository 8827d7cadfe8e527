/**
 * Plain requests that wait for other members: counts the replies of distinct members, keeps the newest record, and
 * ends each request exactly once: when enough members have replied, when too many have failed, or at its deadline.
 * Errors and duplicates never count as successes. The reply of a fallback to a get counts when no primary is left to
 * reply, or after `hedgeMs` if one has.
 *
 * A get may linger after its own reply, for the replies of vnodes that are left: they never change it, but may show
 * that replicas differ. `FallbackRetries` finds other vnodes for those that are lost or slow.
 */
import type { RequestRef } from '../protocol/index.js';
import { compareVersions, emptyRecordView, type RecordView, versionBytes } from '../storage/index.js';
import type { FallbackRetries } from './fallback-retries.js';
import type { FullDisks } from './full-disks.js';
import {
  maybeDone,
  notDone,
  notRead,
  primaryUnread,
  type RequestFailure,
  tooFewReplies,
} from './request-failure.js';
import type { RequestOrigin, RequestReplies } from './request-outcome.js';
import {
  bestMissing,
  bestNone,
  bestRecord,
  entryFailed,
  entryOk,
  entryRefused,
  type RequestTable,
} from './request-table.js';

interface PendingRequestsOptions<Client> {
  table: RequestTable<Client>;
  replies: RequestReplies<Client>;
  fallbackRetries: Pick<FallbackRetries, 'repair' | 'replaceLost' | 'replaceFull' | 'hedge'>;
  fullDisks: FullDisks;
  /** A monotonic clock. */
  nowMs: () => number;
  timeoutMs: number;
  /** Gets that may linger at once, and how long each does. */
  lingeringMax: number;
  lingerMs: number;
}

export class PendingRequests<Client> {
  /** Replies that came when their request had ended, or came twice. */
  lateReplies = 0;
  readonly #options: PendingRequestsOptions<Client>;
  readonly #ref: RequestRef = { slot: 0, generation: 0 };
  #lingering = 0;
  readonly #bestRecord: RecordView = emptyRecordView();
  readonly #origin: { client: Client | undefined; ticket: number; form: number } = {
    client: undefined,
    ticket: 0,
    form: 0,
  };

  constructor(options: PendingRequestsOptions<Client>) {
    this.#options = options;
  }

  get isFull(): boolean {
    return this.#options.table.isFull;
  }

  /** Requests that have not ended. */
  get waiting(): number {
    return this.#options.table.count - this.#lingering;
  }

  get capacity(): number {
    return this.#options.table.capacity;
  }

  /** Takes a slot for a request that needs so many distinct members; the table must not be full. */
  begin(origin: RequestOrigin<Client>, needed: number, isWrite: boolean): number {
    const { table, nowMs, timeoutMs, replies } = this.#options;
    const slot = table.take(origin.client);
    table.ticket[slot] = replies.defer(origin);
    table.form[slot] = origin.form;
    table.needed[slot] = needed;
    table.isWrite[slot] = isWrite ? 1 : 0;
    table.deadlineMs[slot] = nowMs() + timeoutMs;
    return slot;
  }

  /** The reference that replies of other members carry; valid until the next call. */
  refOf(slot: number): RequestRef {
    this.#ref.slot = slot;
    this.#ref.generation = this.#options.table.generation[slot]!;
    return this.#ref;
  }

  /** Enters a vnode that gets the request; returns its entry. */
  expect(slot: number, member: number, partition: number, isPrimary: number): number {
    return this.#options.table.addEntry(slot, member, partition, isPrimary);
  }

  /** A vnode has stored the write. The outcome names the first that did. */
  noteStored(slot: number, entry: number, existed: boolean): void {
    const { table } = this.#options;
    table.markOk(slot, entry);
    if (existed) table.existed[slot] = 1;
    if (table.best[slot] === bestNone) this.#setBest(slot, entry, bestRecord);
  }

  /** A vnode has failed. A write has certainly changed nothing there, unless `isUncertain`. */
  noteFailed(entry: number, isUncertain = false): void {
    this.#options.table.entryState[entry] = isUncertain ? entryFailed : entryRefused;
  }

  /** A vnode could not read its record, which may be damaged: read repair will find out. */
  noteUnreadable(slot: number, entry: number): void {
    this.noteFailed(entry);
    this.#options.table.replicasDiffer[slot] = 1;
  }

  /**
   * A vnode has replied to a get. Copies the record if it is the newest so far, but for that of the last reply, which
   * it returns: the outcome can use it from where it lies. Call `check` next, with the result.
   */
  noteRead(slot: number, entry: number, isFound: boolean, record: RecordView): RecordView | undefined {
    const { table } = this.#options;
    table.markRead(slot, entry);
    const best = table.best[slot]!;
    const order = this.#order(slot, isFound, record);
    if (best !== bestNone && (order > 0 || (order < 0 && table.entryIsPrimary[entry] === 1)))
      table.replicasDiffer[slot] = 1;
    if (best !== bestNone && order <= 0) return undefined;
    this.#setBest(slot, entry, isFound ? bestRecord : bestMissing);
    if (!isFound) return undefined;
    table.setVersion(slot, record.version, record.versionOffset);
    if (table.replied[slot]! >= table.needed[slot]!) return record;
    table.keepBest(slot, record);
    return undefined;
  }

  /** As `noteRead`, where other vnodes are read before the next `check`: copies even the last reply. */
  keepRead(slot: number, entry: number, isFound: boolean, record: RecordView): void {
    const best = this.noteRead(slot, entry, isFound, record);
    if (best !== undefined) this.#options.table.keepBest(slot, best);
  }

  /** Ends the request if enough members have replied, or too many have failed. `best` is the result of `noteRead`. */
  check(slot: number, best?: RecordView): void {
    const { table } = this.#options;
    if (table.waitingReplies[slot]! > 0 && !table.awaitsPrimary(slot)) table.countWaiting(slot);
    const replied = table.replied[slot]!;
    const needed = table.needed[slot]!;
    if (replied >= needed && table.best[slot] === bestMissing && table.isPrimaryUnread(slot)) {
      if (!table.isPending(slot)) this.#fail(slot);
    } else if (replied >= needed) this.#succeed(slot, best);
    else if (table.reachable(slot) < needed) this.#rerouteOrFail(slot);
  }

  #rerouteOrFail(slot: number): void {
    const { table, fallbackRetries } = this.#options;
    const generation = table.generation[slot];
    if (table.isWrite[slot] === 0 || !fallbackRetries.replaceFull(slot)) this.#fail(slot);
    // A fallback on this node may have replied at once and ended the request.
    else if (table.generation[slot] === generation) this.check(slot);
  }

  /** A vnode has stored a write or refused it; nothing was changed there, unless `isUncertain`. */
  onPutAck(
    member: number,
    ref: RequestRef,
    partition: number,
    isOk: boolean,
    existed: boolean,
    isUncertain = false,
  ): void {
    const entry = this.#entryOf(member, ref, partition, 1);
    if (entry < 0) return;
    if (isOk) this.noteStored(ref.slot, entry, existed);
    else this.noteFailed(entry, isUncertain);
    this.check(ref.slot);
  }

  /** A vnode has replied to a get; `record` is undefined if it could not read the key. */
  onGetReply(
    member: number,
    ref: RequestRef,
    partition: number,
    isFound: boolean,
    record: RecordView | undefined,
  ): void {
    const entry = this.#entryOf(member, ref, partition, 0);
    if (entry < 0) return;
    if (this.#options.table.isLingering[ref.slot] === 1) {
      this.#noteLate(ref.slot, entry, isFound, record);
      return;
    }
    if (record === undefined) {
      this.noteUnreadable(ref.slot, entry);
      this.check(ref.slot);
    } else {
      this.check(ref.slot, this.noteRead(ref.slot, entry, isFound, record));
    }
  }

  /** A member cannot be reached any more: its vnodes have failed, and fallbacks may get their requests. */
  memberDown(member: number): void {
    const { table, fallbackRetries } = this.#options;
    for (let slot = 0; slot < table.usedEnd; slot++) {
      if (table.isLingering[slot] === 1) {
        if (table.failEntries(slot, member) && !table.isPending(slot)) this.#endLingering(slot);
      } else if (table.client[slot] !== undefined && table.failEntries(slot, member)) {
        const generation = table.generation[slot]!;
        fallbackRetries.replaceLost(slot);
        // The reply of a vnode of this node may have ended it already.
        if (table.client[slot] !== undefined && table.generation[slot] === generation) this.check(slot);
      }
    }
  }

  /** Ends the requests whose deadline has come. */
  tick(nowMs: number): void {
    const { table, timeoutMs, fallbackRetries } = this.#options;
    for (let slot = 0; slot < table.usedEnd; slot++) {
      if (table.isLingering[slot] === 1) {
        if (table.deadlineMs[slot]! <= nowMs) this.#endLingering(slot);
        continue;
      }
      if (table.client[slot] === undefined) continue;
      if (table.deadlineMs[slot]! > nowMs) {
        fallbackRetries.hedge(slot, nowMs, table.deadlineMs[slot]! - timeoutMs);
        // It may have counted replies that waited, or have ended the request.
        if (table.client[slot] !== undefined && table.replied[slot]! >= table.needed[slot]!) this.check(slot);
        continue;
      }
      this.#fail(slot, timeoutMs);
    }
  }

  /** The pending entry that a reply belongs to, or -1. */
  #entryOf(member: number, ref: RequestRef, partition: number, isWrite: number): number {
    const { table } = this.#options;
    const isAwaited = table.isCurrent(ref) && table.isWrite[ref.slot] === isWrite;
    const entry = isAwaited ? table.pendingEntry(ref.slot, member, partition) : -1;
    if (entry < 0) this.lateReplies++;
    return entry;
  }

  /** A reply to a get that lingers: its only use is to show that replicas differ. */
  #noteLate(slot: number, entry: number, isFound: boolean, record: RecordView | undefined): void {
    const { table } = this.#options;
    table.entryState[entry] = entryOk;
    if (record === undefined) {
      table.replicasDiffer[slot] = 1;
    } else {
      const order = this.#order(slot, isFound, record);
      if (order > 0 || (order < 0 && table.entryIsPrimary[entry] === 1)) table.replicasDiffer[slot] = 1;
    }
    if (!table.isPending(slot)) this.#endLingering(slot);
  }

  #endLingering(slot: number): void {
    this.#lingering--;
    this.#free(slot);
  }

  /** Frees the slot of a request that has ended. */
  #free(slot: number): void {
    const { table, fallbackRetries } = this.#options;
    if (table.replicasDiffer[slot] === 1) fallbackRetries.repair(slot);
    table.release(slot);
  }

  #setBest(slot: number, entry: number, best: number): void {
    const { table } = this.#options;
    table.best[slot] = best;
    table.bestMember[slot] = table.entryMember[entry]!;
    table.bestPartition[slot] = table.entryPartition[entry]!;
  }

  /** Positive, zero or negative, as a get's reply is newer than, the same as or older than the newest so far. */
  #order(slot: number, isFound: boolean, record: RecordView): number {
    const { table } = this.#options;
    const best = table.best[slot]!;
    if (!isFound) return best === bestRecord ? -1 : 0;
    if (best !== bestRecord) return 1;
    return compareVersions(record.version, record.versionOffset, table.bestVersion, slot * versionBytes);
  }

  #succeed(slot: number, best: RecordView | undefined): void {
    const { table, replies } = this.#options;
    const member = table.bestMember[slot]!;
    const partition = table.bestPartition[slot]!;
    if (table.isWrite[slot] === 1) {
      const existed = table.existed[slot] === 1;
      const written = this.#bestRecord;
      table.viewVersion(slot, written);
      replies.stored(this.#release(slot), written, existed, member, partition);
      return;
    }
    const isFound = table.best[slot] === bestRecord;
    const record = best ?? this.#bestRecord;
    if (best === undefined) table.viewBest(slot, record);
    replies.read(this.#release(slot, true), isFound, record, member, partition);
  }

  /**
   * A get has changed nothing, so its failure is definite; a write may be stored at some member, unless every vnode
   * refused it. Without `withinMs`, too many vnodes failed before the deadline.
   */
  #fail(slot: number, withinMs?: number): void {
    const { table, replies } = this.#options;
    const isWrite = table.isWrite[slot] === 1;
    const cause =
      table.replied[slot]! >= table.needed[slot]!
        ? primaryUnread
        : tooFewReplies(table.replied[slot]!, table.needed[slot]!, 'members', withinMs);
    const failure = isWrite ? this.#writeFailure(slot, cause) : notRead(cause);
    replies.failed(this.#release(slot), failure);
  }

  #writeFailure(slot: number, cause: string): RequestFailure {
    const { table, fullDisks } = this.#options;
    const failed = table.failedMembers(slot);
    if (!table.allRefused(slot)) return maybeDone(fullDisks.explain(cause, failed));
    const advice = failed.some((member) => fullDisks.has(member))
      ? 'Delete keys or free disk space.'
      : "Check the members' logs.";
    return notDone('unavailable', fullDisks.explain('every replica refused the write', failed), advice);
  }

  /** Frees the slot, or lets it linger, before the outcome is reported; returns the origin to report it to. */
  #release(slot: number, mayLinger = false): RequestOrigin<Client> {
    const { table } = this.#options;
    const origin = this.#origin;
    origin.client = table.client[slot];
    origin.ticket = table.ticket[slot]!;
    origin.form = table.form[slot]!;
    const { lingeringMax, lingerMs, nowMs } = this.#options;
    if (mayLinger && this.#lingering < lingeringMax && table.isPending(slot)) {
      this.#lingering++;
      table.client[slot] = undefined;
      table.bestValue[slot] = undefined;
      table.isLingering[slot] = 1;
      table.deadlineMs[slot] = nowMs() + lingerMs;
    } else {
      this.#free(slot);
    }
    return origin as RequestOrigin<Client>;
  }
}
