// Judges one load from its pairs, without side effects. Errors, unequal work and flaws follow the rules of any comparison.
import { isUnsupported } from '../../../drivers/unmeasured.js';
import { oneLine } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import type { LoadReport, SuiteMetric } from '../../../results/suite.js';
import { comparisonBlocker, unusableReason } from '../../judge/evidence.js';
import { isHigherBetter, type Metric, mean, wholeRunMetric } from '../../statistics/index.js';
import { pairsMin } from '../../statistics/paired/decide-effect.js';
import { compareErrors, errorCounts } from '../compare/compare-errors.js';
import { outrightChecks, ratioMetrics } from '../compare/compare-sides.js';
import type { Side } from '../compare/comparison.js';
import { chooseGate, type Subject } from '../compare/comparison-gate.js';
import { estimateEffect, type PairedEffect, sliceValue } from '../paired/estimate-effect.js';
import { biasText, sidesIn } from '../paired/judge-slices.js';
import type { Pair } from '../paired/measure-pair.js';
import { baselineSpins, spinDoubt } from '../paired/spinning-store.js';
import { withoutBusyFlaw } from '../series/busy-client.js';
import {
  decideMetric,
  failureConfidence,
  type MetricDecision,
  type Outlook,
  outlookOf,
} from './decide-loads.js';
import type { SuiteLoad } from './plan-suite.js';

export interface SuiteRules {
  readonly confidence: number;
  readonly tolerance: number | undefined;
  readonly subject: Subject;
  /** The number of gated metrics of all loads. */
  readonly tests: number;
}

export interface Judgement extends Pick<LoadReport, 'state' | 'reason' | 'metrics'> {
  readonly outlook: Outlook;
  readonly wantsLongSlice?: boolean;
  /** Set if the load must not slip through a gate without --strict, although it did not fail. */
  readonly isBlocking?: boolean;
}

/** A store by itself is measured this many times. */
const singleRuns = 3;

export function gatedMetrics(load: SuiteLoad, subject: Subject, isMeasured = (_: Metric) => true): Metric[] {
  return ratioMetrics(chooseGate(load.metrics, load.sides[0]!.plan, isMeasured, subject).gated);
}

export function withoutSamples(state: LoadReport['state'], reason?: string, pairs = 0): Judgement {
  const never = Number.POSITIVE_INFINITY;
  const progress = reason === undefined ? 'open' : state === 'broken' ? 'failed' : 'stuck';
  return {
    state,
    ...(reason !== undefined && { reason: oneLine(reason.replace(/in run \S+, /, ''), 300) }),
    metrics: [],
    outlook: { state: progress, pairs, pairsToFail: never, pairsToPass: never },
    isBlocking: state === 'undecided' && reason !== undefined,
  };
}

/** Judges a side that could not run the load. Only the first visit can show that the baseline lacks a command. */
export function judgeError(
  { sides }: SuiteLoad,
  error: { side: number; reason: string },
  isFirst: boolean,
): Judgement {
  const reason = `${sides[error.side]!.label}: ${error.reason.replace(/(the command ".{30}).+" failed/, '$1…" failed').replace(/, with args beginning with.*?(\)?)$/, '$1')}`;
  if (isFirst && error.side === 0 && isUnsupported(error.reason)) return withoutSamples('skipped', reason);
  return withoutSamples(error.side === sides.length - 1 ? 'broken' : 'undecided', reason);
}

/** Returns undefined if every side can run the load. */
export function judgeSupport(load: SuiteLoad, { runs }: Pair, isFirst: boolean): Judgement | undefined {
  for (const [side, { results }] of runs.entries()) {
    const reason = rejectionIn(results);
    if (reason !== undefined) return judgeError(load, { side, reason }, isFirst);
  }
  const size = load.metrics?.find(({ statistic }) => statistic === 'store_bytes_per_key');
  if (
    isFirst &&
    size !== undefined &&
    load.metrics!.length === 1 &&
    runs[0]!.results.store?.totals?.freshDataBytes === undefined
  )
    return withoutSamples(
      'skipped',
      'memory per key needs a store that rkv starts, and that reports its size',
    );
  return undefined;
}

