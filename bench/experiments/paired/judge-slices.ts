// Derives a comparison from pairs measured in slices, without side effects. Errors and unusable runs are judged
// by the code for whole runs, and flaws by the same rule, so only the intervals differ.
import { ExitCode } from '../../../platform/exit-codes.js';
import { type Check, conclude } from '../../../results/checks.js';
import { formatChange, formatChangeInterval } from '../../../results/findings.js';
import { counted, percent } from '../../../results/format.js';
import { type ComparisonClaim, comparisonBlocker, unusableReason } from '../../judge/evidence.js';
import { isHigherBetter, type Metric } from '../../statistics/index.js';
import { pairsMin, pairsToDecide } from '../../statistics/paired/decide-effect.js';
import { missingValue } from '../compare/compare-ratios.js';
import { compareSides, failedLabels, ratioMetrics, shortfallOf } from '../compare/compare-sides.js';
import {
  type Comparison,
  defaultMargin,
  type Finding,
  type MetricComparison,
  type Side,
} from '../compare/comparison.js';
import type { Gate } from '../compare/comparison-gate.js';
import { ungatedChecks } from '../compare/ungated-checks.js';
import { estimateEffect, type PairedEffect } from './estimate-effect.js';
import type { Pair } from './measure-pair.js';
import { spinDoubt } from './spinning-store.js';

export interface SliceRules extends Gate {
  readonly confidence: number;
  readonly tolerance: number | undefined;
  readonly strict: boolean;
}

export interface MeasuredSlices {
  readonly labels: readonly string[];
  readonly pairs: readonly Pair[];
  readonly seconds: number;
  readonly interrupted: boolean;
}

/** Returns the effects of every side on the metrics, in this order. A metric without values is left out. */
export function effectsOf(
  pairs: readonly Pair[],
  metrics: readonly Metric[],
  rules: SliceRules,
): PairedEffect[] {
  const others = [...(pairs[0]?.runs.keys() ?? [])].slice(1);
  // A pass needs every check to pass, so only failures add up. Each takes one end of a two-sided interval.
  const ends = Math.max(2, ratioMetrics(rules.gated).length * others.length);
  const confidence = 1 - (2 * (1 - rules.confidence)) / ends;
  return others.flatMap((side) =>
    ratioMetrics(metrics).flatMap(
      (metric) =>
        estimateEffect(pairs, { metric, baseline: 0, side, confidence, tolerance: rules.tolerance }) ?? [],
    ),
  );
}

export function judgeSlices(measured: MeasuredSlices, rules: SliceRules): Comparison {
  const { pairs, interrupted } = measured;
  const sides = sidesIn(measured);
  const errors = rules.gated.filter(({ statistic }) => statistic === 'errors');
  const rest = compareSides(sides, {
    ...rules,
    metrics: errors,
    judgedElsewhere: rules.gated,
    design: 'pairs',
    interrupted,
  });
  const effects = effectsOf(pairs, [...rules.gated, ...rules.reported], rules);
  const rows = rest.sides.map((_, index) =>
    effects
      .filter(({ side }) => side === index + 1)
      .map((effect) => ({
        ...rowOf(effect, [sides[0]!, sides[index + 1]!], measured, rules.gated),
        ...(!rules.gated.includes(effect.metric) && { isGated: false as const }),
      })),
  );
  const checks = rows.flatMap((own, index) =>
    ratioMetrics(rules.gated).map((metric): Check => {
      const side = sides[index + 1]!;
      const row = own.find((one) => one.metric === metric.name);
      return {
        kind: 'comparison',
        name: `${metric.name} of ${side.label}`,
        outcome: row?.outcome ?? 'inconclusive',
        reason: row?.reason ?? missingValue(sides[0]!, side, metric) ?? 'no operation was measured',
        required: true,
        ...(row?.isExcused && { exitCode: ExitCode.inconclusive }),
      };
    }),
  );
  const compared = rest.sides.map((side, index) => ({
    ...side,
    runsNeeded: null,
    metrics: [...rows[index]!, ...side.metrics],
  }));
  const ungated = ungatedChecks(sides, { ...rules, design: 'pairs', failed: failedLabels(compared) });
  return {
    ...rest,
    ...(pairs.length > 0 && { slices: factsOf(measured) }),
    sides: compared,
    conclusion: conclude([...rest.conclusion.checks, ...checks, ...ungated], {
      allowInconclusive: !rules.strict,
    }),
  };
}

export function sidesIn({ labels, pairs }: Pick<MeasuredSlices, 'labels' | 'pairs'>): Side[] {
  return labels.map((label, side) => ({ label, runs: pairs.map(({ runs }) => runs[side]!.results) }));
}

