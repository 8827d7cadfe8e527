// Turns the pairs measured so far into the effect of one side on one metric, without side effects.
import { isLatency, statisticOf } from '../../../results/metrics.js';
import type { Results } from '../../../results/schema.js';
import { type Interval, isHigherBetter, type Metric, mean, metricValue } from '../../statistics/index.js';
import { sequenceP } from '../../statistics/paired/confidence-sequence.js';
import { type Decision, type DecisionRules, decideEffect } from '../../statistics/paired/decide-effect.js';
import {
  type PairedSamples,
  pairedSamples,
  type SlicedValue,
} from '../../statistics/paired/deferred-work.js';
import { type Margins, marginsOf, ownCostOf } from '../compare/own-cost.js';
import type { Pair } from './measure-pair.js';
import type { SlicedRun } from './sliced-side.js';

export interface EffectRequest {
  readonly metric: Metric;
  /** Indexes of sides. */
  readonly baseline: number;
  readonly side: number;
  readonly confidence: number;
  readonly tolerance: number | undefined;
}

export interface PairedEffect extends EffectRequest {
  /** The geometric means of the baseline and of the side, in short slices. */
  readonly a: number;
  readonly b: number;
  /** The interval of b / a - 1, and its p-value. Both stay valid if they are computed after every pair. */
  readonly interval: Interval;
  readonly pValue: number;
  readonly margins: Margins;
  readonly samples: PairedSamples;
  readonly rules: DecisionRules;
  readonly decision: Decision;
  /** The change in long slices, if the metric is checked against them. */
  readonly longEffect: number | undefined;
}

/** Returns undefined if no pair has a positive value for both sides. */
export function estimateEffect(pairs: readonly Pair[], request: EffectRequest): PairedEffect | undefined {
  const { metric, confidence, tolerance } = request;
  const sign = isHigherBetter(metric) ? -1 : 1;
  const known = pairs
    .map(({ runs }) => [runs[request.baseline]!, runs[request.side]!] as const)
    .filter((both) => both.every((run) => sliceValue(run, metric) > 0));
  if (known.length === 0) return undefined;
  const [a, b] = ([0, 1] as const).map((at) =>
    Math.exp(mean(known.map((both) => Math.log(sliceValue(both[at], metric))))),
  ) as [number, number];
  const sliced = (run: SlicedRun): SlicedValue => ({
    short: sliceValue(run, metric),
    long: valueIn(run.long, metric),
    outsideShare: run.outsideShare,
  });
  const paired = pairedSamples(
    known.map(([base, side]) => [sliced(base), sliced(side)]),
    sign,
  );
  const long = known.map(
    ([base, own]) => sign * Math.log(valueIn(own.long, metric) / valueIn(base.long, metric)),
  );
  // Deferred work can only hide from a metric of speed. CPU time is counted between the slices too.
  const isSpeed = metric.statistic === 'rate' || isLatency(metric.statistic);
  const cost = ownCostOf(([0, 1] as const).map((at) => known.map((both) => both[at].results)));
  const margins = marginsOf(metric, tolerance, cost);
  const limit = (share: number): number => sign * Math.log(Math.max(Number.MIN_VALUE, 1 + sign * share));
  const rules = {
    failsAbove: limit(margins.failsAbove),
    passesUpTo: limit(margins.passesUpTo),
    confidence,
    // Percentiles are recorded in steps of 1 µs or 0.1%, whichever is larger.
    resolution: metric.statistic.startsWith('p') ? Math.max(0.001, 0.001 / a) : 0,
  };
  const samples = isSpeed ? paired : { regressions: paired.regressions };
  const decision = decideEffect(samples, rules);
  const [low, high] = [decision.interval.low, decision.interval.high]
    .map((end) => (Number.isFinite(end) ? Math.expm1(sign * end) : sign * end))
    .sort((one, other) => one - other) as [number, number];
  const longs = long.filter(Number.isFinite);
  const longEffect = isSpeed && longs.length > 0 ? Math.expm1(sign * mean(longs)) : undefined;
  return {
    ...request,
    a,
    b,
    interval: { low, high },
    pValue: sequenceP(decision.summary),
    margins,
    samples,
    rules,
    decision,
    longEffect,
  };
}

/** Returns a metric in the run's short slices, or in the whole run if only that has it, or else NaN. */
export function sliceValue({ short, results }: SlicedRun, metric: Metric): number {
  return (
    valueIn(short, metric) || (statisticOf(metric.statistic).isOfRun ? valueIn(results, metric) : Number.NaN)
  );
}

function valueIn(results: Results | undefined, metric: Metric): number {
  const value = results && metricValue(results, metric);
  return typeof value === 'number' ? value : Number.NaN;
}
