/**
 * A virtual node: one partition at one node, as a primary or as a fallback. Reads records, and applies writes by
 * version: the last writer wins, whatever the write came by. A storage that fails a request is an outcome of the
 * request, never an exception.
 */
import { flagFailed, flagMissing, flagTombstone } from '../protocol/index.js';
import {
  applyNewer,
  compareVersions,
  emptyRecordView,
  getIntact,
  isAlive,
  isExpired,
  neverExpires,
  type RecordView,
  type Storage,
  StorageError,
  versionMs,
} from '../storage/index.js';
import type { VnodeTree } from './merkle-tree.js';

/** Outcome of a write: it was applied, or a newer record was there already, which supersedes it. */
export const applied = 0;
/** Outcome of a delete: as `applied`, and the key had a value before, neither deleted nor expired. */
export const appliedExisted = 1;
/** Outcome of a write: the storage had no room, and nothing was changed. */
export const refused = 2;

/** Outcome of a read: there is no record. */
export const readMissing = 0;
/** Outcome of a read: there is a record, perhaps a tombstone. */
export const readFound = 1;
/** Outcome of a read: the record or its disk is damaged. Unlike `readMissing`, there may have been a record. */
export const readFailed = 2;
/** Added to `readMissing` and `readFound` while that result is not durable: the reply must wait in the gate. */
export const readNotDurable = 4;

/** The outcome of a read as flags of a reply to another node. */
export function readReplyFlags(outcome: number, record: RecordView): number {
  if (outcome === readFailed) return flagFailed;
  if ((outcome & readFound) === 0) return flagMissing;
  return record.tombstone ? flagTombstone : 0;
}

/** For a storage that becomes durable only by a sync. */
export interface VnodeOptions {
  /** The gate can hold no more replies, so no request is accepted that would have to wait for a sync. */
  isGateFull(): boolean;
  /** Called when a read met a damaged record or a failing disk. The key is a view. */
  onReadFailed(position: number, key: Buffer, error: StorageError): void;
}

export class Vnode {
  readonly position: number;
  readonly storage: Storage;
  /** Called with every key whose record has changed, while the partition goes to another owner. */
  onChange: ((key: Buffer, keyStart: number, keyEnd: number) => void) | undefined;
  /**
   * Whether requests have written here, or may have in an earlier incarnation. If another member owns the partition,
   * these records are hints: the owner may lack them. Atomic writes to the current ring do not count, since most
   * owners have them anyway.
   */
  hasHints: boolean;
  /**
   * While a lost or new partition is refilled: when that began, in milliseconds of the wall clock. Until it is done,
   * reads return only records written since then, and fail otherwise. 0 when the partition is complete.
   */
  refillingSinceMs = 0;
  /** No value here expires before this time of the wall clock. */
  firstExpiryMs: number;
  readonly #wallMs: () => number;
  readonly #options: VnodeOptions | undefined;
  /** Writes that arrived after a newer one: the last writer won, and these were lost. */
  discarded = 0;
  /** Writes that were newer than the record before. */
  changes = 0;
  /** The Merkle tree by which replicas are compared; undefined where there are no replicas. */
  tree: VnodeTree | undefined;
  /** Counts keys that appear, disappear, or gain or lose their value. Overwriting a value does not count. */
  keyChanges = 0;
  /** Whether the last write that was refused found the storage full. */
  wasFull = false;
  #watchers: Set<(key: Buffer) => void> | undefined;

  /** Records expire by the wall clock. Without options everything in the storage counts as durable at once. */
  constructor(position: number, storage: Storage, wallMs: () => number, options?: VnodeOptions) {
    this.position = position;
    this.storage = storage;
    this.#wallMs = wallMs;
    this.#options = options;
    this.hasHints = !storage.isEmpty();
    // The expiries of records from an earlier incarnation are not known.
    this.firstExpiryMs = storage.isEmpty() ? Number.POSITIVE_INFINITY : 0;
  }

  /** Fills `out` if the key has a record, a tombstone included; returns one of the outcomes `read...`. */
  read(key: Buffer, keyStart: number, keyEnd: number, out: RecordView): number {
    const outcome = this.#read(key, keyStart, keyEnd, out);
    return this.refillingSinceMs === 0 || this.#isRecent(outcome, out) ? outcome : readFailed;
  }

