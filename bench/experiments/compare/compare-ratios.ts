// Compares throughput and latency. It works on logarithms, so an effect is a ratio and "twice as slow" weighs as much as
// "twice as fast". A difference is significant only if two methods agree: the permutation test, which limits false positives
// for any distribution, and the t interval.

import { formatChange, formatChangeInterval } from '../../../results/findings.js';
import { percent } from '../../../results/format.js';
import { statisticsOf } from '../../../results/metric-scope.js';
import { isLatency } from '../../../results/metrics.js';
import type { Results } from '../../../results/schema.js';
import { isLowerBound } from '../../../results/unanswered.js';
import { type ComparisonClaim, comparisonBlocker } from '../../judge/evidence.js';
import {
  comparableValue,
  holm,
  type Interval,
  isHigherBetter,
  type Metric,
  mean,
  metricValue,
} from '../../statistics/index.js';
import { successfulLatency } from '../../statistics/metric.js';
import { unbounded } from '../../statistics/significance.js';
import {
  type ComparisonRules,
  defaultMargin,
  type Finding,
  type MetricComparison,
  type Side,
} from './comparison.js';
import { type Margins, marginsOf, ownCostOf } from './own-cost.js';
import { testDifference } from './test-difference.js';

interface RatioOptions extends ComparisonRules {
  readonly metrics: readonly Metric[];
  /** If set, the reason why no metric in this comparison can pass or be reported as better. */
  readonly flaw: string | undefined;
  /** If set, a message saying that there are too few runs for any metric to pass. */
  readonly tooFew: string | undefined;
  /** Returns the confidence interval of log(b / a), estimated from the variation within two single runs. */
  withinRuns(metric: Metric): Interval;
}

/** Compares `b` with the baseline `a`. A metric is omitted if a side has no positive value of it. */
export function compareRatios(a: Side, b: Side, options: RatioOptions): MetricComparison[] {
  const { design, confidence } = options;
  const tested = options.metrics.flatMap((metric) => {
    const [left, right] = logarithms(a, b, metric, design === 'pairs');
    if (left.length === 0 || right.length === 0) return [];
    const test = testDifference(left, right, { isPaired: design === 'pairs', confidence });
    if (design === 'single') {
      const isDescribed = [...a.runs, ...b.runs].every((run) => matchesHistograms(run, metric));
      test.interval = isDescribed ? options.withinRuns(metric) : unbounded;
    }
    return [{ metric, before: Math.exp(mean(left)), after: Math.exp(mean(right)), ...test }];
  });
  const adjusted = holm(tested.map(({ pValue }) => pValue));
  return tested.map(({ metric, before, after, interval: logInterval }, index) => {
    const flaw = options.flaw ?? missingValue(a, b, metric);
    const blocker = (is: ComparisonClaim['is'], tolerance: number): string | undefined =>
      comparisonBlocker(a.runs, b.runs, {
        metric,
        is,
        sizes: { baseline: before, candidate: after, tolerance },
      });
    const pValue = design === 'single' ? null : adjusted[index]!;
    const interval = { low: Math.expm1(logInterval.low), high: Math.expm1(logInterval.high) };
    const found = findingOf(metric, interval, pValue === null ? undefined : pValue <= 1 - confidence);
    const finding = found === 'better' && (flaw ?? blocker('better', 0)) !== undefined ? 'unknown' : found;
    const bound = Math.max(Math.abs(interval.low), Math.abs(interval.high), resolution(metric, before));
    const compared = {
      metric: metric.name,
      a: before,
      b: after,
      effect: after / before - 1,
      interval,
      pValue,
      finding,
      bound: finding === 'no difference seen' && Number.isFinite(bound) ? bound : null,
    } as const;
    const flaws = {
      ofPass: options.tooFew ?? flaw ?? blocker('no worse', options.tolerance ?? defaultMargin),
      ofFailure: blocker('worse', options.tolerance ?? 0),
    };
    const margins = marginsOf(metric, options.tolerance, ownCostOf([a.runs, b.runs]));
    return { ...compared, ...judge(metric, compared, margins, flaws) };
  });
}

