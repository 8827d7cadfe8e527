// Compares each side with the baseline and derives the conclusion, without side effects. Every metric, error
// rate and flaw in the runs becomes one check, so the conclusion also reports whatever could not be compared.

import { ExitCode } from '../../../platform/exit-codes.js';
import { type Check, conclude } from '../../../results/checks.js';
import { counted } from '../../../results/format.js';
import { loadText, storeText } from '../../../results/text/run-subject.js';
import { isDead, unusableReason } from '../../judge/evidence.js';
import type { Interval, Metric } from '../../statistics/index.js';
import { unbounded } from '../../statistics/significance.js';
import { ownChecks } from '../series/own-checks.js';
import { lessWork, workOf } from '../series/same-work.js';
import { baselineCautions, percentileCautions, runCautions, settingCautions } from './cautions.js';
import { compareErrors, errorCounts, isErrorJump } from './compare-errors.js';
import { compareRatios, missingValue } from './compare-ratios.js';
import type {
  Comparison,
  ComparisonRules,
  MetricComparison,
  Side,
  SideComparison,
  SideSummary,
} from './comparison.js';
import { ownCostOf } from './own-cost.js';
import { commitDifferences, settingDifferences } from './setting-differences.js';
import { canDetect, runsNeeded } from './test-difference.js';
import { ungatedChecks } from './ungated-checks.js';

export interface CompareOptions extends ComparisonRules {
  readonly metrics: readonly Metric[];
  /** The gated metrics that the caller judges itself. It then also looks at what is outside the gate. */
  readonly judgedElsewhere?: readonly Metric[];
  /** Makes an inconclusive comparison exit with 5 instead of 0. */
  readonly strict?: boolean;
  /** Says that the measurement was stopped before all planned runs were made. */
  readonly interrupted?: boolean;
  /**
   * Used when each side has one run. Returns the confidence interval of log(side / baseline), estimated from
   * the variation within the two runs.
   */
  withinRuns?(sideIndex: number, metric: Metric): Interval;
}

type SideCheck = Pick<Check, 'name' | 'outcome' | 'reason' | 'exitCode'>;

/** Compares every side with the first, which is the baseline. */
export function compareSides(sides: readonly Side[], options: CompareOptions): Comparison {
  const [baseline, ...others] = sides;
  if (baseline === undefined) throw new RangeError('a comparison needs a baseline');
  const compared = others.map((side, index) => compareTwo(baseline, side, index + 1, options));
  const interruption: SideCheck = {
    name: 'comparison',
    outcome: 'inconclusive',
    reason: `interrupted after ${counted(baseline.runs.length, 'round')}`,
    exitCode: ExitCode.interrupted,
  };
  const checks = [
    ...(options.interrupted ? [interruption] : []),
    ...compared.flatMap(({ regressions }) => regressions),
    ...sides.map((side) => evidenceCheck(side, side === baseline)),
    ...compared.flatMap(({ checks }) => checks),
  ].map((check): Check => ({ kind: 'comparison', ...check, required: true }));
  const failed = failedLabels(compared.map(({ side }) => side));
  if (options.judgedElsewhere === undefined)
    checks.push(...ungatedChecks(sides, { ...options, gated: options.metrics, failed }));
  return {
    startedAt: baseline.runs[0]?.run.startedAt,
    design: options.design,
    inProcess: ownCostOf(sides.map(({ runs }) => runs)),
    confidence: options.confidence,
    tolerance: options.tolerance ?? null,
    baseline: summaryOf(baseline),
    sides: compared.map(({ side }) => side),
    noise: [],
    cautions: [
      ...others.flatMap((side) => settingCautions(baseline, side, options.design)),
      ...others.flatMap((side) => baselineCautions(baseline, side)),
      ...runCautions(sides),
      ...percentileCautions(sides, options.metrics),
    ],
    conclusion: conclude(others.length === 0 ? [] : checks, { allowInconclusive: !options.strict }),
  };
}

function summaryOf({ label, runs }: Side): SideSummary {
  const [run] = runs;
  return { label, runs: runs.length, ...(run && { store: storeText(run), load: loadText(run) }) };
}

export function failedLabels(sides: readonly SideComparison[]): string[] {
  return sides
    .filter(({ metrics }) =>
      metrics.some(({ outcome, isGated }) => outcome === 'failed' && isGated !== false),
    )
    .map(({ label }) => label);
}

/** Returns the metrics that are compared as ratios, which are all but the error rates. */
export function ratioMetrics(metrics: readonly Metric[]): Metric[] {
  return metrics.filter(({ statistic }) => statistic !== 'errors');
}

/**
 * Returns a message that says how many runs are needed. The message is also printed before the first run, so
 * that the user does not wait an hour for an inconclusive result.
 */
export function tooFewText(needed: number, design: ComparisonRules['design']): string {
  const runs = design === 'pairs' ? 'pairs (--pairs)' : 'runs of each side';
  return `too few runs to detect a difference of any size; use at least ${needed} ${runs}`;
}

