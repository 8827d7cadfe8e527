// Records the history of reads and writes for verification, and sends it in batches. Each put writes a value
// that identifies it, so a read can tell which write it saw. Times are on the machine's monotonic clock, so
// that they can be compared across threads.
import { crc32 } from 'node:zlib';
import type { TicketedOperation } from '../config/driver.js';
import { spreadInteger } from '../statistics/random/index.js';
import {
  earlierValueId,
  foreignValueId,
  hashKey,
  headerBytes,
  kindCas,
  kindDelete,
  kindMismatch,
  kindPut,
  kindRead,
  namedDeleteId,
  parseCounter,
  revisionId,
  runNumber,
  sawNothing,
  ValueCodec,
  type ValueDefect,
  valueId,
} from '../verify/index.js';
import type { LoadClock } from './load-loop.js';
import {
  keyLengthBytes,
  type LoadPlan,
  type OperationsReport,
  operationNumbers,
  valueDefects,
} from './load-plan.js';
import type { Workload } from './workload.js';

/** Marks a record of a corrupt value. Its value field is an index into `valueDefects`. */
export const kindBadValue = 3;
/** Mark an increment, and a read of a counter. The value field of such a read is the count, or NaN if it is no integer. */
export const kindIncrement = 6;
export const kindCount = 7;
/** Marks a write that the store refused. It is not part of the history, but its key is read after the run. */
export const kindRefused = 8;
/** The worker number for the final reads after a verified run (the audit). No real worker has this number. */
export const auditorNumber = 0xffff;

const recordsPerMessage = 4096;
/** The values of all workers share one buffer up to this size. */
const sharedBytesMax = 64 * 1024 * 1024;

/** The outcome of an attempt. */
export type AttemptEnd = 'ok' | 'missing' | 'mismatch' | 'no effect' | 'unknown';

interface OperationRecorderOptions {
  plan: LoadPlan;
  workload: Workload;
  clock: LoadClock;
  post(report: Pick<OperationsReport, 'records' | 'keys' | 'unseenReads'>): void;
}

export class OperationRecorder {
  readonly #options: OperationRecorderOptions;
  readonly #codec: ValueCodec;
  readonly #kinds: Uint8Array;
  readonly #numbers: Uint16Array;
  readonly #sequences: Float64Array;
  /** For each worker: the key of its current operation, the value written and the value read. */
  readonly #key: Float64Array;
  readonly #written: Float64Array;
  readonly #seen: Float64Array;
  /** For each worker: the ID of the delete that the driver reported, or `sawNothing`. */
  readonly #deletion: Float64Array;
  /** For each worker: the value of its last read, which a `cas` expects. It is NaN if that value was corrupt. */
  readonly #expected: Float64Array;
  readonly #readsCounters: boolean;
  /** For each worker: the count that it read, or NaN. */
  readonly #counts: Float64Array;
  readonly #mistake: Int8Array;
  readonly #buffers: (Buffer | undefined)[];
  readonly #shared: { buffer: Buffer; slotBytes: number } | undefined;
  readonly #bodyShare: number;
  #bodiesDue = 0;
  #records = new Float64Array(recordsPerMessage * operationNumbers);
  #end = 0;
  #unseenReads = 0;
  readonly #keysAreBytes: boolean;
  /** For each worker: the previously written key that the driver picked in place of the generated key. */
  readonly #pickedKeys: (Buffer | undefined)[] = [];
  #keyBytes = Buffer.alloc(0);
  #keyBytesEnd = 0;