  /** While refilling: whether the record was written since then, so that a complete vnode would have the same one. */
  #isRecent(outcome: number, record: RecordView): boolean {
    if ((outcome & readFound) === 0) return false;
    return versionMs(record.version, record.versionOffset) > this.refillingSinceMs;
  }

  #read(key: Buffer, keyStart: number, keyEnd: number, out: RecordView): number {
    let outcome: number;
    try {
      outcome = this.storage.get(key, keyStart, keyEnd, out) ? readFound : readMissing;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#options?.onReadFailed(this.position, key.subarray(keyStart, keyEnd), error);
      return readFailed;
    }
    if (this.#options === undefined || this.storage.isDurable(key, keyStart, keyEnd)) return outcome;
    return this.#options.isGateFull() ? readFailed : outcome + readNotDurable;
  }

  /** Applies the write of a request unless a newer record is there. Deleting a missing key leaves a tombstone, too. */
  apply(key: Buffer, keyStart: number, keyEnd: number, record: RecordView): number {
    if (this.#options?.isGateFull() === true) {
      this.wasFull = false;
      return refused;
    }
    this.hasHints = true;
    return this.merge(key, keyStart, keyEnd, record, true);
  }

  /** As `apply`, for a record of another vnode, which waits for no reply. */
  merge(key: Buffer, keyStart: number, keyEnd: number, record: RecordView, isOfRequest = false): number {
    const { storage } = this;
    const countBefore = storage.count;
    const liveBefore = storage.liveCount;
    try {
      const existed = record.tombstone && this.#hasValue(key, keyStart, keyEnd);
      if (applyNewer(storage, key, keyStart, keyEnd, record, this.tree)) {
        this.changes++;
        const { expiresMs } = record;
        if (expiresMs !== neverExpires && expiresMs < this.firstExpiryMs) this.firstExpiryMs = expiresMs;
        this.onChange?.(key, keyStart, keyEnd);
      } else if (isOfRequest) this.#countDiscarded(key, keyStart, keyEnd, record);
      if (storage.count !== countBefore || storage.liveCount !== liveBefore) {
        this.keyChanges++;
        if (this.#watchers !== undefined && storage.count > countBefore)
          this.#notifyAdded(key.subarray(keyStart, keyEnd));
      }
      return existed ? appliedExisted : applied;
    } catch (error) {
      if (!(error instanceof StorageError && error.definite)) throw error;
      this.wasFull = error.code === 'storage-full';
      return refused;
    }
  }

  /** Removes a record physically. All removals go through here, so that the Merkle tree stays true. */
  remove(key: Buffer, keyStart: number, keyEnd: number): boolean {
    const isKnown = this.tree !== undefined && getIntact(this.storage, key, keyStart, keyEnd, existing);
    return this.#delete(key, keyStart, keyEnd, isKnown);
  }

  /** As `remove`, if the record still has the version of `record`. Throws a StorageError if it is damaged. */
  removeUnchanged(key: Buffer, keyStart: number, keyEnd: number, record: RecordView): boolean {
    if (!this.storage.get(key, keyStart, keyEnd, existing)) return false;
    const { version, versionOffset } = existing;
    if (compareVersions(record.version, record.versionOffset, version, versionOffset) !== 0) return false;
    return this.#delete(key, keyStart, keyEnd, true);
  }

  /** `isKnown`: the record of the key is in `existing`. */
  #delete(key: Buffer, keyStart: number, keyEnd: number, isKnown: boolean): boolean {
    const { storage, tree } = this;
    if (isKnown) tree?.beforeChange(key, keyStart, keyEnd, existing, undefined);
    try {
      return storage.delete(key, keyStart, keyEnd);
    } catch (error) {
      tree?.invalidate();
      throw error;
    }
  }

  /**
   * Replaces a value that has expired by this time with a tombstone of the same version, and returns whether it did.
   * The version stays, so a replica with the value and one with the tombstone count as equal.
   */
  expire(key: Buffer, nowMs: number): boolean {
    if (!getIntact(this.storage, key, 0, key.length, existing)) return false;
    if (existing.tombstone || !isExpired(existing.expiresMs, nowMs)) return false;
    existing.tombstone = true;
    existing.valueEnd = existing.valueStart;
    existing.expiresMs = neverExpires;
    try {
      this.storage.put(key, 0, key.length, existing);
    } catch (error) {
      if (!(error instanceof StorageError && error.definite)) throw error;
      // There is no room even for a tombstone: the next scan for expired values tries again.
      this.firstExpiryMs = 0;
      return false;
    }
    this.keyChanges++;
    return true;
  }

  /** Calls `watcher` with each key that gets its first record, until `unwatchKeys`. Returns the watcher. */
  watchKeys(watcher: (key: Buffer) => void): (key: Buffer) => void {
    this.#watchers ??= new Set();
    this.#watchers.add(watcher);
    return watcher;
  }

  unwatchKeys(watcher: (key: Buffer) => void): void {
    this.#watchers?.delete(watcher);
    if (this.#watchers?.size === 0) this.#watchers = undefined;
  }

  #notifyAdded(key: Buffer): void {
    for (const watcher of this.#watchers ?? []) watcher(key);
  }

  /** False for a damaged record: its content is unknown, and the tombstone replaces it. */
  #hasValue(key: Buffer, keyStart: number, keyEnd: number): boolean {
    return getIntact(this.storage, key, keyStart, keyEnd, existing) && isAlive(existing, this.#wallMs());
  }

  /** Counts the write as lost, unless it is the same version once more. */
  #countDiscarded(key: Buffer, keyStart: number, keyEnd: number, record: RecordView): void {
    if (!this.storage.get(key, keyStart, keyEnd, existing)) return;
    const { version, versionOffset } = existing;
    if (compareVersions(record.version, record.versionOffset, version, versionOffset) < 0) this.discarded++;
  }
}

// One view for all calls: nothing here is asynchronous.
const existing: RecordView = emptyRecordView();
