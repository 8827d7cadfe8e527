// Judges the geometric mean over the loads, without side effects. Where a compiler happens to place the code moves single
// loads by several percent in both directions, so only the mean can show a small regression.
import type { Check } from '../../../results/checks.js';
import type { OverallReport, SuiteMetric } from '../../../results/suite.js';
import { type Metric, mean } from '../../statistics/index.js';
import { groupOf } from '../../statistics/metric.js';
import { decideEffect } from '../../statistics/paired/decide-effect.js';
import { defaultMargin } from '../compare/comparison.js';
import { marginsOf } from '../compare/own-cost.js';
import { ungatedChecks } from '../compare/ungated-checks.js';
import { changeOf, limitsOf, signOf, valuesOf } from '../paired/estimate-effect.js';
import type { SlicedRun } from '../paired/sliced-side.js';
import { type Details, detailsOf } from '../series/clearly-worse.js';
import { decideMetric, meansByPair, type Outlook, outlookOf, overallTests } from './decide-loads.js';
import { ungatedConfidence } from './judge-load.js';
import {
  byPair,
  changeReport,
  isBetter,
  type Judgement,
  type LoadPairs,
  type SuiteRules,
  worstFirst,
} from './judgement.js';
import type { SuiteLoad } from './plan-suite.js';

export interface MeasuredLoad {
  readonly load: SuiteLoad;
  readonly pairs: LoadPairs;
  readonly judgement: Judgement;
}

export interface Overall<Load = MeasuredLoad> {
  /** The loads in the mean. */
  readonly members: readonly Load[];
  readonly outlook: Outlook;
  readonly report: OverallReport;
}

/** Returns undefined unless some pair has measured all loads of the mean. */
export function judgeOverall<Load extends MeasuredLoad>(
  loads: readonly Load[],
  rules: SuiteRules,
): Overall<Load> | undefined {
  const members = membersOf(loads, rules);
  const metrics = new Map(members.flatMap(timeEffects).map(({ metric }) => [metric.name, metric]));
  const judged = [...metrics.values()].flatMap(
    (metric) => judgeMean(members, metric, rules, metrics.size) ?? [],
  );
  if (judged.length < Math.max(1, metrics.size)) return undefined;
  const pairs = Math.min(...judged.map(({ decision }) => decision.summary.count));
  const outlook = outlookOf(judged, pairs);
  const passed = isBetter(judged[0]!) ? 'better' : 'passed';
  const report = {
    loads: members.map(({ load }) => load.name),
    pairs,
    tolerance: rules.overallTolerance ?? null,
    state: outlook.state === 'failed' ? 'worse' : outlook.state === 'passed' ? passed : 'undecided',
    metrics: worstFirst(judged.map((judgedMean) => judgedMean.report)),
  } as const;
  return { members, outlook, report };
}

/** A load with a looser tolerance of its own has a regression that the user accepts, so it must not fail the mean. */
function membersOf<Load extends MeasuredLoad>(
  loads: readonly Load[],
  { tolerance = defaultMargin }: SuiteRules,
): Load[] {
  const usable = loads.filter(
    (load) => timeEffects(load).length > 0 && load.judgement.outlook.state !== 'stuck',
  );
  const tightest = Math.max(tolerance, Math.min(...usable.map(({ load }) => load.tolerance ?? tolerance)));
  return usable.filter(({ load }) => (load.tolerance ?? tolerance) <= tightest);
}

function timeEffects({ judgement }: MeasuredLoad): NonNullable<Judgement['effects']> {
  return (judgement.effects ?? []).filter(({ metric }) => groupOf(metric) !== 'store-size');
}

