/**
 * Opens a durable store. A store is one directory that holds all of a node's partitions, the node's identity,
 * its incarnation (start count), and an upper bound on its version timestamps. Writes become durable in a
 * write-ahead log (write-ahead-log.ts) and move to a table (record-table.ts) in the background, much like
 * etcd's log and bbolt. All partitions share one log, so one flush covers them all.
 */
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { StorageError } from '../storage.js';
import { directoryError, foreignStore, type LogDisk, logFileCount, openLogDisk } from './log-disk.js';
import { OpenStore } from './open-store.js';
import { keepBallast, RecordTable, removeBallast } from './record-table.js';
import { recover } from './recovery.js';
import { readIdentity, readPlace } from './store-metadata.js';
import {
  type DurableStore,
  type DurableStoreOptions,
  durableStoreLimits,
  type StoreIdentity,
} from './store-options.js';

/** Opens or creates a store. Rejects with a StorageError if the directory cannot be used. */
export async function openDurableStore(options: DurableStoreOptions): Promise<DurableStore> {
  const directory = resolve(options.directory);
  try {
    return await openStore({ ...options, directory });
  } catch (error) {
    throw error instanceof StorageError && error.code !== 'storage-full'
      ? error
      : directoryError(directory, error);
  }
}

async function openStore(options: DurableStoreOptions): Promise<DurableStore> {
  const { directory } = options;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const unlock = await lockDirectory(directory);
  let table: RecordTable | undefined;
  let disk: LogDisk | undefined;
  try {
    const limits = { ...durableStoreLimits, ...options.limits };
    table = await RecordTable.open(join(directory, 'table.mdb'), limits.tableBytesMax);
    const identity = nextIdentity(readIdentity(table), options);
    const durability = options.durability ?? { kind: 'sync' };
    disk = (options.openDisk ?? openLogDisk)(directory, { writesThrough: durability.kind === 'sync' });
    keepPrivate(directory);
    // A new file survives a power loss only if its directory was flushed.
    for (const path of [directory, dirname(directory)]) await flushDirectory(path);
    const files = await Promise.all(Array.from({ length: logFileCount }, (_, file) => disk!.read(file)));
    const { report, held } = recover(table, files, {
      place: readPlace(table),
      next: identity,
      acceptLoss: options.acceptLoss ?? false,
      makeRoom: () => removeBallast(directory),
    });
    // `held` lists logged operations that did not fit into the table. They are served from memory and move to
    // the table gradually. Until then the log has the only copy on disk, so flush it.
    if (held !== undefined) await Promise.all(files.map((_, file) => flushed(disk!, file)));
    else await keepBallast(directory);
    return new OpenStore({
      options,
      limits,
      durability,
      table,
      disk,
      identity,
      recovery: report,
      held,
      unlock,
    });
  } catch (error) {
    disk?.close(() => undefined);
    await table?.close();
    unlock();
    throw error;
  }
}

/** Matches the store's own files and the directory of ring files. */
const ownFile = /^(table\.mdb(-lock)?|log-\d+|spare|ring)$/;

/**
 * Restricts the directory and the store's files to their owner, however they were created. Other files are
 * left alone. A directory owned by another user, as is common for container volumes, is left unchanged.
 */
function keepPrivate(directory: string): void {
  try {
    chmodSync(directory, 0o700);
    for (const entry of readdirSync(directory, { withFileTypes: true }))
      if (ownFile.test(entry.name))
        chmodSync(join(directory, entry.name), entry.isDirectory() ? 0o700 : 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error;
  }
}

function nextIdentity(stored: StoreIdentity | undefined, options: DurableStoreOptions): StoreIdentity {
  const { directory, nodeId } = options;
  if (stored === undefined) return { nodeId, storeId: randomUUID(), incarnation: 1 };
  if (stored.nodeId !== nodeId)
    throw foreignStore(directory, `belongs to node ${stored.nodeId}, but this is node ${nodeId}`);
  return { ...stored, incarnation: stored.incarnation + 1 };
}

function flushed(disk: LogDisk, file: number): Promise<void> {
  return new Promise((resolve, reject) => disk.flush(file, (error) => (error ? reject(error) : resolve())));
}

async function flushDirectory(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * Prevents two processes from opening the same store. Resolves with an unlock function, or rejects with
 * `in-use`.
 *
 * The lock is a socket in Linux's abstract namespace, named after the directory's inode. It disappears with
 * the process, so it can never go stale. It has no effect on other systems, and does not see processes in
 * another network namespace, such as a second container on the same volume.
 */
async function lockDirectory(directory: string): Promise<() => void> {
  if (process.platform !== 'linux') return () => undefined;
  const { dev, ino } = statSync(directory, { bigint: true });
  const server = createServer();
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause: NodeJS.ErrnoException) => {
      const isTaken = cause.code === 'EADDRINUSE';
      const text = isTaken
        ? `The data directory ${directory} is in use by another process.`
        : `The data directory ${directory} cannot be locked: ${cause.message}.`;
      reject(new StorageError(isTaken ? 'in-use' : 'storage-failed', text, { definite: true, cause }));
    });
    server.listen(`\0rkv-store-${dev}-${ino}`, resolve);
  });
  server.unref();
  return () => void server.close();
}
