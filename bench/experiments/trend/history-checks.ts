// The checks of `bench history`. Change detection needs several runs after a change and skips invalid runs,
// so it cannot catch a regression in the first run that shows it. The newest run is therefore also checked
// separately.
import type { Check } from '../../../results/checks.js';
import { formatChange } from '../../../results/findings.js';
import { counted, percent } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import { comparisonBlocker, isDead, unusableReason } from '../../judge/evidence.js';
import { changePoints, isHigherBetter, type Metric, mean } from '../../statistics/index.js';
import { errorCounts, isErrorJump } from '../compare/compare-errors.js';
import { defaultMargin } from '../compare/comparison.js';

interface HistoryEvidence {
  /** Every run with this name, oldest first, including invalid runs. */
  readonly all: readonly Results[];
  /** The valid runs that measured the metric, and its value in each of them. */
  readonly valid: readonly Results[];
  readonly values: readonly number[];
  readonly changes: readonly { at: number; finding: 'better' | 'worse'; effect: number }[];
  readonly metric: Metric;
  readonly confidence: number;
  readonly runsNeeded: number;
  readonly unreadable: readonly string[];
}

type HistoryCheck = Pick<Check, 'name' | 'outcome' | 'reason'>;
type Judgement = Omit<HistoryCheck, 'name'>;

/**
 * The newest run is an outlier if it is this many standard deviations worse than the best quartile of the
 * runs since the last change.
 */
const outlierDeviations = 4;
/** A run that is worse by more than this fraction is an outlier, however noisy the history is. */
const outlierChangeMax = 0.5;

export function historyChecks(evidence: HistoryEvidence): HistoryCheck[] {
  return [
    { name: 'newest run', ...judgeNewestRun(evidence) },
    { name: `${evidence.metric.name} trend`, ...judgeTrend(evidence) },
    { name: 'error rate', ...judgeErrors(evidence) },
  ];
}

function judgeNewestRun({ all, valid, metric, unreadable }: HistoryEvidence): Judgement {
  const newest = all.at(-1);
  if (newest === undefined) return { outcome: 'inconclusive', reason: 'there are no runs' };
  const run = `run ${newest.run.id}`;
  if (isDead(newest)) return { outcome: 'failed', reason: `every operation failed in ${run}` };
  const [broken] = newest.verification?.broken ?? [];
  if (broken !== undefined) return { outcome: 'failed', reason: `${run} violated the guarantee ${broken}` };
  const flaw =
    unusableReason([newest]) ??
    (valid.at(-1) === newest ? undefined : `${run} has no value of ${metric.name}`) ??
    (unreadable[0] && `cannot read ${unreadable[0]}; remove that folder if it is not part of this history`);
  return flaw === undefined
    ? { outcome: 'passed', reason: `${run} is usable` }
    : { outcome: 'inconclusive', reason: flaw };
}

function judgeTrend(evidence: HistoryEvidence): Judgement {
  const { values, changes, metric, runsNeeded } = evidence;
  const latest = changes.at(-1);
  const level = values.slice(latest?.at ?? 0);
  const runs = `the last ${counted(level.length, 'run')}`;
  if (latest?.finding === 'worse') {
    const reason = `worse in ${runs}, ${formatChange(latest.effect)}`;
    const excuse = blockerAt(evidence, { from: changes.at(-2)?.at ?? 0, at: latest.at }, 'worse');
    return excuse === undefined
      ? { outcome: 'failed', reason }
      : { outcome: 'inconclusive', reason: `${reason}, but ${excuse}` };
  }
  // The latest change may be a small improvement that follows a large regression, so use the net effect of
  // all changes from the last regression on.
  const regression = changes.findLastIndex(({ finding }) => finding === 'worse');
  const net =
    regression < 0 ? 0 : changes.slice(regression).reduce((ratio, { effect }) => ratio * (1 + effect), 1) - 1;
  if ((isHigherBetter(metric) ? -net : net) > defaultMargin)
    return {
      outcome: 'inconclusive',
      reason: `improved, but still at ${formatChange(net)} since the last regression`,
    };
  if (values.length < runsNeeded)
    return {
      outcome: 'inconclusive',
      reason: `too few runs to detect a change; at least ${runsNeeded} are needed`,
    };
  const flaw = blockerAt(evidence, { from: latest?.at ?? 0, at: values.length - 1 }, 'no worse');
  if (flaw !== undefined) return { outcome: 'inconclusive', reason: flaw };
  // Skip the outlier test for error rates, because it uses ratios and an error rate can be zero.
  // `judgeErrors` checks the newest error rate instead.
  const outlier = metric.statistic === 'errors' ? undefined : outlierChange(level, metric);
  if (outlier === undefined) return { outcome: 'passed', reason: `no significant change in ${runs}` };
  const reason = `the newest run is at ${formatChange(outlier)} from the usual level; more runs will show whether that lasts`;
  return { outcome: 'inconclusive', reason };
}