function factsOf({ pairs, seconds }: MeasuredSlices): NonNullable<Comparison['slices']> {
  const long = pairs.flatMap(({ longSliceMs }) => longSliceMs ?? []);
  return {
    seconds,
    sliceMs: pairs.map(({ sliceMs }) => sliceMs).sort((a, b) => a - b)[pairs.length >> 1]!,
    longSliceMs: long[0] ?? 0,
    longPairs: long.length,
    areFresh: pairs[0]!.runs.every(
      ({ results }) => results.store?.started === true || results.inProcess !== undefined,
    ),
    seesProcesses: pairs.every(({ runs }) => runs.every(({ outsideShare }) => outsideShare !== undefined)),
  };
}

function rowOf(
  found: PairedEffect,
  [base, side]: readonly [Side, Side],
  measured: MeasuredSlices,
  gated: readonly Metric[],
): MetricComparison {
  const { metric, a, b, interval, pValue, decision, tolerance, longEffect } = found;
  const blocker = (is: ComparisonClaim['is'], allowed: number): string | undefined =>
    comparisonBlocker(base.runs, side.runs, {
      metric,
      is,
      sizes: { baseline: a, candidate: b, tolerance: allowed },
    });
  const unusable = shortfallOf(base, side, gated) ?? unusableReason(side.runs) ?? unusableReason(base.runs);
  const seen = findingOf(found);
  const finding = seen === 'better' && (unusable ?? blocker('better', 0)) !== undefined ? 'unknown' : seen;
  const bound = finding === 'no difference seen' ? Math.max(-interval.low, interval.high) : null;
  const effect = b / a - 1;
  const row = { metric: metric.name, a, b, effect, interval, pValue, finding, bound, longEffect };
  const change = `${formatChange(effect)} (${formatChangeInterval(interval) ?? 'no interval'})`;
  const margin = percent(found.margins.passesUpTo);
  if (decision.state === 'failed') {
    const reason = `worse, ${change}${tolerance === undefined ? '' : `, beyond the tolerance of ${percent(found.margins.failsAbove)}`}`;
    const excuse = blocker('worse', tolerance ?? 0);
    if (excuse === undefined) return { ...row, outcome: 'failed', reason };
    return { ...row, outcome: 'inconclusive', reason: `${reason}, but ${excuse}`, isExcused: true };
  }
  const flaw =
    unusable ??
    biasText(found, [base.label, side.label]) ??
    spinDoubt(measured.pairs, gated) ??
    blocker('no worse', tolerance ?? defaultMargin);
  if (flaw !== undefined) return { ...row, outcome: 'inconclusive', reason: flaw };
  if (decision.state === 'passed')
    return { ...row, outcome: 'passed', reason: `${change} rules out a regression above ${margin}` };
  const reason = `${change} does not rule out a regression above ${margin}`;
  return { ...row, outcome: 'inconclusive', reason, undecided: outlookOf(found, measured) };
}

function findingOf({ metric, interval: { low, high }, decision }: PairedEffect): Finding {
  if (decision.summary.count < pairsMin || 'bias' in decision || !Number.isFinite(low + high))
    return 'unknown';
  if (low <= 0 && high >= 0) return 'no difference seen';
  return low > 0 === isHigherBetter(metric) ? 'better' : 'worse';
}

function outlookOf(
  { metric, decision, rules, interval, margins }: PairedEffect,
  { pairs, seconds }: MeasuredSlices,
) {
  const hasEnough = decision.summary.count >= pairsMin;
  const needed = hasEnough ? pairsToDecide(decision.summary, rules) : pairsMin;
  const ruledOut = (isHigherBetter(metric) ? -interval.low : interval.high) / margins.storeShare;
  return {
    tolerancePassed: hasEnough && Number.isFinite(ruledOut) ? ruledOut : null,
    secondsNeeded: needed === undefined ? null : (needed * seconds) / pairs.length,
  } satisfies MetricComparison['undecided'];
}

/** Says why short slices cannot be trusted for this effect, or returns undefined. */
export function biasText(
  found: PairedEffect,
  labels: readonly [baseline: string, side: string],
): string | undefined {
  const { metric, decision, a, b, longEffect } = found;
  if (!('bias' in decision)) return undefined;
  if (decision.bias === 'outside') {
    const [more, less] = decision.size > 0 ? [labels[1], labels[0]] : labels;
    return `${more} does more work between its slices than ${less} (${percent(Math.expm1(Math.abs(decision.size)))} of a core)`;
  }
  const changes = `${formatChange(b / a - 1)} in short slices, ${longEffect === undefined ? 'unknown' : formatChange(longEffect)} in long ones`;
  if (decision.state === 'biased')
    return `the change in ${metric.name} depends on the slice length (${changes})`;
  return `${counted(decision.summary.count, 'pair')} cannot rule out that the change in ${metric.name} depends on the slice length (${changes})`;
}
