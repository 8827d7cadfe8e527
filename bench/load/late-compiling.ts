// Delays V8's optimizing compiler during a low-rate load. The compiler runs on background threads for milliseconds at
// a time, so a load thread that wakes up meanwhile may have to wait for a core. At low rates, optimized code saves less
// CPU time than compiling it costs.
import { scaleOptimizationThreshold } from '../../platform/v8-flags.js';
import { endRate, startRate } from '../workload/schedule/index.js';
import type { LoadPlan } from './load-plan.js';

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
