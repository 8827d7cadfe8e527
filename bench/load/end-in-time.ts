// Ends load threads that do not end by themselves. A thread that a store keeps busy, or that a driver blocks, has no turn for
// its timers or for messages; without a deadline from outside it would outlive its run, and Ctrl-C as well.
import type { BenchPlan } from '../config/bench-plan.js';
import { plannedMs } from './load-plan.js';
import type { LoadThreads, ThreadEnd } from './load-threads.js';

/** After the end of the run and the timeout of its last operations. A busy machine may need some of it. */
const graceMs = 5000;
/** After Ctrl-C, for the operations in flight. */
const interruptedMsMax = 10_000;

type TimedPlan = Pick<BenchPlan, 'warmUpMs' | 'durationMs' | 'coolDownMs' | 'timeoutMs' | 'retries'>;

interface Deadlines {
  plan: TimedPlan;
  signal: AbortSignal;
}

/** False when it was interrupted before all drivers were open; the threads are gone then. */
export async function openInTime(threads: LoadThreads, signal: AbortSignal): Promise<boolean> {
  const aborted = untilAborted(signal);
  try {
    const isOpen = await Promise.race([threads.ready().then(() => true), aborted.promise.then(() => false)]);
    if (!isOpen) await terminateInTime(threads);
    return isOpen && !signal.aborted;
  } finally {
    aborted.forget();
  }
}

/**
 * The ends of all threads, as `LoadThreads.finished` gives them. Threads that have not ended when their time and their
 * timeout are over, or ten seconds after an interruption, are terminated and count as crashed.
 */
export async function finishInTime(threads: LoadThreads, { plan, signal }: Deadlines): Promise<ThreadEnd[]> {
  const lastMs = plan.timeoutMs * (1 + plan.retries.max) + graceMs;
  const overdue = new AbortController();
  const late = untilAborted(overdue.signal);
  const expireIn = (ms: number): NodeJS.Timeout | undefined =>
    ms > timerMsMax ? undefined : setTimeout(() => overdue.abort(), ms);
  const timers = [expireIn(plannedMs(plan) + lastMs)];
  const interrupted = untilAborted(signal);
  void interrupted.promise.then(() => timers.push(expireIn(Math.min(lastMs, interruptedMsMax))));
  try {
    const ends = await Promise.race([threads.finished(), late.promise]);
    if (ends !== undefined) return ends;
    await terminateInTime(threads);
    const reason = 'a load thread did not end, and was stopped';
    return Array.from({ length: threads.count }, () => ({
      ...({ kind: 'finished', end: 'crashed', reason, startLateMs: 0 } as const),
    }));
  } finally {
    interrupted.forget();
    for (const timer of timers) clearTimeout(timer);
  }
}

/** Timers of Node.js are no longer than 24 days. */
const timerMsMax = 2 ** 31 - 1;
const terminateMsMax = 2000;

/** Threads of their own end at once. The load of a driver object shares this thread, and cannot be forced to end. */
export async function terminateInTime(threads: LoadThreads): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const patience = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, terminateMsMax);
  });
  await Promise.race([threads.terminate(), patience]).finally(() => clearTimeout(timer));
}

function untilAborted(signal: AbortSignal): { promise: Promise<undefined>; forget(): void } {
  let forget = (): void => {};
  const promise = new Promise<undefined>((resolve) => {
    const onAbort = (): void => resolve(undefined);
    forget = () => signal.removeEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    else signal.addEventListener('abort', onAbort, { once: true });
  });
  return { promise, forget };
}
