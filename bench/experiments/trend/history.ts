// Tracks one metric over all runs with the same name. Finds statistically significant changes, and lists what
// else differed between the runs at each change. This module does no I/O.
import { type Conclusion, conclude } from '../../../results/checks.js';
import { counted } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import { isInvalid } from '../../judge/evidence.js';
import { changePointValuesMin } from '../../statistics/change-points.js';
import {
  changePoints,
  comparableValue,
  type Interval,
  isHigherBetter,
  type Metric,
  metricValue,
  tooFewOperations,
} from '../../statistics/index.js';
import { normalQuantile, unbounded } from '../../statistics/significance.js';
import { settingDifferences } from '../compare/setting-differences.js';
import { historyChecks } from './history-checks.js';

interface HistoryRun {
  readonly id: string;
  readonly startedAt: string;
  readonly commit: string | null;
  readonly verdict: string;
  /** The value is in the metric's unit: ops/s, a share from 0 to 1, or milliseconds. */
  readonly value: number;
  /** The number of samples, if they are too few for the percentile. */
  readonly tooFewOperations?: number | undefined;
}

export interface HistoryChange {
  /** The index of the first run after the change. */
  readonly at: number;
  readonly finding: 'better' | 'worse';
  /**
   * The typical relative change, (after - before) / before. It compares the runs since the previous change
   * with the runs up to the next change.
   */
  readonly effect: number;
  readonly interval: Interval;
  readonly pValue: number;
  /** What else differs between the two adjacent runs, such as `commit (a1b2c3d and e4f5a6b)`. */
  readonly differences: readonly string[];
}

export interface History {
  readonly name: string;
  readonly metric: string;
  /** The probability that no change is reported if the metric did not really change. */
  readonly confidence: number;
  /** Sorted oldest first. */
  readonly runs: readonly HistoryRun[];
  readonly changes: readonly HistoryChange[];
  /** The number of runs that are INVALID or have no value of the metric. */
  readonly leftOut: number;
  /** The minimum number of runs needed to detect a change of any size. */
  readonly runsNeeded: number;
  readonly conclusion: Conclusion;
}

interface HistoryOptions {
  readonly name: string;
  readonly confidence: number;
  /** Makes the checks required. Otherwise they are reported, and the exit code is 0. */
  readonly strict?: boolean;
  /** One message for each run that may belong to this history but could not be read. */
  readonly unreadable?: readonly string[];
}

/** `all` holds the runs that have the same name, oldest first. */
export function historyOf(
  all: readonly Results[],
  metric: Metric,
  { name, confidence, strict = false, unreadable = [] }: HistoryOptions,
): History {
  const kept = all.flatMap((results) => {
    const value = metricValue(results, metric);
    return typeof value === 'number' && !isInvalid(results) ? [{ results, value }] : [];
  });
  const values = kept.map(({ value }) => comparableValue(value, metric));
  const found = changePoints(values, 1 - confidence);
  const changes = found.map(({ at, pValue }, index): HistoryChange => {
    const before = values.slice(found[index - 1]?.at ?? 0, at).map(logarithm);
    const after = values.slice(at, found[index + 1]?.at).map(logarithm);
    const { shift, interval } = typicalShift(before, after, confidence);
    return {
      at,
      finding: shift > 0 === isHigherBetter(metric) ? 'better' : 'worse',
      effect: Math.expm1(shift),
      interval: { low: Math.expm1(interval.low), high: Math.expm1(interval.high) },
      pValue,
      differences: runDifferences(kept[at - 1]!.results, kept[at]!.results),
    };
  });
  const runs = kept.map(({ results, value }) => ({
    id: results.run.id,
    startedAt: results.run.startedAt,
    commit: results.versions.commit ?? null,
    verdict: results.verdict.kind,
    value,
    tooFewOperations: tooFewOperations(results, metric),
  }));
  const runsNeeded = changePointValuesMin(1 - confidence);
  const checks = historyChecks({
    all,
    valid: kept.map(({ results }) => results),
    values,
    changes,
    metric,
    confidence,
    runsNeeded,
    unreadable,
  });
  const conclusion = conclude(checks.map((check) => ({ kind: 'history', ...check, required: strict })));
  const leftOut = all.length - kept.length;
  return { name, metric: metric.name, confidence, runs, changes, leftOut, runsNeeded, conclusion };
}

/**
 * Returns the Hodges-Lehmann estimate of the shift, which is the median of all pairwise differences, and its
 * confidence interval. A single bad run does not move the estimate. The interval is unbounded for very few
 * values.
 */
function typicalShift(
  before: readonly number[],
  after: readonly number[],
  confidence: number,
): { shift: number; interval: Interval } {
  const shifts = Float64Array.from(after.flatMap((b) => before.map((a) => b - a))).sort();
  const [n, m] = [before.length, after.length];
  const z = normalQuantile((1 + confidence) / 2);
  const outside = Math.floor(shifts.length / 2 - z * Math.sqrt((n * m * (n + m + 1)) / 12));
  const middle = (shifts[(shifts.length - 1) >> 1]! + shifts[shifts.length >> 1]!) / 2;
  const interval =
    outside < 1 ? unbounded : { low: shifts[outside - 1]!, high: shifts[shifts.length - outside]! };
  return { shift: middle, interval };
}

/** Clamps the value first, because an error rate can be zero, which has no logarithm. */
function logarithm(value: number): number {
  return Math.log(Math.max(value, 1e-9));
}

const commitLength = 10;

/** Lists the differences that may have caused a change. */
function runDifferences(a: Results, b: Results): string[] {
  const commit = ({ versions }: Results): string => (versions.commit ?? 'none').slice(0, commitLength);
  const facts: readonly (readonly [name: string, of: (results: Results) => string])[] = [
    ['commit', commit],
    ['store', ({ target }) => target.description],
    ['rkv', ({ versions }) => versions.rkv],
    ['Node.js', ({ versions }) => versions.node],
    ['machine', ({ machine }) => `${machine.cpu}, ${counted(machine.cpus, 'core')}`],
    ['system', ({ machine }) => machine.os],
  ];
  return [
    ...facts.flatMap(([name, of]) => (of(a) === of(b) ? [] : [`${name} (${of(a)} and ${of(b)})`])),
    ...settingDifferences([a], [b]),
  ];
}