function judgeMean(members: readonly MeasuredLoad[], metric: Metric, suite: SuiteRules, metricCount: number) {
  const parts = members.flatMap((member) =>
    timeEffects(member).flatMap((effect) =>
      effect.metric.name === metric.name ? { ...member, effect } : [],
    ),
  );
  const isDisturbed = parts.some(({ effect }) => effect.undisturbed !== undefined);
  const logsOf = (isUndisturbed: boolean, side: 0 | 1): Map<number, number> =>
    meansByPair(
      parts.map(({ pairs, effect }) => {
        const logs = [...pairs].map(([pair, { runs }]) => {
          const both = valuesOf(runs as [SlicedRun, SlicedRun], metric, isUndisturbed && effect.cpuDecides);
          return [
            pair,
            both.every(({ short = 0 }) => short > 0) ? Math.log(both[side].short!) : Number.NaN,
          ] as const;
        });
        return new Map(logs);
      }),
    );
  const regressionsOf = (before: Map<number, number>, after: Map<number, number>): number[] =>
    [...before].map(([pair, log]) => signOf(metric) * (after.get(pair)! - log));
  const [before, after] = [logsOf(false, 0), logsOf(false, 1)];
  if (before.size === 0) return undefined;
  const measured = { regressions: regressionsOf(before, after) };
  const samples = isDisturbed ? { regressions: regressionsOf(logsOf(true, 0), logsOf(true, 1)) } : measured;
  const limits = parts.map(({ effect }) =>
    limitsOf(metric, marginsOf(metric, suite.overallTolerance ?? suite.tolerance, effect.cost)),
  );
  const rules = {
    failsAbove: mean(limits.map(({ failsAbove }) => failsAbove)),
    passesUpTo: mean(limits.map(({ passesUpTo }) => passesUpTo)),
    resolution: mean(parts.map(({ effect }) => effect.rules.resolution ?? 0)),
    confidence: suite.confidence,
  };
  const isBackstop = parts.every(({ effect }) => effect.isBackstop);
  const decided = decideMetric({ samples, rules, isBackstop }, overallTests(metricCount));
  const [plain, judged] = [measured, samples].map((some) => changeOf(metric, decideEffect(some, rules)));
  const report: SuiteMetric = {
    metric: metric.name,
    values: [before, after].map((logs) => Math.exp(mean([...logs.values()]))),
    pairValues: byPair(
      new Map([...before].map(([pair, log]) => [pair, [log, after.get(pair)!].map(Math.exp)])),
    ),
    change: changeReport(plain!, isDisturbed ? judged : undefined, decided.decision),
  };
  return { ...decided, rules, report };
}

/**
 * Pools all loads to find regressions that one brief run shows only rarely or weakly: stalls and memory
 * growth. For each pair, it takes the highest latency of any load, and the geometric mean of the memory over
 * the loads.
 */
export function ungatedOverall({ members }: Overall, rules: SuiteRules): Check[] {
  const pooled = [0, 1].map((side): Details[] => {
    const logsOf = (name: string): Map<number, number>[] =>
      members.map(
        ({ pairs }) =>
          new Map(
            [...pairs].map(([pair, { runs }]) => [
              pair,
              Math.log(detailsOf(runs[side]!.results)[name] ?? Number.NaN),
            ]),
          ),
      );
    const [longest, memory] = [logsOf('max'), meansByPair(logsOf('store_rss_bytes'))];
    const complete = [...members[0]!.pairs.keys()].filter((pair) =>
      members.every(({ pairs }) => pairs.has(pair)),
    );
    return complete.map((pair) => ({
      max: Math.exp(Math.max(...longest.map((logs) => logs.get(pair)!).filter(Number.isFinite))),
      store_rss_bytes: Math.exp(memory.get(pair) ?? Number.NaN),
    }));
  });
  const gated = members[0]!.judgement.effects!.map(({ metric }) => metric);
  return ungatedChecks(
    { reference: pooled[0]!, side: pooled[1]!, label: members[0]!.load.sides[1]!.label },
    { ...rules, gated, design: 'pairs', confidence: ungatedConfidence(rules.confidence, 1) },
  );
}