/** Compares the runs from `at` on with those between `from` and `at`, and describes a flaw that blocks the claim. */
function blockerAt(
  { valid, values, metric }: HistoryEvidence,
  { from, at }: { from: number; at: number },
  is: 'worse' | 'no worse',
): string | undefined {
  const tolerance = is === 'worse' ? 0 : defaultMargin;
  const sizes = { baseline: mean(values.slice(from, at)), candidate: mean(values.slice(at)), tolerance };
  return comparisonBlocker(valid.slice(from, at), valid.slice(at), { metric, is, sizes });
}

/**
 * Returns the relative change of the last value if it is worse than noise can explain. The baseline is the
 * best quartile of the values, and noise is estimated from the differences between consecutive values. A
 * recent shift that is not yet significant therefore distorts neither estimate.
 */
function outlierChange(values: readonly number[], metric: Metric): number | undefined {
  const sign = isHigherBetter(metric) ? -1 : 1;
  const costs = values.map((value) => sign * Math.log(Math.max(value, Number.MIN_VALUE)));
  const quantile = (all: readonly number[], share: number): number =>
    all.toSorted((a, b) => a - b)[Math.floor((all.length - 1) * share)]!;
  // For normal noise, the median absolute difference of two values is 0.95 standard deviations.
  const steps = costs.slice(1).map((cost, index) => Math.abs(cost - costs[index]!));
  const noise = outlierDeviations * (quantile(steps, 0.5) / 0.95);
  const allowed = Math.min(Math.max(noise, Math.log1p(defaultMargin)), Math.log1p(outlierChangeMax));
  const excess = costs.at(-1)! - quantile(costs, 0.25);
  return excess > allowed ? Math.expm1(sign * excess) : undefined;
}

/** Checks for a rise in errors, regardless of which metric was chosen. */
function judgeErrors({ all, confidence }: HistoryEvidence): Judgement {
  const newest = all.slice(-1);
  const now = errorCounts(newest, null);
  if (now.attempted === 0) return { outcome: 'inconclusive', reason: 'the newest run has no operations' };
  if (now.failed === 0) return { outcome: 'passed', reason: 'no operation failed in the newest run' };
  if (all.length === 1)
    return { outcome: 'inconclusive', reason: `${percent(now.share)}, with no earlier run` };
  const { shares } = errorCounts(all, null);
  const starts = [0, ...changePoints(shares, 1 - confidence).map(({ at }) => at)];
  const [before, after] = [shares.slice(starts.at(-2) ?? 0, starts.at(-1)), shares.slice(starts.at(-1))];
  if (before.length > 0 && mean(after) > mean(before))
    return { outcome: 'failed', reason: `rose from ${percent(mean(before))} to ${percent(mean(after))}` };
  // Compare against the half of the earlier runs with the lowest error rates, so that a second bad run in a
  // row fails too.
  const shareOf = (run: Results): number => errorCounts([run], null).share;
  const earlier = all.slice(0, -1).sort((a, b) => shareOf(a) - shareOf(b));
  const usualRuns = earlier.slice(0, Math.ceil(earlier.length / 2));
  for (const operation of [null, ...Object.keys(newest[0]!.operations)]) {
    const [usual, latest] = [errorCounts(usualRuns, operation), errorCounts(newest, operation)];
    if (!isErrorJump(usual, latest, confidence)) continue;
    const change = `from ${percent(usual.share)} to ${percent(latest.share)}`;
    return {
      outcome: 'failed',
      reason: `rose ${change}${operation === null ? '' : ` for ${operation}`} in the newest run`,
    };
  }
  return {
    outcome: 'passed',
    reason: `${percent(now.share)} in the newest run, which is not a significant rise`,
  };
}