function compareTwo(
  a: Side,
  b: Side,
  sideIndex: number,
  options: CompareOptions,
): { side: SideComparison; regressions: SideCheck[]; checks: SideCheck[] } {
  const { design, confidence } = options;
  const metrics = ratioMetrics(options.metrics);
  const plan = {
    design: design === 'pairs' ? design : 'groups',
    metricCount: metrics.length,
    confidence,
  } as const;
  const needed = canDetect(a.runs.length, b.runs.length, plan) ? null : runsNeeded(plan);
  const gated = [...options.metrics, ...(options.judgedElsewhere ?? [])];
  const flaw = sideFlaw(b) ?? sideFlaw(a);
  const tooFew = needed === null ? undefined : tooFewText(needed, design);
  const withinRuns = (metric: Metric): Interval => options.withinRuns?.(sideIndex, metric) ?? unbounded;
  const rows = [
    ...compareRatios(a, b, {
      ...options,
      metrics,
      flaw: shortfallOf(a, b, gated) ?? flaw,
      tooFew,
      withinRuns,
    }),
    ...errorRows(a, b, options, flaw),
  ];
  const requested = options.metrics.map(({ name }) => name);
  const checks = [...new Set([...requested, 'errors', ...rows.map(({ metric }) => metric)])].map(
    (name): SideCheck => {
      const metric = options.metrics.find((one) => one.name === name);
      const { outcome, reason, isExcused } = rows.find((row) => row.metric === name) ?? {
        outcome: 'inconclusive',
        isExcused: false,
        reason: (metric && missingValue(a, b, metric)) ?? 'no operation was measured',
      };
      // A measured regression that a flaw may explain must not slip through a gate without --strict.
      return {
        name: `${name} of ${b.label}`,
        outcome,
        reason,
        ...(isExcused && { exitCode: ExitCode.inconclusive }),
      };
    },
  );
  // An error rate that nobody asked for is listed only if there were errors.
  const listed = rows.filter((row) => requested.includes(row.metric) || row.a + row.b > 0);
  const position = ({ metric }: MetricComparison): number => [...requested, metric].indexOf(metric);
  const side = {
    ...summaryOf(b),
    loadDifferences: [...settingDifferences(a.runs, b.runs), ...commitDifferences(a.runs, b.runs)],
    runsNeeded: design === 'single' ? null : needed,
    metrics: listed.sort((one, other) => position(one) - position(other)),
  };
  return { side, regressions: outrightChecks(a, b, gated), checks };
}

/**
 * Compares the total error rate and the requested per-operation error rates. Any other operation is included
 * if its error rate rose sharply, because a rare operation can break completely without changing the total
 * much.
 */
function errorRows(a: Side, b: Side, options: CompareOptions, flaw: string | undefined): MetricComparison[] {
  const requested = options.metrics
    .filter(({ statistic }) => statistic === 'errors')
    .map(({ operation }) => operation);
  const operations = new Set(b.runs.flatMap((run) => Object.keys(run.operations)));
  return [null, ...operations].flatMap((operation) => {
    const counts = { a: errorCounts(a.runs, operation), b: errorCounts(b.runs, operation) };
    const isWanted = operation === null || requested.includes(operation);
    if (!isWanted && !(operations.size > 1 && isErrorJump(counts.a, counts.b, options.confidence))) return [];
    if (counts.a.attempted === 0 || counts.b.attempted === 0) return [];
    const row = compareErrors(
      { metric: operation === null ? 'errors' : `${operation}.errors`, ...counts },
      options,
    );
    return row.outcome === 'passed' && flaw !== undefined
      ? { ...row, outcome: 'inconclusive', reason: flaw }
      : row;
  });
}

/** Returns the checks that do not depend on speed: the runs' own, and whether both sides did the same work. */
export function outrightChecks(a: Side, b: Side, gated: readonly Metric[]): SideCheck[] {
  const failed = (reason: string): SideCheck[] => [{ name: b.label, outcome: 'failed', reason }];
  if (b.runs.length > 0 && b.runs.every(isDead))
    return failed(`every operation failed in ${counted(b.runs.length, 'run')}`);
  const shortfall = shortfallOf(a, b, gated);
  return [
    ...ownChecks(a.runs, b.runs).map((check) => ({ ...check, name: `${check.name} of ${b.label}` })),
    ...(shortfall === undefined ? [] : failed(shortfall)),
  ];
}

/** Says how `b` returned less than `a`. A gate on the hit ratio leaves the misses to its tolerance. */
export function shortfallOf(a: Side, b: Side, gated: readonly Metric[]): string | undefined {
  const allowsMisses = gated.some(({ statistic }) => statistic === 'hit_ratio');
  const less = lessWork(a.runs.map(workOf), b.runs.map(workOf), { allowsMisses });
  return less && `returned less than ${a.label}, so its speed does not count: ${less}`;
}

function evidenceCheck(side: Side, isBaseline: boolean): SideCheck {
  const name = `runs of ${side.label}`;
  const reason = sideFlaw(side);
  if (reason === undefined)
    return { name, outcome: 'passed', reason: counted(side.runs.length, 'usable run') };
  // More runs cannot fix an unreadable run or a baseline in which every operation failed. These cases always
  // set a nonzero exit code, because a CI check would otherwise keep passing forever.
  const isBroken =
    (side.unreadable ?? []).length > 0 || (isBaseline && side.runs.length > 0 && side.runs.every(isDead));
  return { name, outcome: 'inconclusive', reason, ...(isBroken && { exitCode: ExitCode.inconclusive }) };
}

function sideFlaw({ label, runs, unreadable = [] }: Side): string | undefined {
  if (unreadable.length > 0) return `cannot read ${unreadable[0]}; repeat that run or remove its folder`;
  if (runs.length === 0) return `${label} has no runs`;
  return unusableReason(runs);
}
