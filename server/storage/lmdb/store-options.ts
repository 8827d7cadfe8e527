/** The durable store as its node sees it: options and limits, and the store itself. */
import type { NodeStore, Storage, StorageError } from '../storage.js';
import type { openLogDisk } from './log-disk.js';

/**
 * The durability of a write when it is acknowledged.
 *
 * - `sync`: flushed to the disk. It survives a power loss.
 * - `batch`: written to the operating system, and flushed at most `windowMs` later, plus the time of the flush. It
 *   survives a crash of the process; a power loss may take the last window.
 * - `os`: written to the operating system, and flushed when that chooses, or by the next checkpoint. It survives a crash
 *   of the process.
 */
export type Durability = { kind: 'sync' } | { kind: 'batch'; windowMs: number } | { kind: 'os' };

/** The default window. Lower loses less in a power loss, and flushes more often: here at most ten times a second. */
export const batchWindowMsDefault = 100;

/** The level by its name in the configuration and on the command line. */
export function durabilityOf(name: 'sync' | 'batch' | 'os', windowMs = batchWindowMsDefault): Durability {
  return name === 'batch' ? { kind: name, windowMs } : { kind: name };
}

export interface DurableStoreOptions {
  /** Created if it does not exist. Belongs to one node. */
  directory: string;
  /** The name of the node. The directory of another node is refused. */
  nodeId: string;
  /** Default `sync`. */
  durability?: Durability;
  /** Opens the store although a damaged log has lost acknowledged writes. Only other replicas may still have them. */
  acceptLoss?: boolean;
  /** Called when a scan has left out a corrupt record. */
  onCorrupt?: (position: number, key: Buffer) => void;
  /** Called once, when the store has failed and accepts no more writes. Its node should stop. */
  onFailed?: (error: StorageError) => void;
  /** Called when the store starts or stops rejecting new values because its disk is full. */
  onFullChanged?: (isFull: boolean) => void;
  limits?: Partial<DurableStoreLimits>;
  /** The disk of the log, for tests. */
  openDisk?: typeof openLogDisk;
}

export interface DurableStoreLimits {
  /**
   * The most bytes of operations that are not in the table yet. They are kept in memory, and replayed after a crash. At
   * the limit, writes fail with `overloaded`, or `storage-full` if the disk has no room. It also limits the size of one
   * record. Higher allows longer bursts of writes, and makes the start after a crash slower.
   */
  pendingBytesMax: number;
  /**
   * A checkpoint begins at this many bytes of such operations. Higher writes the same keys and pages less often; it
   * takes memory, up to twice as much for small records, and makes the replay after a crash longer.
   */
  checkpointBytes: number;
  /** A checkpoint begins at the latest after this time. Higher writes frequently changed keys less often. */
  checkpointMs: number;
  /** See WriteAheadLog. */
  segmentBytes: number;
  /** The largest size of the table's file, and the address space that it takes. */
  tableBytesMax: number;
}

export const durableStoreLimits: Readonly<DurableStoreLimits> = {
  pendingBytesMax: 256 * 2 ** 20,
  checkpointBytes: 64 * 2 ** 20,
  checkpointMs: 60_000,
  segmentBytes: 64 * 2 ** 20,
  tableBytesMax: 2 ** 40,
};

export interface DurableStore extends NodeStore {
  /** The storage of the partition at a position; the same one each time. */
  storageOf(position: number): Storage;
  /** The owner of the store. Each open begins a new incarnation, which is durable before the store is used. */
  readonly identity: Readonly<StoreIdentity>;
  /**
   * Saves the cluster of the records, and the size of its ring. Rejects with `foreign-store` if they belong to another
   * cluster. Resolves when it is durable.
   */
  bind(cluster: { clusterId: string; ringSize: number }): Promise<void>;
  /** The result of recovery when the store was opened. */
  readonly recovery: Readonly<RecoveryReport>;
  /** Why the store accepts no more writes; undefined while it does. */
  readonly failure: StorageError | undefined;
  /** Moves everything from the log into the table now. */
  checkpoint(): Promise<void>;
  /**
   * Makes everything durable and closes the files. Rejects if that fails. `clockMs` is the highest time of an issued
   * version: the next incarnation can begin there, and not at the reserved ceiling.
   */
  close(clockMs?: number): Promise<void>;
}

/** What recovery found in the log. Operations are puts and deletes; groups are written together. */
export interface RecoveryReport {
  groupsReplayed: number;
  operationsReplayed: number;
  /** Flushed groups that the disk has lost. Above zero only with `acceptLoss`. */
  groupsLost: number;
  /** Operations that stay in the log and in memory, since the disk has no room for them in the table. */
  operationsHeld: number;
}

/** The owner of a store, and the number of times that it was opened. */
export interface StoreIdentity {
  /** The name of the node. */
  nodeId: string;
  /** A random id from the creation of the store: a node that has lost its disk gets another one. */
  storeId: string;
  /** Undefined until the node has a cluster. */
  clusterId?: string;
  /** The size of the ring at the node's last start. */
  ringSize?: number;
  /** The epoch of the last ring that the node used in that cluster. */
  ringEpoch?: number;
  /** Counts the opens of the store. */
  incarnation: number;
}