  constructor(options: OperationRecorderOptions) {
    const { plan, workload } = options;
    const workers = plan.workerIds.length;
    this.#options = options;
    this.#codec = new ValueCodec(workload.bodyPool(), crc32);
    this.#kinds = Uint8Array.from(workload.operations, kindOf);
    this.#readsCounters = plan.audit?.areCounters === true;
    this.#expected = new Float64Array(workers);
    this.#counts = new Float64Array(workers);
    const isAudit = plan.audit !== undefined;
    this.#numbers = Uint16Array.from(plan.workerIds, (id) =>
      isAudit ? auditorNumber : (plan.firstWorker ?? 0) + id - 1,
    );
    this.#sequences = new Float64Array(workers).fill(plan.verify?.scope?.firstSequence ?? 0);
    this.#key = new Float64Array(workers);
    this.#written = new Float64Array(workers);
    this.#seen = new Float64Array(workers).fill(Number.NaN);
    this.#deletion = new Float64Array(workers).fill(sawNothing);
    this.#mistake = new Int8Array(workers).fill(-1);
    this.#buffers = [];
    const slotBytes = Math.max(headerBytes, workload.valueBytesMax);
    if (slotBytes * workers <= sharedBytesMax)
      this.#shared = { buffer: Buffer.alloc(slotBytes * workers), slotBytes };
    this.#bodyShare = plan.verify?.bodyShare ?? 1;
    this.#keysAreBytes = plan.verify?.keysAreBytes === true;
  }

  /**
   * Call this before each operation or step. It replaces a put's value with a unique one of the same length.
   */
  prepare(worker: number, operation: number, key: number): void {
    this.#key[worker] = this.#keysAreBytes ? this.#numberOfBytes(worker) : key;
    this.#seen[worker] = Number.NaN;
    this.#deletion[worker] = sawNothing;
    this.#mistake[worker] = -1;
    if (this.#kinds[operation] !== kindPut && this.#kinds[operation] !== kindCas) return;
    const { values } = this.#options.workload;
    const length = Math.max(headerBytes, values.end[worker]! - values.start[worker]!);
    const sequence = ++this.#sequences[worker]!;
    const writer = this.#numbers[worker]!;
    this.#written[worker] = valueId(writer, sequence);
    const target = this.#bufferOf(worker, length);
    const at = this.#shared === undefined ? 0 : worker * this.#shared.slotBytes;
    this.#codec.encode(target, at, {
      run: this.#run,
      writer,
      sequence,
      keyHash: keyHashOf(this.#key[worker]!),
      length,
    });
    values.buffers[worker] = target;
    values.start[worker] = at;
    values.end[worker] = at + length;
  }

  /** Records that the driver is using a key that the worker wrote earlier, in place of the generated key. */
  picked(worker: number, key: number): void {
    if (!this.#keysAreBytes) {
      this.#key[worker] = key;
      return;
    }
    const bytes = Buffer.from(String(key));
    this.#pickedKeys[worker] = bytes;
    this.#key[worker] = hashKey(bytes, 0, bytes.length);
  }

  /** Records the value that the driver read for `worker`. */
  saw(worker: number, source: Buffer, start: number, end: number): void {
    if (this.#readsCounters) {
      this.#counts[worker] = parseCounter(source, start, end);
      this.#seen[worker] = 0;
      return;
    }
    const codec = this.#codec;
    const mistake = codec.decode(source, start, end, keyHashOf(this.#key[worker]!));
    if (mistake === 'foreign') {
      // The value has no rkv header, so it probably predates the run. The checker decides whether that is
      // allowed. The value's checksum serves as its ID.
      this.#seen[worker] = foreignValueId(crc32(source.subarray(start, end)));
      return;
    }
    const isEarlier = mistake !== 'torn' && codec.run !== this.#run;
    if (mistake !== undefined) this.#note(worker, mistake);
    else if (isEarlier) this.#seen[worker] = earlierValueId(codec.writer, codec.sequence);
    else if (this.#isBodyDue() && !codec.isBodyIntact(source, start, end))
      this.#note(worker, 'with another body');
    else this.#seen[worker] = valueId(codec.writer, codec.sequence);
  }

  /**
   * Records the ID of a delete. This is either the delete that `worker` performed, or the delete that removed
   * the key that `worker` tried to read.
   */
  sawNamedDeletion(worker: number, source: Buffer, start: number, end: number): void {
    this.#deletion[worker] = namedDeleteId(hashKey(source, start, end));
  }

  /** Records the store's revision at the time of a delete, or of a read that found nothing. */
  sawRevision(worker: number, revision: number): void {
    this.#deletion[worker] = revisionId(revision);
  }

  /** Records a completed attempt. Times are in microseconds since the start of the run. */
  ended(
    worker: number,
    operation: number,
    times: { callUs: number; returnUs: number },
    end: AttemptEnd,
  ): void {
    const kind = this.#kinds[operation]!;
    if (end === 'no effect' && kind !== kindRead && kind !== kindIncrement)
      this.#add(kindRefused, worker, sawNothing, times.callUs, times.returnUs);
    if (end === 'no effect' || !Number.isFinite(times.callUs)) return;
    if (kind !== kindRead) {
      this.#wrote(worker, kind, times, end);
      return;
    }
    if (end === 'unknown') return;
    const mistake = this.#mistake[worker]!;
    const seen = end === 'missing' ? this.#deletion[worker]! : this.#seen[worker]!;
    this.#expected[worker] = end === 'missing' ? sawNothing : seen;
    if (mistake >= 0) this.#add(kindBadValue, worker, mistake, times.callUs, times.returnUs);
    else if (Number.isNaN(seen)) this.#unseenReads++;
    else if (!this.#readsCounters) this.#add(kindRead, worker, seen, times.callUs, times.returnUs);
    else
      this.#add(
        kindCount,
        worker,
        end === 'missing' ? 0 : this.#counts[worker]!,
        times.callUs,
        times.returnUs,
      );
  }

  #wrote(worker: number, kind: number, times: { callUs: number; returnUs: number }, end: AttemptEnd): void {
    const value = kind === kindDelete ? this.#deletion[worker]! : this.#written[worker]!;
    // A `cas` from a corrupt value has no expected value that the history could name, so it counts as a put.
    const recorded = kind === kindCas && Number.isNaN(this.#expected[worker]) ? kindPut : kind;
    if (kind === kindCas && end === 'mismatch') {
      if (recorded === kindCas) this.#add(kindMismatch, worker, value, times.callUs, times.returnUs);
      return;
    }
    const isUnknown =
      end === 'unknown' || end === 'mismatch' || (end === 'missing' && kind === kindIncrement);
    this.#add(recorded, worker, value, times.callUs, isUnknown ? Number.POSITIVE_INFINITY : times.returnUs);
  }

  flush(): void {
    if (this.#end === 0 && this.#unseenReads === 0) return;
    const keys = this.#keysAreBytes ? Uint8Array.from(this.#keyBytes.subarray(0, this.#keyBytesEnd)) : null;
    this.#options.post({ records: this.#records.slice(0, this.#end), keys, unseenReads: this.#unseenReads });
    this.#keyBytesEnd = 0;
    this.#end = 0;
    this.#unseenReads = 0;
  }

  #numberOfBytes(worker: number): number {
    const { workload } = this.#options;
    this.#pickedKeys[worker] = undefined;
    workload.encodeKey(worker);
    const { buffers, start, end } = workload.keys;
    return hashKey(buffers[worker]!, start[worker]!, end[worker]!);
  }

  #noteKeyBytes(worker: number): void {
    const { buffers, start, end } = this.#options.workload.keys;
    const key = this.#pickedKeys[worker] ?? buffers[worker]!.subarray(start[worker]!, end[worker]!);
    const needed = this.#keyBytesEnd + keyLengthBytes + key.length;
    if (this.#keyBytes.length < needed) {
      const larger = Buffer.alloc(Math.max(64 * 1024, 2 * needed));
      this.#keyBytes.copy(larger, 0, 0, this.#keyBytesEnd);
      this.#keyBytes = larger;
    }
    this.#keyBytes.writeUInt32BE(key.length, this.#keyBytesEnd);
    this.#keyBytes.set(key, this.#keyBytesEnd + keyLengthBytes);
    this.#keyBytesEnd = needed;
  }

  /** The preload, the run and its final reads share one run number. */
  get #run(): number {
    const { plan, clock } = this.#options;
    return plan.verify?.scope?.run ?? runNumber(plan.audit?.runStartMs ?? clock.startEpochMs);
  }

  #note(worker: number, mistake: ValueDefect): void {
    this.#mistake[worker] = valueDefects.indexOf(mistake);
  }

  #isBodyDue(): boolean {
    this.#bodiesDue += this.#bodyShare;
    if (this.#bodiesDue < 1) return false;
    this.#bodiesDue -= 1;
    return true;
  }

  #bufferOf(worker: number, length: number): Buffer {
    if (this.#shared !== undefined) return this.#shared.buffer;
    let buffer = this.#buffers[worker];
    if (buffer === undefined || buffer.length < length) {
      buffer = Buffer.alloc(length);
      this.#buffers[worker] = buffer;
    }
    return buffer;
  }

  #add(kind: number, worker: number, value: number, callUs: number, returnUs: number): void {
    const { monotonicStartUs } = this.#options.clock;
    const records = this.#records;
    let at = this.#end;
    records[at++] = kind;
    records[at++] = this.#numbers[worker]!;
    records[at++] = this.#key[worker]!;
    records[at++] = value;
    records[at++] = monotonicStartUs + callUs;
    records[at++] = monotonicStartUs + returnUs;
    records[at++] = this.#expected[worker]!;
    this.#end = at;
    if (this.#keysAreBytes) this.#noteKeyBytes(worker);
    if (at === records.length) this.flush();
  }
}

function kindOf({ kind, atomic }: TicketedOperation): number {
  if (atomic === 'incr') return kindIncrement;
  if (kind === 'put') return atomic === undefined ? kindPut : kindCas;
  return kind === 'delete' ? kindDelete : kindRead;
}

function keyHashOf(key: number): number {
  return spreadInteger(key) >>> 0;
}
