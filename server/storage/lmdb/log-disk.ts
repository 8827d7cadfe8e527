/**
 * The two files of the write-ahead log on a real disk, and what the errors of disks mean. Tests replace the disk.
 *
 * A file grows by a mebibyte of zeroes at a time, before anything is written there, as in etcd. So a flush need not wait
 * for the file system's journal, and a write to reserved space never meets a full disk. It grows in the background, well
 * before the room is needed. A burst that needs more takes it with its own write, where the disk has plenty: so the event
 * loop waits for the disk only while that is nearly full.
 */
import {
  close,
  constants,
  fdatasync,
  fstatSync,
  openSync,
  statfsSync,
  write,
  writeSync,
  writev,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StorageError } from '../storage.js';

export type DiskDone = (error?: NodeJS.ErrnoException) => void;

export interface LogDisk {
  /** Makes sure of room up to this length of a file, or throws. Files are reused, so they rarely grow. */
  grow(file: number, bytes: number): void;
  /**
   * Writes to a file at an offset, where there is room. With `writesThrough`, the bytes are durable when it is done. If
   * others have filled the disk since `grow`, it fails, and may be tried again.
   */
  write(file: number, buffers: readonly Buffer[], offset: number, done: DiskDone): void;
  /** Makes everything written to a file durable. */
  flush(file: number, done: DiskDone): void;
  /** The whole content of a file. */
  read(file: number): Promise<Buffer>;
  close(done: DiskDone): void;
}

/** The log alternates between this many files. */
export const logFileCount = 2;

const growBytes = 2 ** 20;
const zeroes = Buffer.alloc(growBytes);
/**
 * A file with less room than this ahead of its writes grows in the background. Higher lets larger bursts have room that is
 * taken, and takes more of the disk for small stores.
 */
const aheadBytes = growBytes / 2;
/** With so much more free space than a burst needs, the disk will not be full before the burst is written. */
const plentyBytes = 64 * growBytes;

/** Writes zeroes to a file from an offset on. */
type WriteZeroes = (
  descriptor: number,
  bytes: number,
  offset: number,
  done: (error: NodeJS.ErrnoException | null, written: number) => void,
) => void;

interface LogDiskOptions extends Partial<GrowthOptions> {
  /** Every write is durable when it is done, in one system call. */
  writesThrough: boolean;
}

/** What tests replace. */
interface GrowthOptions {
  /** Lets files grow in the background. */
  readonly writeZeroes: WriteZeroes;
  /** The free bytes of the disk, without waiting for it. */
  readonly freeBytes: () => number;
}

/** Opens or creates the files. */
export function openLogDisk(
  directory: string,
  {
    writesThrough,
    writeZeroes = (descriptor, bytes, offset, done) => write(descriptor, zeroes, 0, bytes, offset, done),
    freeBytes = () => freeBytesOf(directory),
  }: LogDiskOptions,
): LogDisk {
  const flags = constants.O_RDWR | constants.O_CREAT | (writesThrough ? constants.O_DSYNC : 0);
  const files = Array.from(
    { length: logFileCount },
    (_, file) => new LogFile(join(directory, `log-${file}`), flags, { writeZeroes, freeBytes }),
  );
  return {
    grow: (file, bytes) => files[file]!.grow(bytes),
    write: (file, buffers, offset, done) => files[file]!.write(buffers, offset, done),
    flush: (file, done) => fdatasync(files[file]!.descriptor, (error) => done(error ?? undefined)),
    read: (file) => readFile(files[file]!.path),
    close(done) {
      let open = files.length;
      for (const file of files) {
        file.close(() => {
          open--;
          if (open === 0) done();
        });
      }
    },
  };
}

class LogFile {
  readonly path: string;
  readonly descriptor: number;
  /** Up to here the file has its room on the disk. */
  #size: number;
  /** Up to here writes were promised room, since the disk has plenty. */
  #promised = 0;
  /** The file grows in the background. */
  #isGrowing = false;
  /** The disk had no room for the last growth or write. The next one who needs room learns why. */
  #hasFailed = false;
  /** Where it grows. Writes behind this place wait, or the zeroes would overwrite them. */
  #growingFrom = 0;
  readonly #held: (() => void)[] = [];
  #isClosing = false;
  readonly #options: GrowthOptions;

  constructor(path: string, flags: number, options: GrowthOptions) {
    this.path = path;
    this.#options = options;
    this.descriptor = openSync(path, flags, 0o600);
    this.#size = fstatSync(this.descriptor).size;
  }

