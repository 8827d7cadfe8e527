/**
 * The write-ahead log, with group commit. Every change is written here first. Changes that arrive while a group is being
 * written form the next group, so any number of writers share one flush. The log never reorders, and acknowledges a
 * group only after all groups before it.
 *
 * The log alternates between two files. It switches to the other one when the table has everything in there, and grows
 * the current one until then.
 *
 * On a full disk the log refuses an operation before it accepts it, since it makes sure of the space first. So it never
 * loses what it has accepted; if others have taken the space all the same, it waits until there is some. Any other error
 * is final, since an operating system may report a failed flush only once.
 */
import assert from 'node:assert/strict';
import type { ByteRange } from '../../byte-range.js';
import { type HashSeed, hashKey, KeyTable } from '../key-table.js';
import { StorageError } from '../storage.js';
import { type DiskDone, diskFull, isDiskFull, type LogDisk, logFileCount } from './log-disk.js';
import { forEachOperation, groupHeaderBytes, sealGroup } from './log-format.js';
import type { Durability } from './store-options.js';

interface WriteAheadLogOptions {
  disk: LogDisk;
  durability: Durability;
  incarnation: number;
  /** For the hashes of keys that are not written yet. */
  hashSeed: HashSeed;
  /** The log switches files at this length. Higher means fewer, larger checkpoints, and a longer replay. */
  segmentBytes: () => number;
  /** Called after each write. */
  onWritten: () => void;
  /** Called once, when the log has failed and accepts no more operations. */
  onFailed: (error: StorageError) => void;
}

type SyncDone = (error?: StorageError) => void;

/** A place between two groups of the log. */
export interface LogPlace {
  generation: number;
  offset: number;
  sequence: number;
}

const chunkBytes = 256 * 1024;

/**
 * While the disk is idle, a group is closed when a turn of the event loop has added nothing, and at the latest after the
 * duration of the last write, or this time. So a few clients, which get their replies together and write again together,
 * share one write. Of many clients, some go ahead, and the disk writes for them while the event loop serves the others.
 */
const gatherMsMax = 2;
/** A group that others have left no room for is written again after this time. */
const roomRetryMs = 500;
/** If the last operation is younger than this, the event loop is busy, and the next write begins without waiting. */
const atWorkMs = 0.15;

export class WriteAheadLog {
  readonly #options: WriteAheadLogOptions;
  #open: LogGroup;
  #inFlight: LogGroup | undefined;
  /** After a failure: groups that the disk may have or not, the newest first. */
  #lost: LogGroup[] = [];
  #isScheduled = false;
  /** The store is being closed: nobody waits for room any more. */
  #isEnding = false;
  /** The time of the last append, and the duration of the last write. */
  #appendedMs = 0;
  #writeMs = gatherMsMax;
  #generation = 0;
  #offset = 0;
  /** The last group that was written, and the last one known to be flushed. */
  #writtenSequence = 0;
  #flushedSequence = 0;
  /** The first generation that the table does not have completely. */
  #neededGeneration = 0;
  #chunk: Buffer = Buffer.allocUnsafeSlow(chunkBytes);
  #chunkEnd = 0;
  /** A chunk that is free to be reused. */
  #spareChunk: Buffer | undefined;
  #flushTimer: NodeJS.Timeout | undefined;
  #isFlushingBatch = false;
  /** The window of another batch has ended while one was being flushed. */
  #isBatchDue = false;
  /** By file with unflushed groups: the last of them. */
  readonly #unflushed = new Map<number, number>();
  #failure: StorageError | undefined;
  #whenIdle: (() => void)[] = [];

  constructor(options: WriteAheadLogOptions) {
    this.#options = options;
    this.#open = new LogGroup(options.hashSeed);
  }

  /** Why the log accepts no more operations; undefined while it does. */
  get failure(): StorageError | undefined {
    return this.#failure;
  }

