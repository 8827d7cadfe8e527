/**
 * The contract of a storage engine: the key-value behaviour of the Riak Core tutorial (init, get, put, delete,
 * is_empty, reduce, dispose) on bytes. One `Storage` holds the records of one partition. An engine stores and finds
 * records; it never chooses between two values. `applyNewer` does that, and the vnode decides who may write.
 *
 * To add an engine:
 *
 * 1. Implement `Storage` in this folder. The example is memory-storage.ts.
 * 2. If records survive a restart, also implement `NodeStore`, once for all partitions of a node. The example is
 *    lmdb/open-store.ts.
 * 3. Call `storageConformance` (conformance.ts) in the engine's test.
 * 4. Choose it by name in server/process/node-storage.ts, and add the name in server/cli/server-flags.ts.
 *
 * Calls are synchronous and run on the path of every request: a slow one delays all clients of the node. Keys and
 * values arrive as ranges of larger buffers, so that nothing is copied or allocated on the way. The only error that
 * an engine may throw is a `StorageError`.
 */
import { compareVersions, neverExpires, versionBytes } from './version.js';

/** A record, as views into buffers of somebody else. What `get` fills in is valid until the storage changes. */
export interface RecordView {
  /** The version is the 16 bytes from `version[versionOffset]` on. */
  version: Buffer;
  versionOffset: number;
  /** The record of a deleted key: it has a version, and an empty value. */
  tombstone: boolean;
  /** The value is `value[valueStart..valueEnd)`. */
  value: Buffer;
  valueStart: number;
  valueEnd: number;
  /** When the value expires, in milliseconds since 1970; `neverExpires` (0) if it does not. */
  expiresMs: number;
}

/** The records of one partition. */
export interface Storage {
  /**
   * Fills `out` and returns true if the key in `key[keyStart..keyEnd)` has a record, tombstones included. Sees
   * every put at once, durable or not. Throws a StorageError `corrupt` if the record is there and damaged.
   */
  get(key: Buffer, keyStart: number, keyEnd: number, out: RecordView): boolean;
  /**
   * Stores a record, whatever was there before: an older or newer one, or a corrupt one. Copies key, version and
   * value, so the caller may use its buffers again at once. `record` may be a view of this storage's own memory.
   * Throws a StorageError, having changed nothing, when there is no room.
   */
  put(key: Buffer, keyStart: number, keyEnd: number, record: RecordView): void;
  /** Removes a record physically, leaving no tombstone; false if there was none. */
  delete(key: Buffer, keyStart: number, keyEnd: number): boolean;
  isEmpty(): boolean;
  /** Records, tombstones included. */
  readonly count: number;
  /** Records that are not tombstones, expired ones included. */
  readonly liveCount: number;
  /** Bytes that the records take up, the engine's own overhead included. */
  readonly bytesUsed: number;
  /**
   * Visits every record once, in no particular order. A corrupt record is left out and reported. Key and record are
   * valid during the visit only, and the visitor must not change the storage.
   */
  reduce<A>(visit: (accumulator: A, key: Buffer, record: RecordView) => A, initial: A): A;
  /**
   * Visits up to `limit` records behind the key `after` (undefined: from the first on), and returns whether there are
   * more. The engine chooses the order. It must depend on the keys alone and never change: a caller that continues
   * after the last key it saw, which may be deleted by then, visits every record that was there throughout exactly
   * once. Key and record are valid during the visit only, and the visitor must not change the storage.
   *
   * A corrupt record is left out, reported, and its key passed to `onUnreadable` as the damage has left it.
   */
  scan(
    after: Buffer | undefined,
    limit: number,
    visit: (key: Buffer, record: RecordView) => void,
    onUnreadable?: (key: Buffer) => void,
  ): boolean;
  /** Whether a key comes behind `after` in the order of `scan`; neither needs to have a record. */
  follows(after: Buffer, key: Buffer, keyStart: number, keyEnd: number): boolean;
  /**
   * Whether the result of a get of this key is as durable as the engine makes it; in memory, always. If it is not, it
   * will be when a `sync` that begins now has succeeded.
   */
  isDurable(key: Buffer, keyStart: number, keyEnd: number): boolean;
  /** Calls `done` when everything put so far is as durable as the engine makes it; in memory, at once. */
  sync(done: StoreDone): void;
  /** Frees the memory of the storage, which must not be used afterwards. Durable records stay on the disk. */
  dispose(): void;
}

/** Opens the storage of a partition, by its id (see `partitionId`). */
export type StorageFactory = (partition: number) => Storage;

/**
 * Called once, without an error on success. After an error, what was put since the last success may be durable or
 * not, and the engine accepts no more writes.
 */
export type StoreDone = (error?: Error) => void;

/**
 * What a durable engine gives to its node beside the storages of the partitions: the disk that they share. A node
 * without one keeps everything in memory, and replies at once.
 */