  grow(bytes: number): void {
    if (this.#size < bytes && (this.#hasFailed || this.#promised < bytes)) this.#promise(bytes);
    if (this.#size - bytes < aheadBytes && !this.#isGrowing && !this.#hasFailed)
      this.#growAhead(bytes + aheadBytes);
  }

  write(buffers: readonly Buffer[], offset: number, done: DiskDone): void {
    const end = buffers.reduce((sum, { length }) => sum + length, offset);
    if (this.#isGrowing && end > this.#growingFrom) {
      this.#held.push(() => this.write(buffers, offset, done));
      return;
    }
    const sizeBefore = this.#size;
    // The file may grow at once behind what is being written.
    this.#size = Math.max(sizeBefore, end);
    writeAll(this.descriptor, buffers, offset, (error) => {
      if (error !== undefined) {
        this.#size = Math.min(this.#size, sizeBefore);
        this.#hasFailed = true;
      }
      done(error);
    });
  }

  close(done: () => void): void {
    this.#isClosing = true;
    // The next file to be opened may get the same descriptor.
    if (!this.#isGrowing) close(this.descriptor, done);
    else this.#held.push(() => close(this.descriptor, done));
  }

  /** Promises room up to this length, and a growth more, if the disk has plenty; otherwise takes it now, or throws. */
  #promise(bytes: number): void {
    const promised = bytes + growBytes;
    if (!this.#hasFailed && this.#options.freeBytes() >= promised - this.#size + plentyBytes)
      this.#promised = promised;
    else this.#growNow(bytes);
  }

  #growNow(bytes: number): void {
    // Writes fewer if the disk has no room for all of them.
    while (this.#size < bytes)
      this.#size += writeSync(this.descriptor, zeroes, 0, zeroesAt(this.#size), this.#size);
    this.#hasFailed = false;
  }

  #growAhead(bytes: number): void {
    const from = this.#size;
    this.#growingFrom = from;
    this.#isGrowing = true;
    this.#options.writeZeroes(this.descriptor, zeroesAt(from), from, (error, written) => {
      this.#isGrowing = false;
      this.#hasFailed = error !== null;
      if (error === null) this.#size = Math.max(this.#size, from + written);
      for (const run of this.#held.splice(0)) run();
      if (this.#size < bytes && !this.#hasFailed && !this.#isClosing) this.#growAhead(bytes);
    });
  }
}

/** Up to the next whole mebibyte. */
function zeroesAt(size: number): number {
  return growBytes - (size % growBytes);
}

/** Writes all buffers. A signal may cut a write short; then this writes the rest. */
function writeAll(descriptor: number, buffers: readonly Buffer[], offset: number, done: DiskDone): void {
  writev(descriptor, buffers as Buffer[], offset, (error, written) => {
    if (error) {
      done(error);
      return;
    }
    const rest = [...buffers];
    let left = written;
    while (rest.length > 0 && left >= rest[0]!.length) left -= rest.shift()!.length;
    if (rest.length === 0) {
      done();
      return;
    }
    rest[0] = rest[0]!.subarray(left);
    writeAll(descriptor, rest, offset + written, done);
  });
}

/** Free bytes on the disk of a file or folder, as the system knows them without asking the disk. */
export function freeBytesOf(path: string): number {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize;
}

/** Whether the disk is full, which may pass. */
export function isDiskFull(error: Error): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/** The error for a write that was rejected for lack of space. */
export function diskFull(cause?: unknown): StorageError {
  return new StorageError('storage-full', 'The disk is full.', { definite: true, cause });
}

/** The end of a sentence about the directory, by the code of the operating system. */
const reasons: Readonly<Record<string, string>> = {
  EACCES: 'is not readable and writable for this user',
  EPERM: 'is not readable and writable for this user',
  EROFS: 'is on a file system that is mounted read-only',
  ENOTDIR: 'cannot be created: a part of its path is a file',
  EEXIST: 'cannot be created: a file has that name',
};

/** The error of a directory that the operating system refuses, or whose disk is full. */
export function directoryError(directory: string, cause: unknown): StorageError {
  const error = cause instanceof Error ? cause : new Error(String(cause));
  if (error instanceof StorageError || isDiskFull(error) || / no space left /i.test(` ${error.message} `)) {
    return new StorageError(
      'storage-full',
      `The data directory ${directory} cannot be opened: its disk is full. Free some space, or choose another directory.`,
      { definite: true, cause },
    );
  }
  const code = (error as NodeJS.ErrnoException).code ?? '';
  const what = reasons[code] ?? `cannot be used (${error.message})`;
  return new StorageError('unusable', `The data directory ${directory} ${what}.`, { definite: true, cause });
}

/** The error of a directory that belongs to another node or cluster. */
export function foreignStore(directory: string, text: string): StorageError {
  const advice = 'choose the directory of this node, or an empty one';
  return new StorageError('foreign-store', `The data directory ${directory} ${text}: ${advice}.`, {
    definite: true,
  });
}