  /** Behind the last group that was written. */
  get place(): LogPlace {
    return { generation: this.#generation, offset: this.#offset, sequence: this.#writtenSequence };
  }

  /**
   * Returns a buffer with room for an operation from `at` on. `append` adds the operation to the log; without it, the
   * next `reserve` returns the same room. Throws a StorageError if the disk has no room.
   */
  reserve(bytes: number): { chunk: Buffer; at: number } {
    assert(this.#failure === undefined);
    const group = this.#open;
    const header = group.bytes === 0 ? groupHeaderBytes : 0;
    if (group.bytes === 0) this.#place(group);
    this.#grow(group.generation % logFileCount, group.offset + group.bytes + header + bytes);
    if (this.#chunk.length - this.#chunkEnd < header + bytes) {
      const spare = header + bytes <= chunkBytes ? this.#spareChunk : undefined;
      this.#spareChunk = undefined;
      this.#chunk = spare ?? Buffer.allocUnsafeSlow(Math.max(chunkBytes, header + bytes));
      this.#chunkEnd = 0;
    }
    return { chunk: this.#chunk, at: this.#chunkEnd + header };
  }

  /** Adds the operation that was written into the reserved room, `bytes` with its header, to the open group. */
  append(bytes: number): void {
    const group = this.#open;
    this.#appendedMs = performance.now();
    const start = this.#chunkEnd;
    this.#chunkEnd += (group.bytes === 0 ? groupHeaderBytes : 0) + bytes;
    group.bytes += this.#chunkEnd - start;
    const last = group.ranges.at(-1);
    if (last !== undefined && last.bytes === this.#chunk) last.end = this.#chunkEnd;
    else group.ranges.push({ bytes: this.#chunk, start, end: this.#chunkEnd });
    this.#schedule();
  }

  /** Whether an operation on the key with this table key is not written yet. */
  isUnwritten(tableKey: Buffer): boolean {
    if (this.#open.has(tableKey) || this.#inFlight?.has(tableKey) === true) return true;
    return this.#lost.some((group) => group.has(tableKey));
  }

  /** Whether everything appended is written. */
  get isWritten(): boolean {
    return this.#open.bytes === 0 && this.#inFlight === undefined && this.#lost.length === 0;
  }

  /** Calls `done` when everything appended is as durable as the level promises, or with the failure of the log. */
  sync(done: SyncDone): void {
    if (this.#failure !== undefined) done(this.#failure);
    else if (this.#open.bytes > 0) this.#open.waiting.push(done);
    else if (this.#inFlight !== undefined) this.#inFlight.waiting.push(done);
    else done();
  }

  /** The table now has everything before the place, so the log need not keep it. */
  release(place: LogPlace): void {
    this.#neededGeneration = place.generation;
  }

  /** Flushes what the durability level leaves to the operating system. */
  flush(done: SyncDone): void {
    if (this.#failure !== undefined || this.#options.durability.kind === 'sync') {
      done(this.#failure);
      return;
    }
    clearTimeout(this.#flushTimer);
    this.#flushTimer = undefined;
    const sequence = this.#writtenSequence;
    const files = [...this.#unflushed];
    const flushNext: DiskDone = (error) => {
      if (error !== undefined) this.fail(error);
      const next = files.pop();
      if (next !== undefined && this.#failure === undefined) {
        const [file, last] = next;
        this.#options.disk.flush(file, (error) => {
          // Not before: a concurrent flush must not rely on this one, which may fail.
          if (error === undefined && this.#unflushed.get(file) === last) this.#unflushed.delete(file);
          flushNext(error);
        });
        return;
      }
      if (this.#failure === undefined) this.#flushedSequence = Math.max(this.#flushedSequence, sequence);
      done(this.#failure);
    };
    flushNext();
  }

  /** From now on a write that finds the disk full is an error, so that the store can be closed. */
  end(): void {
    this.#isEnding = true;
  }

  /** Writes the open group, and calls `done` when no write is in progress. */
  drain(done: () => void): void {
    this.#startWrite();
    if (this.#inFlight === undefined) done();
    else this.#whenIdle.push(() => this.drain(done));
  }

  close(done: () => void): void {
    clearTimeout(this.#flushTimer);
    this.#failure ??= new StorageError('storage-failed', 'The store is closed.', { definite: true });
    this.#options.disk.close(() => done());
  }

  /** Places the group behind the last one, or at the beginning of the other file. */
  #place(group: LogGroup): void {
    const before = this.#inFlight;
    group.generation = before?.generation ?? this.#generation;
    group.offset = before === undefined ? this.#offset : before.offset + before.bytes;
    if (group.offset < this.#options.segmentBytes() || this.#neededGeneration < group.generation) return;
    group.generation++;
    group.offset = 0;
  }

  #grow(file: number, bytes: number): void {
    try {
      this.#options.disk.grow(file, bytes);
    } catch (cause) {
      if (isDiskFull(cause as Error)) throw diskFull(cause);
      this.fail(cause as Error);
      throw new StorageError('storage-failed', this.#failure!.message, { definite: true, cause });
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#inFlight !== undefined) return;
    this.#isScheduled = true;
    this.#gather(0, performance.now() + Math.min(gatherMsMax, this.#writeMs));
  }

  #gather(seenBytes: number, untilMs: number): void {
    setImmediate(() => {
      const { bytes } = this.#open;
      if (bytes > seenBytes && performance.now() < untilMs) {
        this.#gather(bytes, untilMs);
        return;
      }
      this.#isScheduled = false;
      this.#startWrite();
    });
  }

  #startWrite(): void {
    if (this.#inFlight !== undefined || this.#open.bytes === 0 || this.#failure !== undefined) return;
    const group = this.#open;
    this.#open = new LogGroup(this.#options.hashSeed);
    this.#inFlight = group;
    sealGroup(group.ranges, {
      incarnation: this.#options.incarnation,
      generation: group.generation,
      sequence: this.#writtenSequence + 1,
      flushedSequence: this.#flushedSequence,
    });
    this.#write(group);
  }

  #write(group: LogGroup): void {
    const buffers = group.ranges.map(({ bytes, start, end }) => bytes.subarray(start, end));
    const beganMs = performance.now();
    this.#options.disk.write(group.generation % logFileCount, buffers, group.offset, (error) => {
      this.#writeMs = performance.now() - beganMs;
      if (error === undefined) this.#written(group);
      else if (isDiskFull(error) && !this.#isEnding && this.#failure === undefined)
        setTimeout(() => this.#write(group), roomRetryMs);
      else {
        this.fail(error);
        this.#goOn();
      }
    });
  }

  #written(group: LogGroup): void {
    if (this.#failure !== undefined) {
      this.#goOn();
      return;
    }
    this.#generation = group.generation;
    this.#offset = group.offset + group.bytes;
    this.#writtenSequence++;
    this.#inFlight = undefined;
    const { durability } = this.#options;
    if (durability.kind === 'sync') this.#flushedSequence = this.#writtenSequence;
    // Not before: a flush that began earlier may have missed this group.
    else this.#unflushed.set(this.#generation % logFileCount, this.#writtenSequence);
    if (durability.kind === 'batch' && this.#flushTimer === undefined)
      this.#flushTimer = setTimeout(() => {
        this.#flushTimer = undefined;
        this.#flushBatch();
      }, durability.windowMs).unref();
    const isAtWork = performance.now() - this.#appendedMs < atWorkMs;
    this.#options.onWritten();
    this.#keepChunkOf(group);
    // Before the callbacks, which take about as long as a write.
    if (isAtWork) this.#startWrite();
    for (const done of group.waiting) done();
    this.#goOn();
  }

  /** One flush at a time: on a disk that hangs, each occupies one of the few threads that Node.js has for files. */
  #flushBatch(): void {
    this.#isBatchDue = this.#isFlushingBatch;
    if (this.#isFlushingBatch) return;
    this.#isFlushingBatch = true;
    this.flush(() => {
      this.#isFlushingBatch = false;
      if (this.#isBatchDue) this.#flushBatch();
    });
  }

  /** Keeps a chunk of a written group for reuse, unless it has operations of the open group. */
  #keepChunkOf({ ranges }: LogGroup): void {
    for (const { bytes } of ranges) {
      const isInUse = bytes === this.#chunk || this.#open.ranges.some((range) => range.bytes === bytes);
      if (!isInUse && bytes.length === chunkBytes) this.#spareChunk = bytes;
    }
  }

  /** Ends the log for good, and passes the error to all waiting callbacks. */
  fail(cause: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = new StorageError(
      'storage-failed',
      `The disk failed (${cause.message}). The store accepts no writes until it is opened again.`,
      { definite: false, cause },
    );
    clearTimeout(this.#flushTimer);
    // The newest first, since `unwritten` searches them in this order.
    this.#lost = [this.#open, ...(this.#inFlight === undefined ? [] : [this.#inFlight])];
    this.#open = new LogGroup(this.#options.hashSeed);
    this.#options.onFailed(this.#failure);
    for (const { waiting } of this.#lost.toReversed())
      for (const done of waiting.splice(0)) done(this.#failure);
  }

  #goOn(): void {
    if (this.#failure !== undefined) this.#inFlight = undefined;
    if (this.#inFlight === undefined && this.#open.bytes > 0) this.#schedule();
    if (this.#inFlight !== undefined) return;
    for (const idle of this.#whenIdle.splice(0)) idle();
  }
}

/** The operations of one write, as bytes. */
class LogGroup {
  readonly ranges: ByteRange[] = [];
  readonly waiting: SyncDone[] = [];
  bytes = 0;
  /** Its place in the log, from the first operation on. */
  generation = 0;
  offset = 0;
  readonly #seed: HashSeed;
  /** The table keys of its operations, each once, as far as they have been read; and their indices, from one. */
  readonly #keys: ByteRange[] = [];
  readonly #table = new KeyTable();
  #rangesRead = 0;
  #readTo = 0;

  /** The seed is a secret: clients choose the keys. */
  constructor(seed: HashSeed) {
    this.#seed = seed;
  }

  /** Whether it has an operation on the key with this table key. */
  has(tableKey: Buffer): boolean {
    if (this.bytes === 0) return false;
    this.#readKeys();
    return this.#find(tableKey, 0, tableKey.length);
  }

  /** Goes on where it ended last: only reads need the keys, and most groups see none. */
  #readKeys(): void {
    for (let at = this.#rangesRead; at < this.ranges.length; at++) {
      const { bytes, start, end } = this.ranges[at]!;
      if (at > this.#rangesRead || this.#readTo === 0)
        this.#readTo = start + (at === 0 ? groupHeaderBytes : 0);
      forEachOperation(bytes, this.#readTo - groupHeaderBytes, end, (_, keyAt, recordAt) => {
        if (this.#find(bytes, keyAt, recordAt)) return;
        this.#keys.push({ bytes, start: keyAt, end: recordAt });
        this.#table.insert(this.#keys.length);
      });
      this.#readTo = end;
      this.#rangesRead = at;
    }
  }

  /** Moves the table's cursor to the key, or to where it would be inserted. */
  #find(bytes: Buffer, start: number, end: number): boolean {
    let found = this.#table.find(hashKey(bytes, start, end, this.#seed.low, this.#seed.high));
    while (found !== 0) {
      const key = this.#keys[found - 1]!;
      if (bytes.compare(key.bytes, key.start, key.end, start, end) === 0) return true;
      found = this.#table.findNext();
    }
    return false;
  }
}
