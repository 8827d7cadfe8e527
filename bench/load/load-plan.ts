// The messages between the main thread and its load threads, beginning with the plan of the load. All of it is plain
// data, which can be sent to a thread or to another machine.
import type { Outcomes } from '../commands/outcomes.js';
import type { PlannedOperation } from '../config/plan-operations.js';
import type { GeneratorSpec, OperationOrder } from '../generators/index.js';
import type { LoadMode } from '../schedule/index.js';
import type { RecordedChunk } from '../trace/index.js';
import type { PlannedTrace } from '../trace/trace.js';
import type { ValueMistake, ValueScope } from '../verify/index.js';
import type { DriverReference } from './find-driver.js';

export interface LoadPlan {
  driver: DriverReference;
  /** Numbers of this thread's workers, from 1. */
  workerIds: number[];
  /** Workers of all threads together. */
  concurrentWorkers: number;
  threads: number;
  /** The number of this thread, from 0. */
  thread: number;
  mode: LoadMode;
  operations: PlannedOperation[];
  /** What replies count as, unless an operation has a rule of its own. */
  outcomes?: Outcomes | undefined;
  order: OperationOrder;
  keyGenerator: GeneratorSpec;
  /** Every key begins with it. */
  keyPrefix?: string | undefined;
  valueGenerator: GeneratorSpec;
  /** Minimum size of the pool that values are slices of; the default is 1 MiB. */
  valueGeneratorSourceSize?: number | undefined;
  /** Folder for the positions of sequential generators, so that the next run continues there. */
  sequentialIntStateDir?: string | undefined;
  randomAlgorithm: string;
  randomSeed: [number, number, number];
  /** Length of the measured phase; warm-up and cool-down are extra. */
  durationMs: number;
  warmUpMs: number;
  coolDownMs: number;
  /** Maximum number of operations of all threads together; Infinity for no limit. */
  operationsMax: number;
  retries: RetryPlan;
  reportIntervalMs: number;
  timeoutMs: number;
  connections: 'shared' | 'per-worker';
  connectionsPerServer?: number | undefined;
  endpoints: { host: string; port: number }[];
  /** rkv started the cluster for this run. */
  isBundled?: boolean | undefined;
  driverOptions: Record<string, unknown>;
  /** True: end at the first failure; a number: after so many. */
  shutdownOnError: boolean | number;
  /** Wait for replies without sleeping when few operations are in flight. */
  busyPoll: boolean;
  /** Send a sample for every successful operation. */
  raw: boolean;
  /** Send a recording of the operations and their times, for replays. */
  record: boolean;
  /** Send the history of reads and writes, for the check after the run; undefined without verification. */
  verify: { bodyShare: number; keysAreBytes: boolean; hasDeletes: boolean; scope?: ValueScope } | undefined;
  /** Count operations in short slices of time, to measure the effect of faults. */
  countsSlices?: boolean;
  /** Operations of all threads come from this trace in place of generators. */
  trace?: PlannedTrace | undefined;
  /** This is the audit after a verified run: read each of these keys once. */
  audit?: AuditPlan;
}

export interface AuditPlan {
  /** Keys as integers, or their bytes. */
  keys: readonly number[] | readonly Uint8Array[];
  /** Start of the audited run, in milliseconds since 1970. */
  runStartMs: number;
}

/** Failed operations are retried at once, up to `max` times, with the same key and value. */
interface RetryPlan {
  max: number;
  /** `definite`: only failures that certainly had no effect; `any`: all failures. */
  on: 'definite' | 'any';
}

/** The planned length of the run with all phases. */
export function plannedMs(plan: Pick<LoadPlan, 'durationMs' | 'warmUpMs' | 'coolDownMs'>): number {
  return plan.warmUpMs + plan.durationMs + plan.coolDownMs;
}

/** This thread's share of the maximum number of operations. */
export function threadOperationsMax({ operationsMax, threads, thread }: LoadPlan): number {
  if (!Number.isFinite(operationsMax)) return operationsMax;
  return Math.floor(operationsMax / threads) + (thread < operationsMax % threads ? 1 : 0);
}

export type ToLoadThread =
  | StartMessage
  /** Start no further operations, finish those in flight, and report. */
  | { kind: 'stop' }
  /** The same; if the run has not started, close the driver. */
  | { kind: 'leave' };

