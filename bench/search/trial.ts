// What a search knows of one trial, and which trials count.
import type { CheckOutcome } from '../../results/checks.js';

/** One run of a search at one offered rate. */
export interface Trial {
  /** Operations per second that were offered. */
  readonly rate: number;
  /** Operations per second that succeeded. */
  readonly achieved: number;
  /** The store met every threshold and served the offered rate. */
  readonly passed: boolean;
  /** Omitted in searches of version 0.1. An inconclusive trial does not pass, so its rate does not hold. */
  readonly outcome?: CheckOutcome;
  /** Guarantees of `--verify` that were violated. A lower rate does not make up for that. */
  readonly broken?: readonly string[];
  /** Why the trial did not pass. */
  readonly reasons: readonly string[];
  /** Response times in milliseconds; null when nothing succeeded. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  /** The latencies that the service level limits, in milliseconds. */
  readonly levels: readonly { metric: string; valueMs: number | null; boundMs: number }[];
  /** The load generator was late, or at its limit: a failure is then not the store's. */
  readonly generatorBound: boolean;
  /** A load thread had no time left, so another trial would give the same. */
  readonly generatorBusy?: boolean;
  /** Due operations waited for a worker most of the time: with more workers the store may serve more. */
  readonly workersBusy: boolean;
  /** The folder of the run. */
  readonly folder: string;
}

/** Whether a trial counts: one that passed does, however late the generator was. */
export function isCounted({ passed, generatorBound }: Trial): boolean {
  return passed || !generatorBound;
}

/**
 * How far a trial was from the service level: the logarithm of latency / bound, of the metric that is nearest to its bound
 * or furthest above it. Undefined without a bound on latencies.
 */
export function distanceOf({ levels }: Trial): number | undefined {
  const distances = levels.flatMap(({ valueMs, boundMs }) =>
    valueMs === null || valueMs <= 0 ? [] : [Math.log(valueMs / boundMs)],
  );
  return distances.length === 0 ? undefined : Math.max(...distances);
}

/** Only so close to the bound does a latency count by its value; the curve is not a line over longer distances. */
export const nearMax = Math.log(2);

export function isNear(trial: Trial): boolean {
  const distance = distanceOf(trial);
  return distance !== undefined && Math.abs(distance) <= nearMax;
}