/** Returns the error of an operation that never succeeded. A rare one may only have been unlucky. */
function rejectionIn({ errors, operations, total }: Results): string | undefined {
  const error = errors.find(
    ({ operation, code, example }) =>
      total.ok === 0 || (operations[operation]?.ok === 0 && isUnsupported(`${code} ${example}`)),
  );
  return error && (error.example.startsWith(error.code) ? error.example : `${error.code}: ${error.example}`);
}

export function judgeLoad(load: SuiteLoad, pairs: readonly Pair[], rules: SuiteRules): Judgement {
  if (load.sides.length === 1) return judgeSingle(load, pairs);
  const count = pairs.length;
  const [base, side] = sidesIn({ labels: load.sides.map(({ label }) => label), pairs }) as [Side, Side];
  const gated = gatedMetrics(load, rules.subject, (metric) =>
    pairs.some(({ runs }) => runs.every((run) => sliceValue(run, metric) > 0)),
  );
  const checks = [...outrightChecks(base, side, gated), ...errorChecks(base, side, rules)];
  const unusable = unusableReason(base.runs) ?? unusableReason(side.runs);
  // A few brief runs can lack a rare operation, or differ by accident, so only errors count at once.
  if (count >= pairsMin || pairs.at(-1)!.runs.some(({ results }) => results.total.failed > 0)) {
    const failure = checks.find(({ outcome }) => outcome === 'failed');
    if (failure !== undefined) return withoutSamples('broken', `${side.label}: ${failure.reason}`, count);
    if (unusable !== undefined) return withoutSamples('undecided', unusable, count);
  }
  const effects = gated.flatMap(
    (metric) => estimateEffect(pairs, { ...rules, metric, baseline: 0, side: 1 }) ?? [],
  );
  if (effects.length < Math.max(1, gated.length)) {
    const missing = gated.find((metric) => effects.every((effect) => effect.metric !== metric));
    return withoutSamples(
      'undecided',
      count < pairsMin ? undefined : `${missing?.name ?? 'speed'} was not measured`,
      count,
    );
  }
  const hasCpu = load.metrics === undefined && gated.some(isCpu) && !baselineSpins(pairs);
  const judged = effects.map((effect) => ({
    effect,
    ...decideMetric({ ...effect, isBackstop: hasCpu && !isCpu(effect.metric) }, rules.tests),
  }));
  const judgement = judgeEffects(judged, [base, side], hasCpu);
  const spin = spinDoubt(pairs, gated);
  if (spin !== undefined && judgement.outlook.state === 'passed')
    return { ...withoutSamples('undecided', spin, count), metrics: judgement.metrics, isBlocking: false };
  const doubt = checks.find(({ outcome }) => outcome === 'inconclusive');
  if (doubt === undefined || judgement.outlook.state !== 'passed') return judgement;
  return {
    ...judgement,
    state: 'undecided',
    reason: doubt.reason,
    outlook: { ...judgement.outlook, state: 'open' },
  };
}

/** The test of error rates allows one look, so each look gets a shrinking share of the confidence. */
function errorChecks(base: Side, side: Side, { confidence, tolerance, tests }: SuiteRules) {
  const looks = base.runs.length * (base.runs.length + 1);
  return Object.keys(side.runs[0]!.operations).flatMap((operation) => {
    const counts = {
      metric: operation,
      a: errorCounts(base.runs, operation),
      b: errorCounts(side.runs, operation),
    };
    if (counts.b.failed === 0 || counts.a.attempted === 0) return [];
    return compareErrors(counts, {
      design: 'pairs',
      tolerance,
      confidence: failureConfidence(confidence, tests * looks),
    });
  });
}

type JudgedMetric = MetricDecision & { readonly effect: PairedEffect };

