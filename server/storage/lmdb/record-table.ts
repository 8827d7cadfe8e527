/**
 * The table: one LMDB environment with the records of all partitions, in the order of their table keys. Every transaction
 * is flushed before it counts, so a power loss never damages the table; it is only behind the log.
 */
import { mkdtempSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { RootDatabase } from 'lmdb';
import { StorageError } from '../storage.js';
import { diskFull, freeBytesOf, isDiskFull } from './log-disk.js';
import { positionBytes } from './record-format.js';

export interface TableWrite {
  key: Buffer;
  /** The record, or undefined to remove it. Must not change before the transaction is done. */
  record: Buffer | undefined;
}

export interface TableEntry {
  key: Buffer;
  value: Buffer;
}

const mapFullCode = -30792;
const noSpaceCode = 28;
const ioErrorCode = 5;
/** With less free space than this, an I/O error means that the disk is full. */
const roomBytesMin = 2 ** 20;
/** With less free space than this, a transaction may fill the disk: a checkpoint's takes some hundred kilobytes. */
const roomBytesLow = 16 * roomBytesMin;
const damageCodes = new Set<unknown>([-30797, -30796, -30793, -30794]);

/** The part of LMDB's statistics that shows how the file is used. */
interface PageCounts {
  treeBranchPageCount: number;
  treeLeafPageCount: number;
  overflowPages: number;
}

interface TableStatistics extends PageCounts {
  pageSize: number;
  lastPageNumber: number;
  /** The tree in which LMDB lists its free pages. */
  free: PageCounts;
}

const metaPages = 2;

/** A measurement of the space that transactions can use. */
export interface TableSpace {
  /** Free space on the disk plus free pages in the file. LMDB reuses those pages, but never shrinks the file. */
  readonly availableBytes: number;
  /** Estimates the space that a transaction of `count` writes with a total size of `bytes` needs. */
  neededBytes(count: number, bytes: number): number;
}

export class RecordTable {
  readonly #database: RootDatabase<Buffer, Buffer>;
  readonly #path: string;
  /** Resolves when the last transaction has ended. */
  #ended: Promise<unknown> = Promise.resolve();

  /** The last transaction that ran out of space inside LMDB, although the estimate said that it would fit. */
  #misjudged: { readonly neededBytes: number; readonly availableBytes: number } | undefined;

  /** `mapBytesMax` is the address space to reserve, and the largest size of the file. */
  static async open(path: string, mapBytesMax: number): Promise<RecordTable> {
    // Imported here, since every command of the command line would load the engine otherwise.
    const { open } = await import('lmdb');
    const database = withLockInMemory(path, (path) =>
      open<Buffer, Buffer>({
        path,
        noSubdir: true,
        encoding: 'binary',
        keyEncoding: 'binary',
        mapSize: mapBytesMax,
        maxDbs: 1,
        // With overlapping flushes, commits would be faster, and done before they are durable.
        overlappingSync: false,
      }),
    );
    return new RecordTable(database, path);
  }

  private constructor(database: RootDatabase<Buffer, Buffer>, path: string) {
    this.#database = database;
    this.#path = path;
  }

  /** The record of a table key, or undefined. It is the first `lastBytes` of a buffer that the next call reuses. */
  get(key: Buffer): Buffer | undefined {
    try {
      return this.#database.getBinaryFast(key);
    } catch (cause) {
      throw readError(cause);
    }
  }

  /** The size of the record that the last get found. */
  get lastBytes(): number {
    return (this.#database as unknown as { lastSize: number }).lastSize;
  }

  /** A snapshot of the records of a partition, in the order of their table keys; those behind `after`, if given. */
  *partition(position: number, after?: Buffer): Generator<TableEntry> {
    const [first, end] = [position, position + 1].map((number) => {
      const key = Buffer.alloc(positionBytes);
      key.writeUInt16BE(number);
      return key;
    });
    // The next possible key in the order of bytes is the same one with a zero behind it.
    const start = after === undefined ? first! : Buffer.concat([after, Buffer.alloc(1)]);
    try {
      yield* this.#database.getRange({ start, end: end! }) as Iterable<TableEntry>;
    } catch (cause) {
      throw cause instanceof StorageError ? cause : readError(cause);
    }
  }

  /**
   * One transaction, durable and visible when it resolves. Rejects with a StorageError, having written nothing. Each waits
   * for the one before: while the disk hangs it occupies one of the few threads that Node.js has for files, logins and
   * names of hosts.
   */
  commit(writes: readonly TableWrite[]): Promise<void> {
    const done = this.#ended.then(() => this.#commit(writes));
    this.#ended = done.catch(() => undefined);
    return done;
  }

  async #commit(writes: readonly TableWrite[]): Promise<void> {
    // If the disk fills up, LMDB's own thread would print a stack trace; on this thread it throws.
    const bytes = writes.reduce((sum, write) => sum + bytesOf(write), 0);
    if (freeBytesOf(this.#path) < roomBytesLow + this.space().neededBytes(writes.length, bytes)) {
      this.commitSync((put) => writes.forEach(put));
      return;
    }
    // All puts and removes of one turn are one transaction.
    const committed = new Set<Promise<boolean>>();
    for (const { key, record } of writes)
      committed.add(record === undefined ? this.#database.remove(key) : this.#database.put(key, record));
    try {
      // All are awaited, since an unhandled rejection would end the process. Most are the same promise.
      await Promise.all(committed);
      this.#database.resetReadTxn();
    } catch (error) {
      throw this.#writeError(await innermost(error));
    }
  }

  /**
   * Like `commit`, but on the calling thread. A transaction that is not expected to fit is aborted before LMDB writes it,
   * because LMDB prints to standard error when it runs out of space.
   */
  commitSync(run: (put: (write: TableWrite) => void) => void): void {
    const { availableBytes, neededBytes } = this.space();
    const misjudged = this.#misjudged;
    const isUnchanged = misjudged !== undefined && availableBytes <= misjudged.availableBytes;
    const limitBytes = isUnchanged ? Math.min(availableBytes, misjudged.neededBytes - 1) : availableBytes;
    let count = 0;
    let bytes = 0;
    try {
      this.#database.transactionSync(() => {
        run((write) => {
          bytes += bytesOf(write);
          if (neededBytes(++count, bytes) > limitBytes) throw diskFull();
          if (write.record === undefined) this.#database.removeSync(write.key);
          else this.#database.putSync(write.key, write.record);
        });
      });
    } catch (cause) {
      if (cause instanceof StorageError) throw cause;
      const error = this.#writeError(cause);
      if (error.code === 'storage-full')
        this.#misjudged = {
          neededBytes: neededBytes(count, bytes),
          availableBytes: this.space().availableBytes,
        };
      throw error;
    }
  }

  #writeError(cause: unknown): StorageError {
    const { code } = cause as { code?: unknown };
    const text = cause instanceof Error ? cause.message : String(cause);
    const isFull =
      code === mapFullCode ||
      code === noSpaceCode ||
      (cause instanceof Error && isDiskFull(cause)) ||
      // LMDB reports an I/O error when a full disk has cut a write short.
      (code === ioErrorCode && freeBytesOf(this.#path) < roomBytesMin);
    // LMDB's C code has just printed this error without a line break. End that line, or it corrupts the next log entry.
    if (text.includes('Attempting to write page')) process.stderr.write('\n');
    if (isFull) return diskFull(cause);
    return new StorageError('storage-failed', `Cannot write the table: ${text}.`, { definite: false, cause });
  }

  /** The total size of the file system that holds the table. */
  get diskBytes(): number {
    const { blocks, bsize } = statfsSync(this.#path);
    return blocks * bsize;
  }

  space(): TableSpace {
    const statistics = this.#database.getStats() as TableStatistics;
    const { pageSize, lastPageNumber, treeBranchPageCount, treeLeafPageCount } = statistics;
    const freePages = lastPageNumber + 1 - metaPages - pagesOf(statistics) - pagesOf(statistics.free);
    const treeBytes = (treeBranchPageCount + treeLeafPageCount + 1) * pageSize;
    return {
      availableBytes: freeBytesOf(this.#path) + freePages * pageSize,
      // LMDB copies each page that it changes: about two pages per write, and at most the whole tree.
      neededBytes: (count, bytes) => Math.min(bytes + 2 * count * pageSize, 2 * bytes + treeBytes),
    };
  }

  async close(): Promise<void> {
    await this.#database.close();
  }
}

export function bytesOf({ key, record }: TableWrite): number {
  return key.length + (record?.length ?? 0);
}

function pagesOf({ treeBranchPageCount, treeLeafPageCount, overflowPages }: PageCounts): number {
  return treeBranchPageCount + treeLeafPageCount + overflowPages;
}

/** More than LMDB needs for its readers. */
const lockBytes = 2 ** 14;

/**
 * Opens LMDB with its lock file in memory, where the system has such a place. LMDB notes each read there, through a memory
 * map: beside the table, on a disk that hangs, the first such note after the system has saved the file would stop the
 * event loop. The lock file is named after the table, so LMDB gets the path of a link to it. Both links are deleted as soon
 * as LMDB has the files open.
 */
function withLockInMemory<A>(path: string, open: (path: string) => A): A {
  const folder = folderInMemory(`${basename(path)}-lock`);
  if (folder === undefined) return open(path);
  try {
    const link = join(folder, basename(path));
    symlinkSync(path, link);
    return open(link);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A new folder in memory with an empty lock file, whose room is taken; undefined if there is none. */
function folderInMemory(lockFile: string): string | undefined {
  if (process.platform !== 'linux') return undefined;
  let folder: string | undefined;
  try {
    folder = mkdtempSync('/dev/shm/rkv-');
    writeFileSync(join(folder, lockFile), Buffer.alloc(lockBytes), { mode: 0o600 });
    return folder;
  } catch {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
    return undefined;
  }
}

/** The cause of a failed commit: LMDB's binding rejects with an error that contains a promise of the real one. */
async function innermost(error: unknown): Promise<unknown> {
  const inner = (error as { commitError?: Promise<never> }).commitError;
  if (inner === undefined) return error;
  try {
    return await inner;
  } catch (cause) {
    return cause;
  }
}

function readError(cause: unknown): StorageError {
  const text = cause instanceof Error ? cause.message : String(cause);
  const isDamage = damageCodes.has((cause as { code?: unknown }).code);
  return new StorageError(isDamage ? 'corrupt' : 'storage-failed', `The table cannot be read: ${text}.`, {
    definite: true,
    cause,
  });
}

const ballastBytes = 2 ** 20;

/**
 * Deletes the ballast file, to free its space when the store starts on a full disk: before it may serve even reads, it
 * has to save its new incarnation and its clock.
 */
export function removeBallast(directory: string): void {
  rmSync(ballastPath(directory), { force: true });
}

/** Creates the ballast file in a data directory, unless free space is low: then clients need it more. */
export async function keepBallast(directory: string): Promise<void> {
  const path = ballastPath(directory);
  try {
    const exists = await stat(path).then(
      ({ size }) => size === ballastBytes,
      () => false,
    );
    if (exists || freeBytesOf(directory) < roomBytesLow) return;
    await writeFile(path, Buffer.alloc(ballastBytes), { mode: 0o600 });
  } catch {
    await rm(path, { force: true }).catch(() => undefined);
  }
}

function ballastPath(directory: string): string {
  return join(directory, 'spare');
}
