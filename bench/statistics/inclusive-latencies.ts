// Latency statistics over all requested operations, not only the successful ones. A timeout removes the slowest operation
// from the successes, so without this a store could improve its percentiles by not responding.
import type { LatencyStatistics } from '../../results/schema.js';
import { LatencyHistogram, latencyStatistics } from './latency-histogram.js';

interface OperationTimes {
  successes: LatencyHistogram;
  /** Operations that got no response, each at the time it waited or longer. */
  unanswered: LatencyHistogram;
  /** Operations that failed with an error other than a timeout. */
  errors: LatencyHistogram;
}

/**
 * Returns the worst value of each statistic among the successes alone, with the unanswered operations, and with the errors
 * too. So slow failures raise a statistic, and fast ones cannot lower it. Undefined if all operations succeeded, or if all
 * failed with an error.
 */
export function inclusiveLatencies({
  successes,
  unanswered,
  errors,
}: OperationTimes): LatencyStatistics | undefined {
  if (unanswered.count + errors.count === 0 || successes.count + unanswered.count === 0) return undefined;
  const merged = new LatencyHistogram();
  const candidates = [successes, unanswered, errors].flatMap((histogram) => {
    merged.merge(histogram);
    return latencyStatistics(merged) ?? [];
  });
  const worst = { ...candidates[0]! };
  for (const field of Object.keys(worst) as (keyof LatencyStatistics)[])
    worst[field] = Math.max(...candidates.map((candidate) => candidate[field]));
  return { ...worst, count: successes.count + unanswered.count };
}