/** Start the load at this time. */
export interface StartMessage {
  kind: 'start';
  /** On the monotonic clock of the thread's machine, in microseconds. */
  atUs: number;
  /** The same in milliseconds since 1970, with a fraction, by the main thread's clock. */
  atEpochMs: number;
}

export type FromLoadThread =
  | { kind: 'ready' }
  /** The driver could not be opened; nothing has been measured. */
  | { kind: 'refused'; message: string }
  | WindowReport
  | { kind: 'samples'; samples: Float64Array }
  | OperationsReport
  | ({ kind: 'trace' } & RecordedChunk)
  | {
      kind: 'finished';
      end: LoopEnd;
      /** The reason of a driver that aborted the run. */
      reason?: string | undefined;
      /** How much later than planned the thread started. */
      startLateMs: number;
      /** How late its machine wakes a sleeping thread (p99), where that was needed. */
      wakeLateMs?: number | undefined;
      /** The number of its workers whose keys were used up. */
      keylessWorkers?: number;
    };

/** The measurements of one thread in one window. Windows of a thread neither overlap nor leave a gap. */
export interface WindowReport {
  kind: 'window';
  /** The number of the boundary that ends it: 1 after one report interval, and so on. */
  index: number;
  fromMs: number;
  toMs: number;
  isLast: boolean;
  /** Operations that were due in the measured phase. */
  measured: PhaseReport;
  /** Operations of warm-up and cool-down; null when the run has neither. */
  outside: PhaseReport | null;
  /** null in a closed loop. */
  schedule: ScheduleReport | null;
  /** Counts of `SliceCounts` in a run with faults; null in others. */
  slices: Float64Array | null;
  thread: ThreadReport;
}

export interface PhaseReport {
  operations: OperationWindow[];
  errors: { operation: number; code: string; definite: boolean; example: string; count: number }[];
  /** Schedule lags in microseconds: from when an operation could have started to its start. null in a closed loop. */
  lags: Float64Array | null;
}

/** Histograms are as `LatencyHistogram.encode` packs them. */
export interface OperationWindow {
  ok: number;
  missing: number;
  failed: number;
  units: number;
  /** Failed attempts that were retried. */
  retried: number;
  /** Operations that never started. */
  dropped: number;
  /** Response times of the successful operations. */
  latencies: Float64Array;
  /** Their service times; null when those equal the response times. */
  service: Float64Array | null;
  /** Response times of failed operations by `failureClasses`; null when there are none. */
  failures: (Float64Array | null)[];
}

/** The schedule in one window; `backlog` counts operations that were due and had not started at its end. */
export interface ScheduleReport {
  offered: number;
  /** The part of `offered` that was due in the measured phase. */
  offeredMeasured: number;
  dropped: number;
  backlog: number;
  /** Time during which a due operation waited for a worker. */
  limitedUs: number;
}

/** Delays of the load thread itself in the window. */
export interface ThreadReport {
  /** Share of the window in which the thread worked, 0 to 1; waiting without sleeping is no work. */
  busyShare: number;
  /** Delay of the event loop in milliseconds. */
  loopDelayP99Ms: number;
  loopDelayMaxMs: number;
  /** The delays above a millisecond, longest first; a long window only has the longest ones. */
  loopDelaysMs: number[];
  gcPauses: number;
  gcMs: number;
  gcMaxMs: number;
}

/** Numbers per sample in a `samples` message: operation, completion (ms since 1970), units, microseconds. */
export const sampleNumbers = 4;

/** Reads and writes since the last report. `unseenReads` succeeded, but the driver did not report their values. */
export interface OperationsReport {
  kind: 'operations';
  records: Float64Array;
  /** For keys that are bytes: the key of each record after its length in `keyLengthBytes`. */
  keys: Uint8Array | null;
  unseenReads: number;
}

export const keyLengthBytes = 4;

/** Numbers per record in an `operations` message: kind, worker, key, value, call and return in microseconds. */
export const operationNumbers = 6;

/** The kinds of wrong values; records have their index. */
export const valueMistakes: readonly ValueMistake[] = [
  'foreign',
  'torn',
  'of another key',
  'of another length',
  'with another body',
];

/** Ends of one thread that end the whole run. `agent-lost`: the connection to the thread's machine is lost. */
export const endsOfAll = ['agent-lost', 'aborted', 'crashed', 'shutdown-on-error'] as const;

export type LoopEnd = 'completed' | 'all-workers-stopped' | (typeof endsOfAll)[number];
