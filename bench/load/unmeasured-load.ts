// A load that nothing is measured of, before or after the run: to put its records, and to run single commands.
import { oneLine } from '../../results/format.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { finishInTime, openInTime, terminateInTime } from './end-in-time.js';
import type { AuditPlan, LoadPlan, OperationsReport } from './load-plan.js';
import { type LoadHost, LoadThreads } from './load-threads.js';

/** Longer than any such load, which ends with its keys or its operations. */
const durationMs = 7 * 24 * 3_600_000;
/** With more workers, all keys are gone through faster. */
const workersMin = 64;

export interface LoadContext {
  plan: BenchPlan;
  driver: LoadPlan['driver'];
  host: LoadHost;
  signal: AbortSignal;
  /** Takes what was read and written, if the load has `verify`. */
  onOperations?(report: OperationsReport): void;
  /** Keys to read in place of generated ones. */
  audit?: AuditPlan;
}

export interface LoadOutcome {
  ok: number;
  /** The part of `ok` that found nothing. */
  missing: number;
  /** The first failure, which ended the load: the name of its operation, and the reason. */
  failure?: { operation: string; reason: string };
  /** Why the driver ended the load. */
  abortReason?: string | undefined;
}

/** Workers that keep a store busy which is to go through many keys. */
export function busyWorkers({ concurrentWorkers }: BenchPlan): number {
  return Math.max(workersMin, concurrentWorkers);
}

/**
 * Runs `load` on the store of the plan, as fast as it goes, until an operation fails. Undefined when it was interrupted before
 * it began; rejects with the driver's error when the store cannot be used.
 */
export async function runUnmeasured(
  { plan, driver, host, signal, onOperations, audit }: LoadContext,
  load: Pick<BenchPlan, 'operations'> & Partial<BenchPlan>,
): Promise<LoadOutcome | undefined> {
  const loadPlan: BenchPlan = {
    ...plan,
    outcomes: undefined,
    order: 'random',
    mode: { kind: 'max', thinkTime: null },
    warmUpMs: 0,
    coolDownMs: 0,
    operationsMax: Number.POSITIVE_INFINITY,
    sequentialIntStateDir: undefined,
    trace: undefined,
    durationMs,
    shutdownOnError: true,
    raw: false,
    record: false,
    ...load,
  };
  const outcome: LoadOutcome = { ok: 0, missing: 0 };
  const threads = new LoadThreads({
    plan: loadPlan,
    driver,
    host,
    ...(audit && { audit }),
    events: {
      onWindow: (_thread, { measured: { operations, errors } }) => {
        for (const { ok, missing } of operations) {
          outcome.ok += ok;
          outcome.missing += missing;
        }
        const [first] = errors;
        if (first === undefined) return;
        const { name } = loadPlan.operations[first.operation]!;
        const { code, example } = first;
        const reason = oneLine(example.startsWith(code) ? example : `${code}: ${example}`);
        outcome.failure ??= { operation: name, reason };
      },
      onSamples: () => {},
      ...(onOperations === undefined ? {} : { onOperations }),
    },
  });
  const stop = (): void => threads.stop();
  try {
    if (!(await openInTime(threads, signal))) return undefined;
    signal.addEventListener('abort', stop, { once: true });
    threads.start();
    const ends = await finishInTime(threads, { plan: loadPlan, signal });
    outcome.abortReason = ends.find(({ end }) => end === 'aborted')?.reason;
    return outcome;
  } finally {
    signal.removeEventListener('abort', stop);
    await terminateInTime(threads);
  }
}
