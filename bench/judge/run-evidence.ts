// Decides whether a stored run is reliable enough to judge a metric by. `compare` and `history` share these
// rules. A flawed run can still show a regression, but it can never make a check pass.
import { counted, oneLine, percent } from '../../results/format.js';
import type { LatencyStatistics, Results } from '../../results/schema.js';
import { isLowerBound } from '../../results/unanswered.js';
import { type Metric, metricValue, tooFewOperations, unitOf } from '../statistics/index.js';

/** Above this share of misses, an operation measures only how fast the store finds nothing. */
export const missShareMax = 0.99;
/** Above this error rate, a run without planned faults measures an outage. */
const errorShareMax = 0.1;
/**
 * Matches the verdict reasons that describe an outage. results.json records outages nowhere else, and the
 * error rate can miss them, because a stalled closed loop produces few errors.
 */
const outageReason = /no operation succeeded (?:after|for)|servers (?:were )?lost/i;

/** Returns true if the run attempted operations and all of them failed. */
export function isDead({ total }: Results): boolean {
  return total.ok === 0 && total.failed > 0;
}

/** Describes what makes the run unfit as evidence for any metric, or returns undefined. */
export function runFlaw(results: Results): string | undefined {
  const flaw = flawOf(results);
  return flaw && `run ${results.run.id} ${flaw}`;
}

function flawOf({ run, total, operations, verdict, config, faults }: Results): string | undefined {
  if (run.end !== 'completed' && run.end !== 'all-workers-stopped') return `ended early (${run.end})`;
  if (total.ok === 0) return 'has no successful operation';
  if (verdict.kind === 'INVALID') return `is INVALID: ${oneLine(verdict.reasons[0] ?? 'no reason given')}`;
  for (const [name, { ok, missing }] of Object.entries(operations))
    if (missing > missShareMax * ok)
      return `found no value in ${missing} of ${counted(ok, `${name} operation`)}`;
  if ((faults ?? config.faults ?? []).length > 0) return undefined;
  const errorShare = total.failed / (total.ok + total.failed);
  if (errorShare > errorShareMax) return `has an error rate of ${percent(errorShare)}`;
  return verdict.reasons.some((reason) => outageReason.test(reason)) ? 'had a store outage' : undefined;
}

/**
 * Returns a planned operation that succeeded in none of the runs. If there is one, the runs did not measure
 * the planned workload.
 */
export function idleOperation(runs: readonly Results[]): string | undefined {
  const names = new Set(runs.flatMap(({ operations }) => Object.keys(operations)));
  return [...names].find((name) => runs.every(({ operations }) => (operations[name]?.ok ?? 0) === 0));
}

/** Describes why the run has no reliable value of the metric, or returns undefined. */
export function sampleFlaw(results: Results, metric: Metric): string | undefined {
  const value = metricValue(results, metric);
  const run = `run ${results.run.id}`;
  if (typeof value === 'string') return `${run}: ${value}`;
  if (value === undefined) return `${run} has no samples of ${metric.name}`;
  const count = tooFewOperations(results, metric);
  return count === undefined
    ? undefined
    : `${run} has only ${counted(count, 'sample')}, too few for ${metric.name}`;
}

/**
 * A percentile is only a lower bound if enough operations went unanswered to reach its rank. The mean has no
 * rank, so it is treated like p999. This keeps one stray timeout in a long run from invalidating the mean.
 */
const meanProxy = 'p999';

/** Describes why the run's value of the metric is only a lower bound, or returns undefined. */
export function censoringFlaw(
  results: Results,
  { name, operation, time, statistic }: Metric,
): string | undefined {
  const statistics = operation === null ? results.total : results.operations[operation];
  if (
    statistics === undefined ||
    !isLowerBound(statistics, { time, statistic: statistic === 'mean' ? meanProxy : statistic })
  )
    return undefined;
  return `operations that timed out or never started reach into ${name} in run ${results.run.id}`;
}

/**
 * Returns true if the metric can be derived from the run's histograms, which hold only successful operations.
 */
export function matchesHistograms(results: Results, metric: Metric): boolean {
  const { operation, time, statistic } = metric;
  if (unitOf(statistic) !== 'ms') return true;
  const statistics = operation === null ? results.total : results.operations[operation];
  const successful = (time === 'service' ? statistics?.serviceTimeMs : statistics?.responseTimeMs)?.[
    statistic as keyof LatencyStatistics
  ];
  const ratio = Number(metricValue(results, metric)) / Number(successful);
  return Math.abs(ratio - 1) < 0.01 && censoringFlaw(results, metric) === undefined;
}

/** Returns the first flaw that `flawOf` finds in the runs. */
export function firstFlaw(
  runs: readonly Results[],
  flawOf: (results: Results) => string | undefined,
): string | undefined {
  return runs.map((results) => flawOf(results)).find((flaw) => flaw !== undefined);
}
