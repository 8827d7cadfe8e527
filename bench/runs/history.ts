// One metric over all runs of a name, the changes in it that are more than chance, and what else changed at the same time.
import type { Results } from '../../results/schema.js';
import { loadDifferences } from '../compare/load-differences.js';
import {
  changePoints,
  type Interval,
  isHigherBetter,
  type Metric,
  metricValue,
  studentQuantile,
  tooFewOperations,
} from '../statistics/index.js';

export interface HistoryRun {
  readonly id: string;
  readonly startedAt: string;
  readonly commit: string | null;
  readonly verdict: string;
  /** In the metric's unit: ops/s, a share, or milliseconds. */
  readonly value: number;
  /** The operations behind a percentile, where they are too few for it. */
  readonly tooFewOperations?: number | undefined;
}

export interface HistoryChange {
  /** Number of the first run after it, from 0. */
  readonly at: number;
  readonly finding: 'better' | 'worse';
  /** (after - before) / before, as runs up to the neighbouring changes typically differ. */
  readonly effect: number;
  readonly interval: Interval;
  readonly pValue: number;
  /** What differs between the runs on both sides, for example `commit (a1b2c3d and e4f5a6b)`. */
  readonly differences: readonly string[];
}

export interface History {
  readonly name: string;
  readonly metric: string;
  /** At most one minus this share of such histories has a change marked where there is none. */
  readonly confidence: number;
  /** The oldest first. */
  readonly runs: readonly HistoryRun[];
  readonly changes: readonly HistoryChange[];
  /** Runs without a value, and those whose verdict is INVALID. */
  readonly leftOut: number;
}

/** With fewer runs no change can be found, however large. */
export const historyRunsMin = 8;

/** `all` are the runs of one name, the oldest first. */
export function historyOf(
  all: readonly Results[],
  metric: Metric,
  { name, confidence }: { name: string; confidence: number },
): History {
  const kept = all.flatMap((results) => {
    const value = metricValue(results, metric);
    return typeof value === 'number' && results.verdict.kind !== 'INVALID' ? [{ results, value }] : [];
  });
  const values = kept.map(({ value }) => value);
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
  return { name, metric: metric.name, confidence, runs, changes, leftOut: all.length - kept.length };
}

/**
 * The median of all differences between a value after and one before, which a single bad run does not move, with its interval
 * (Hodges and Lehmann, Estimates of Location Based on Rank Tests, 1963). Unbounded for very few values.
 */
function typicalShift(
  before: readonly number[],
  after: readonly number[],
  confidence: number,
): { shift: number; interval: Interval } {
  const shifts = Float64Array.from(after.flatMap((b) => before.map((a) => b - a))).sort();
  const [n, m] = [before.length, after.length];
  const z = studentQuantile(1 - (1 - confidence) / 2, 1e5);
  const outside = Math.floor(shifts.length / 2 - z * Math.sqrt((n * m * (n + m + 1)) / 12));
  const middle = (shifts[(shifts.length - 1) >> 1]! + shifts[shifts.length >> 1]!) / 2;
  const interval =
    outside < 1
      ? { low: Number.NEGATIVE_INFINITY, high: Number.POSITIVE_INFINITY }
      : { low: shifts[outside - 1]!, high: shifts[shifts.length - outside]! };
  return { shift: middle, interval };
}

/** A share of errors may be zero, which has no logarithm. */
function logarithm(value: number): number {
  return Math.log(Math.max(value, 1e-9));
}

const commitLength = 10;

/** What may have caused a change. */
function runDifferences(a: Results, b: Results): string[] {
  const commit = ({ versions }: Results): string => (versions.commit ?? 'none').slice(0, commitLength);
  const facts: readonly (readonly [name: string, of: (results: Results) => string])[] = [
    ['commit', commit],
    ['driver', ({ config }) => config.driver],
    ['store', ({ target }) => target.description],
    ['rkv', ({ versions }) => versions.rkv],
    ['Node.js', ({ versions }) => versions.node],
    ['machine', ({ machine }) => `${machine.cpu}, ${machine.cpus} processors`],
    ['system', ({ machine }) => machine.os],
  ];
  return [
    ...facts.flatMap(([name, of]) => (of(a) === of(b) ? [] : [`${name} (${of(a)} and ${of(b)})`])),
    ...loadDifferences([a], [b]),
  ];
}