export interface NodeStore {
  /** The ids of partitions that have records, for a node that starts again. */
  positions(): number[];
  /** As `Storage.sync`, for all partitions together. What was put is never taken back. */
  sync(done: StoreDone): void;
  /** Whether the store rejects new values because its disk is full. It still serves reads and accepts deletes. */
  readonly isFull?: boolean;
  /** No earlier incarnation of the node has issued a version above this time. */
  readonly clockFloorMs: number;
  /** Versions up to this time were reserved before the node started; never below `clockFloorMs`. */
  readonly clockCeilingMs: number;
  /**
   * Calls `done` when it is durable that the records belong to another cluster, which the node has joined. The ring
   * epoch is then 0.
   */
  setClusterId(clusterId: string, done: StoreDone): void;
  /** The ring epoch that was saved last, for the cluster of the records; 0 if there is none. */
  readonly ringEpoch: number;
  /** Calls `done` when it is durable that the node has used the ring of this epoch. */
  saveRingEpoch(epoch: number, done: StoreDone): void;
  /**
   * Calls `done` when it is durable that versions up to this time may have been issued; with an error if the disk has no
   * room for that or, except for the first time, does not answer for a while.
   */
  reserveClock(ceilingMs: number, done: StoreDone): void;
}

/**
 * - `storage-full`: there is no room for the record; there may be later.
 * - `too-large`: the record is larger than the engine can ever store.
 * - `overloaded`: too many writes are waiting for the disk; try again later.
 * - `corrupt`: the record was damaged on the disk. It is not served; a put replaces it.
 * - `engine-threw`: the put of a user's engine has thrown, for a reason that only its message tells.
 * - `storage-failed`: the disk failed to make something durable. The store accepts no writes until it is opened
 *   again, since a second try could report a success that is none.
 * - `foreign-store`: the directory belongs to another node or cluster, or to another version of the format.
 * - `unusable`: the directory cannot be created, read or written.
 * - `in-use`: another process has the directory open.
 */
export type StorageErrorCode =
  | 'storage-full'
  | 'too-large'
  | 'overloaded'
  | 'corrupt'
  | 'engine-threw'
  | 'storage-failed'
  | 'foreign-store'
  | 'unusable'
  | 'in-use';

/** The error of an engine. `definite`: the record was certainly not stored; otherwise it may have been. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;
  readonly definite: boolean;

  constructor(code: StorageErrorCode, message: string, options: ErrorOptions & { definite: boolean }) {
    super(message, options);
    this.code = code;
    this.definite = options.definite;
  }
}

/** An empty view, for `get` to fill in. */
export function emptyRecordView(): RecordView {
  return {
    version: noVersion,
    versionOffset: 0,
    tombstone: false,
    value: noVersion,
    valueStart: 0,
    valueEnd: 0,
    expiresMs: neverExpires,
  };
}

// As long as a version, so that an empty view can be read without a special case.
const noVersion = Buffer.alloc(versionBytes);

/**
 * As `storage.get`, but a damaged record counts as none: its content is unknown, and the next write replaces it.
 * Other errors are thrown.
 */
export function getIntact(
  storage: Storage,
  key: Buffer,
  keyStart: number,
  keyEnd: number,
  out: RecordView,
): boolean {
  try {
    return storage.get(key, keyStart, keyEnd, out);
  } catch (error) {
    if (error instanceof StorageError && error.code === 'corrupt') return false;
    throw error;
  }
}

/** Keeps something that follows the records of a storage, such as a Merkle tree. */
export interface RecordWatcher {
  /** The record of a key is about to change; `before` or `after` is undefined if the key has none then. */
  beforeChange(
    key: Buffer,
    keyStart: number,
    keyEnd: number,
    before: RecordView | undefined,
    after: RecordView | undefined,
  ): void;
}

/**
 * Last writer wins: puts the record if the key has none, or one with an older version, and returns whether it did.
 * Tombstones follow the same rule. Every record gets into a storage this way: writes, handoff, hints, read repair and
 * anti-entropy. Equal versions are the same write, since a version is never issued twice. So the rule is idempotent
 * and commutative: records may arrive twice and in any order.
 */
export function applyNewer(
  storage: Storage,
  key: Buffer,
  keyStart: number,
  keyEnd: number,
  record: RecordView,
  watcher?: RecordWatcher,
): boolean {
  const exists = getIntact(storage, key, keyStart, keyEnd, existing);
  if (exists) {
    const order = compareVersions(
      record.version,
      record.versionOffset,
      existing.version,
      existing.versionOffset,
    );
    if (order <= 0) return false;
  }
  if (watcher === undefined) storage.put(key, keyStart, keyEnd, record);
  else putWatched(storage, key, { start: keyStart, end: keyEnd, exists }, record, watcher);
  return true;
}

// One view for all calls: nothing here is asynchronous, and a view per write would be garbage per write.
const existing: RecordView = emptyRecordView();

/** Calls the watcher first, since the put changes what the views show. */
function putWatched(
  storage: Storage,
  key: Buffer,
  { start, end, exists }: { start: number; end: number; exists: boolean },
  record: RecordView,
  watcher: RecordWatcher,
): void {
  const before = exists ? existing : undefined;
  watcher.beforeChange(key, start, end, before, record);
  try {
    storage.put(key, start, end, record);
  } catch (error) {
    // Nothing has changed: undo the watcher's change.
    watcher.beforeChange(key, start, end, record, before);
    throw error;
  }
}