/** Describes a run that has no positive value of the metric, or returns undefined. */
export function missingValue(a: Side, b: Side, metric: Metric): string | undefined {
  const results = [...b.runs, ...a.runs].find((run) => Number.isNaN(logarithmOf(run, metric)));
  if (results === undefined) return undefined;
  const value = metricValue(results, metric);
  const run = `run ${results.run.id}`;
  if (typeof value === 'string') return `${run}: ${value}`;
  return value === undefined ? `${run} has no samples of ${metric.name}` : `${metric.name} is 0 in ${run}`;
}

/** Whether the metric can be derived from the run's histograms, which hold only successful operations. */
function matchesHistograms(results: Results, metric: Metric): boolean {
  const { operation, time, statistic } = metric;
  if (!isLatency(statistic)) return true;
  const own = statisticsOf(results, operation);
  if (own === undefined || isLowerBound(own, metric)) return false;
  const successful = successfulLatency(own, time, statistic);
  return Math.abs(Number(metricValue(results, metric)) / Number(successful) - 1) < 0.01;
}

/** Returns the logarithm of the metric in a run, or NaN if the run has no positive value. */
export function logarithmOf(run: Results, metric: Metric): number {
  const value = metricValue(run, metric);
  const positive = typeof value === 'number' ? comparableValue(value, metric) : 0;
  return positive > 0 ? Math.log(positive) : Number.NaN;
}

/**
 * Returns the logarithms of the metric for both sides. Runs without a value are skipped. In a paired design,
 * the whole pair is skipped.
 */
function logarithms(a: Side, b: Side, metric: Metric, isPaired: boolean): [number[], number[]] {
  const left = a.runs.map((run) => logarithmOf(run, metric));
  const right = b.runs.map((run) => logarithmOf(run, metric));
  const usable = (own: number[], other: number[]): number[] =>
    own.filter((value, pair) => Number.isFinite(value) && (!isPaired || Number.isFinite(other[pair])));
  return [usable(left, right), usable(right, left)];
}

function findingOf(metric: Metric, { low, high }: Interval, isSignificant: boolean | undefined): Finding {
  if (isSignificant === undefined) return 'unknown';
  if (!isSignificant || (low <= 0 && high >= 0)) return 'no difference seen';
  return low > 0 === isHigherBetter(metric) ? 'better' : 'worse';
}

/**
 * A metric fails if its whole confidence interval shows a regression beyond the tolerance. It passes if the
 * interval rules out such a regression.
 */
function judge(
  metric: Metric,
  { a, effect, interval, finding }: Pick<MetricComparison, 'a' | 'effect' | 'interval' | 'finding'>,
  { failsAbove, passesUpTo: margin }: Margins,
  flaws: { ofPass: string | undefined; ofFailure: string | undefined },
): Pick<MetricComparison, 'outcome' | 'reason' | 'isExcused'> {
  const [least, most] = isHigherBetter(metric)
    ? [-interval.high, -interval.low]
    : [interval.low, interval.high];
  const change = `${formatChange(effect)} (${formatChangeInterval(interval) ?? 'no interval'})`;
  if (finding === 'worse' && least > failsAbove) {
    const beyond = failsAbove === 0 ? '' : `, beyond the tolerance of ${percent(failsAbove)}`;
    const reason = `worse, ${change}${beyond}`;
    return flaws.ofFailure === undefined
      ? { outcome: 'failed', reason }
      : { outcome: 'inconclusive', reason: `${reason}, but ${flaws.ofFailure}`, isExcused: true };
  }
  if (flaws.ofPass !== undefined) return { outcome: 'inconclusive', reason: flaws.ofPass };
  // Runs that all fall into one histogram bucket have an interval of width zero, which overstates the precision.
  const step = resolution(metric, a);
  if (most <= margin && (step === 0 || effect + step <= margin))
    return { outcome: 'passed', reason: `${change} rules out a regression above ${percent(margin)}` };
  const reason = `${change} does not rule out a regression above ${percent(margin)}; add runs or make them longer`;
  return { outcome: 'inconclusive', reason };
}

/** Percentiles are recorded in steps of 1 µs or 0.1%, whichever is larger, so smaller differences are invisible. */
function resolution({ statistic }: Metric, valueMs: number): number {
  return statistic.startsWith('p') ? Math.max(0.001, 0.001 / valueMs) : 0;
}