function judgeEffects(
  all: readonly JudgedMetric[],
  [base, side]: readonly [Side, Side],
  hasCpu: boolean,
): Judgement {
  const outlook = outlookOf(all, base.runs.length);
  const rank = ({ decision: { state }, effect }: JudgedMetric): number =>
    (state === 'failed' ? 0 : state === 'passed' ? 4 : 2) + (isCpu(effect.metric) ? 0 : 1);
  const judged = all.toSorted((a, b) => rank(a) - rank(b));
  const metrics = judged.map(metricReport);
  if (outlook.state === 'open' || outlook.state === 'stuck') {
    const reason = judged
      .filter(({ decision }, at) => at === 0 || decision.state === 'biased')
      .map(({ effect, decision }) => biasText({ ...effect, decision }, [base.label, side.label]))
      .find(Boolean);
    return {
      state: 'undecided',
      metrics,
      outlook,
      wantsLongSlice: wantsLongSlice(judged, outlook),
      ...(reason && { reason }),
    };
  }
  const [before, after] = [base, side].map(({ runs }) => (hasCpu ? runs.map(withoutBusyFlaw) : runs));
  const hasFailed = outlook.state === 'failed';
  const blockers = judged
    .filter(({ decision }) => decision.state === outlook.state)
    .map(({ effect: { metric, a, b, margins } }) =>
      comparisonBlocker(before!, after!, {
        metric,
        is: hasFailed ? 'worse' : 'no worse',
        sizes: { baseline: a, candidate: b, tolerance: hasFailed ? margins.failsAbove : margins.passesUpTo },
      }),
    );
  if (hasFailed ? blockers.every(Boolean) : blockers.some(Boolean))
    return {
      ...withoutSamples('undecided', blockers.find(Boolean), outlook.pairs),
      metrics,
      isBlocking: hasFailed,
    };
  const { decision, rules } = judged[0]!.effect;
  const isBetter = decision.interval.high < 0 && decision.summary.mean < -rules.passesUpTo;
  return { state: hasFailed ? 'worse' : isBetter ? 'better' : 'passed', metrics, outlook };
}

/** Long slices guard the speed against deferred work. A load whose CPU time is about to fail does not need them. */
function wantsLongSlice(judged: readonly JudgedMetric[], { pairs }: Outlook): boolean {
  if (judged.some(({ effect, pairsToFail }) => isCpu(effect.metric) && Number.isFinite(pairsToFail)))
    return false;
  return judged.some(({ decision, effect: { samples } }) => {
    if (samples.byLength === undefined) return false;
    const isDue = samples.byLength.length < 2 && pairs >= pairsMin - 2;
    return isDue || samples.outside === undefined || decision.state === 'suspect';
  });
}

function metricReport({
  effect: { metric, a, b, interval },
  decision: { state, summary },
}: JudgedMetric): SuiteMetric {
  const isKnown = summary.count >= pairsMin && Number.isFinite(interval.low + interval.high);
  const outcome = state === 'passed' || state === 'failed' ? state : 'inconclusive';
  return {
    metric: metric.name,
    values: [a, b],
    change: { effect: b / a - 1, interval: isKnown ? interval : null, outcome },
  };
}

function isCpu({ statistic }: Metric): boolean {
  return statistic === 'store_cpu_us_per_op' || statistic === 'client_cpu_us_per_op';
}

/** Speed comes from the long slices, which are uninterrupted. */
function judgeSingle(load: SuiteLoad, pairs: readonly Pair[]): Judgement {
  const runs = pairs.map((pair) => pair.runs[0]!);
  const all = runs.map(({ results }) => results);
  const unusable = unusableReason(all);
  if (unusable !== undefined) return withoutSamples('broken', unusable, runs.length);
  const shown =
    load.metrics ?? (['store_cpu_us_per_op', 'rate', 'p50'] as const).map((name) => wholeRunMetric(name));
  const metrics = shown.flatMap((metric) => {
    const values = runs.map((run) =>
      sliceValue(isCpu(metric) ? run : { ...run, short: run.long ?? run.short }, metric),
    );
    const logs = values.map(Math.log).filter(Number.isFinite);
    return logs.length === 0 ? [] : { metric: metric.name, values: [Math.exp(mean(logs))] };
  });
  const { failed } = errorCounts(all, null);
  const isSaturated =
    all.every((results) => withoutBusyFlaw(results) !== results) && shown.some(isHigherBetter);
  const reason = failed > 0 ? `${failed} operations failed` : isSaturated && 'rkv limited the throughput';
  const { outlook } = withoutSamples('measured', undefined, runs.length);
  return {
    state: 'measured',
    metrics,
    ...(reason && { reason }),
    outlook: runs.length < singleRuns ? outlook : { ...outlook, state: 'passed' },
  };
}
