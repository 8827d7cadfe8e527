// Keeps V8's optimizing compiler out of an open loop's way. It runs on background threads for up to 40 ms at a time,
// and meanwhile a load thread or a local store may have to wait for a core. At low rates it is delayed, because
// optimized code saves less CPU time than compiling it costs. Without a spare core, it stops once the loop is compiled.
import { allowOptimization, scaleOptimizationThreshold } from '../../platform/v8-flags.js';
import { endRate, startRate } from '../workload/schedule/index.js';
import type { LoadPlan, WindowReport } from './load-plan.js';

/** Up to this many operations per second, the load threads are mostly asleep. */
const slowRateMax = 2000;

/**
 * Multiplies V8's threshold for optimizing a function. Code that runs continuously is still optimized within
 * a second.
 */
const thresholdFactor = 20;

/** Returns true if the target rate never exceeds `slowRateMax`. */
export function isSlowLoad({ mode }: Pick<LoadPlan, 'mode'>): boolean {
  if (mode.kind !== 'rate') return false;
  const { lead, spans } = mode.schedule.profile;
  return [...lead, ...spans].every((span) => {
    const peak =
      span.kind === 'sine' ? span.meanRate + span.amplitude : Math.max(startRate(span), endRate(span));
    return peak <= slowRateMax;
  });
}

let holders = 0;

/**
 * Delays optimization until the returned function is called. If calls overlap, V8's default is restored once
 * all the returned functions have been called.
 */
export function compileLate(): () => void {
  if (holders++ === 0) scaleOptimizationThreshold(thresholdFactor);
  return () => {
    if (--holders === 0) scaleOptimizationThreshold(1);
  };
}

/** After this many operations, V8 has optimized the code that runs for each of them. */
const compiledAfterOperations = 8000;
/** A thread that is busier than this needs the compiler more than the store needs the core. */
const busyShareMax = 0.5;

/** One load thread's say in whether the compiler runs. It stops only while no thread of the process needs it. */
export class CompilerVote {
  static readonly #votes = new Set<CompilerVote>();
  static #isAllowed = true;
  readonly #mayStop: boolean;
  #operations = 0;
  #isNeeded = true;

  constructor({ mayStop }: { mayStop: boolean }) {
    this.#mayStop = mayStop;
    CompilerVote.#votes.add(this);
    CompilerVote.#apply();
  }

  onWindow({ schedule, thread }: Pick<WindowReport, 'schedule' | 'thread'>): void {
    this.#operations += schedule?.offered ?? 0;
    this.#isNeeded =
      !this.#mayStop || this.#operations < compiledAfterOperations || thread.busyShare > busyShareMax;
    CompilerVote.#apply();
  }

  end(): void {
    CompilerVote.#votes.delete(this);
    CompilerVote.#apply();
  }

  static #apply(): void {
    const votes = [...CompilerVote.#votes];
    const isAllowed = votes.length === 0 || votes.some((vote) => vote.#isNeeded);
    if (isAllowed !== CompilerVote.#isAllowed) allowOptimization(isAllowed);
    CompilerVote.#isAllowed = isAllowed;
  }
}
