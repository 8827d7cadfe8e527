/**
 * The storage of one node: its engine, chosen by name or written by a user, and whose records it holds. A new engine of
 * rkv's own takes three changes: its file in `server/storage`, a line in `engines` here, and a flag that chooses it in
 * `server/cli/server-flags.ts`.
 */
import { randomInt } from 'node:crypto';
import type { LogEvent } from '../environment.js';
import { DefinedStorage, storageUid } from '../extensions/defined-storage.js';
import { loadStorage } from '../extensions/load-extension.js';
import { checkedStorage, type StorageDefinition } from '../extensions/storage-definition.js';
import { clockReservation } from '../node/index.js';
import { partitionName, positionOf, ringSizeOf } from '../ring/index.js';
import { definiteError, ServerError } from '../server-error.js';
import { MemoryStorage, type NodeStore, StorageError, type StorageFactory } from '../storage/index.js';
import { type Durability, type DurableStore, openDurableStore } from '../storage/lmdb/index.js';
import { RateLimitedLog } from './log.js';

/** How an engine keeps the records; a new engine may add options of its own. */
export interface DataOptions {
  /** Default: `defined` with a storage of the user, `lmdb` with a directory, otherwise `memory`. */
  readonly engine?: EngineName;
  /**
   * An engine of the user, in place of those of rkv, or the file that exports it. It has no directory: after a restart,
   * the other members send its records.
   */
  readonly storage?: StorageDefinition | string;
  /** Made if it is not there. It belongs to one node. */
  readonly directory?: string;
  /** What an acknowledged write survives; default `sync`. */
  readonly durability?: Durability;
  /** Opens the directory although the disk has lost acknowledged writes. */
  readonly acceptLoss?: boolean;
}

export interface NodeStorage {
  readonly createStorage: StorageFactory;
  /** Undefined in memory. */
  readonly store: NodeStore | undefined;
  /** Where the node may keep files of its own; undefined in memory. */
  readonly directory: string | undefined;
  /** Tells this start of the node from every other. */
  readonly incarnation: number;
  /** Resolves when the disk fails. The node must end then: it could promise nothing any more. */
  readonly failed: Promise<ServerError>;
  /** The cluster of the records, if there are any from an earlier start. */
  readonly clusterId: string | undefined;
  /** The number of partitions at the last start of the node, if known. */
  readonly ringSize: number | undefined;
  /** The ring epoch that the node used last in that cluster; 0 if unknown. */
  readonly ringEpoch: number;
  /** Assigns the records to this cluster, whatever the store says: the ring file, saved before, knows better. */
  rebind(clusterId: string): Promise<void>;
  /** Rejects with a ServerError if the records are of another cluster. */
  bind(cluster: { clusterId: string; ringSize: number }): Promise<void>;
  /** Makes everything durable; nothing may be put any more. No version was issued above `clockMs`. */
  close(clockMs: number | undefined): Promise<void>;
}

interface OpenOptions {
  readonly nodeName: string;
  readonly data: DataOptions;
  log(event: LogEvent): void;
}

const engines = {
  memory: async () => {
    // Clients must not be able to choose keys that share a hash.
    const hashSeed = { low: randomWord(), high: randomWord() };
    return inMemory(() => new MemoryStorage({ hashSeed }));
  },
  lmdb: (options) => openDurable(openDurableStore, options),
  defined: openDefined,
} as const satisfies Record<string, (options: OpenOptions) => Promise<NodeStorage>>;

type EngineName = keyof typeof engines;

/** Rejects with a ServerError that says why a directory cannot be used. */
export function openNodeStorage(
  nodeName: string,
  data: DataOptions | undefined,
  log: (event: LogEvent) => void,
): Promise<NodeStorage> {
  return engines[data?.engine ?? engineFor(data)]({ nodeName, data: data ?? {}, log });
}

function engineFor(data: DataOptions | undefined): EngineName {
  if (data?.storage !== undefined) return 'defined';
  return data?.directory === undefined ? 'memory' : 'lmdb';
}

/** For engines whose records end with the process. */
function inMemory(createStorage: StorageFactory): NodeStorage {
  return {
    createStorage,
    store: undefined,
    directory: undefined,
    incarnation: randomInt(0x1_0000_0000),
    failed: new Promise(() => {}),
    clusterId: undefined,
    ringSize: undefined,
    ringEpoch: 0,
    rebind: async () => {},
    bind: async () => {},
    close: async () => {},
  };
}

/** For engines that users write. */
async function openDefined({ nodeName, data, log }: OpenOptions): Promise<NodeStorage> {
  const { storage, directory } = data;
  if (directory !== undefined)
    throw definiteError(
      'bad-data',
      `A storage of your own and the data directory ${directory} do not go together: leave one of them out.`,
    );
  const definition =
    typeof storage === 'string' ? await loadStorage(storage) : checkedStorage(storage, 'data.storage');
  // A function that fails may fail at every request.
  const mistakes = new RateLimitedLog(log);
  let reportFailure: (error: ServerError) => void = () => {};
  const failed = new Promise<ServerError>((resolve) => {
    reportFailure = resolve;
  });
  const createStorage = (partition: number) =>
    new DefinedStorage(definition, {
      uid: storageUid(nodeName, partition),
      onMistake: ({ message }) => mistakes.log({ level: 'warn', event: 'storage-mistake', reason: message }),
      onFailed: (error) => {
        mistakes.log({ level: 'warn', event: 'storage-failed', reason: error.message });
        reportFailure(serverError(error));
      },
    });
  return { ...inMemory(createStorage), failed };
}

/** For engines that keep their records in a directory. */
async function openDurable(
  openStore: typeof openDurableStore,
  { nodeName, data, log }: OpenOptions,
): Promise<NodeStorage> {
  const { directory, durability = { kind: 'sync' }, acceptLoss = false } = data;
  if (directory === undefined) throw definiteError('bad-data', 'This storage engine needs a data directory.');
  let reportFailure: (error: ServerError) => void = () => {};
  const failed = new Promise<ServerError>((resolve) => {
    reportFailure = resolve;
  });
  const store = await openStore({
    directory,
    nodeId: nodeName,
    durability,
    acceptLoss,
    onCorrupt: (partition) =>
      log({
        level: 'warn',
        event: 'corrupt-record',
        partition: partitionName(positionOf(partition), ringSizeOf(partition)),
      }),
    onFullChanged: (isFull) =>
      log(
        isFull
          ? {
              level: 'warn',
              event: 'disk-full',
              directory,
              reason: 'the disk is full, so new values are rejected',
              advice: 'delete keys, or free space on the disk',
            }
          : { level: 'info', event: 'disk-has-space', directory },
      ),
    onFailed: (error) => {
      log({ level: 'warn', event: 'storage-failed', reason: error.message });
      reportFailure(serverError(error));
    },
  }).catch(rethrow);
  try {
    await reserveClock(store);
  } catch (error) {
    await store.close().catch(() => undefined);
    throw error;
  }
  logOpened(store, { directory, durability, log });
  return {
    createStorage: (partition) => store.storageOf(partition),
    store,
    directory,
    incarnation: store.identity.incarnation,
    failed,
    clusterId: store.identity.clusterId,
    ringSize: store.identity.ringSize,
    ringEpoch: store.ringEpoch,
    rebind: (clusterId) => completed((done) => store.setClusterId(clusterId, done)),
    bind: (cluster) => store.bind(cluster).catch(rethrow),
    close: (clockMs) => store.close(clockMs).catch(rethrow),
  };
}

/** Before the node begins: it may issue no version that was not reserved. */
function reserveClock(store: DurableStore): Promise<void> {
  const ceilingMs = clockReservation(Date.now(), store.clockFloorMs);
  return completed((done) => store.reserveClock(ceilingMs, done));
}

function completed(begin: (done: (error?: Error) => void) => void): Promise<void> {
  return new Promise<void>((resolve, reject) => {
    begin((error) => (error === undefined ? resolve() : reject(error)));
  }).catch(rethrow);
}

function logOpened(
  store: DurableStore,
  { directory, durability, log }: { directory: string; durability: Durability; log(event: LogEvent): void },
): void {
  const { groupsReplayed, operationsReplayed, groupsLost, operationsHeld } = store.recovery;
  log({
    level: groupsLost > 0 ? 'warn' : 'info',
    event: 'storage-opened',
    directory,
    durability: durability.kind,
    storeId: store.identity.storeId,
    incarnation: store.identity.incarnation,
    groupsReplayed,
    operationsReplayed,
    groupsLost,
    partitions: store.positions().length,
  });
  if (operationsHeld > 0)
    log({
      level: 'warn',
      event: 'storage-full',
      operations: operationsHeld,
      reason: 'the disk is full: writes are refused until there is room for those in the log',
    });
}

function rethrow(error: unknown): never {
  throw error instanceof StorageError ? serverError(error) : error;
}

function serverError(error: StorageError): ServerError {
  return new ServerError('bad-data', error.message, { definite: error.definite, cause: error });
}

function randomWord(): number {
  return randomInt(0x1_0000_0000) | 0;
}
