// Runs a search with one run per trial. Its state is saved after each trial, so that an interrupted search
// can be resumed.

import { type Conclusion, combineOutcomes } from '../../../results/checks.js';
import type { Results, ThresholdOutcome } from '../../../results/schema.js';
import { concludeRun } from '../../judge/conclude-run.js';
import { parseThreshold, type Threshold } from '../../judge/threshold.js';
import { busyShareMax, lagMsMin, lagShareMax, limitedShareMax, loopDelayMsMax } from '../../judge/verdict.js';
import { unitOf } from '../../statistics/index.js';
import { type Capacity, capacityOf } from './capacity.js';
import { concludeSearch } from './conclude-search.js';
import { boundTrials, nextStep, type SearchSettings, type Step, servedShareMin } from './next-step.js';
import type { Trial } from './trial.js';

export interface SearchReport {
  readonly slo: readonly string[];
  readonly settings: SearchSettings;
  readonly confidence: number;
  /** A hash of the workload, so that trials of different workloads are never mixed. */
  readonly workload: string;
  readonly trials: readonly Trial[];
  /** Undefined until the search has ended. */
  readonly end?: Exclude<Step, { kind: 'try' }>;
  readonly capacity?: Capacity;
  readonly conclusion?: Conclusion;
}

interface SearchOptions {
  /** The trials before `--resume`. */
  readonly earlier: readonly Trial[];
  readonly start: Omit<SearchReport, 'trials' | 'end' | 'capacity' | 'conclusion'>;
  /** If true, a search that ends because the load generator was the bottleneck is inconclusive. */
  readonly strict?: boolean;
  /**
   * Runs one trial. `boundBefore` counts the earlier trials at this rate that failed because the load
   * generator was the bottleneck. Resolves with undefined if interrupted.
   */
  runAt(rate: number, boundBefore: number): Promise<{ results: Results; folder: string } | undefined>;
  onTrial(trial: Trial, trials: readonly Trial[]): void;
  save(report: SearchReport): Promise<void>;
}

export type ConcludedSearch = SearchReport & { readonly conclusion: Conclusion };

/** Resolves with undefined if interrupted. */
export async function runSearch(options: SearchOptions): Promise<ConcludedSearch | undefined> {
  const { start, runAt, onTrial, save } = options;
  const trials = [...options.earlier];
  for (;;) {
    const step = nextStep(trials, start.settings);
    if (step.kind !== 'try') {
      const capacity = capacityOf(trials, start.confidence);
      const conclusion = concludeSearch({ slo: start.slo, trials, end: step }, options.strict === true);
      const report = {
        conclusion,
        ...start,
        trials,
        end: step,
        ...(capacity === undefined ? {} : { capacity }),
      };
      await save(report);
      return report;
    }
    const outcome = await runAt(step.rate, boundTrials(trials, step.rate).length);
    if (outcome === undefined) {
      // Even without a trial, the state is saved so that --resume accepts the folder.
      await save({ ...start, trials });
      return undefined;
    }
    const trial = trialOf(step.rate, outcome.results, outcome.folder);
    trials.push(trial);
    onTrial(trial, trials);
    await save({ ...start, trials });
  }
}

export function trialOf(rate: number, results: Results, folder: string): Trial {
  const { total, thresholds = [], schedule } = results;
  const limit = generatorLimit(results);
  const latencies = total.inclusiveTimeMs ?? total.responseTimeMs;
  const { checks } = concludeRun(results);
  // Ignore the verdict check, because `generatorLimit` detects an overloaded generator here. Ignore output
  // checks, because unwritten files do not change what was measured.
  const unmet = checks.filter(
    ({ kind, required, outcome }) =>
      required && outcome !== 'passed' && kind !== 'output' && kind !== 'verdict',
  );
  const reasons = unmet.map(({ name, reason }) => `${name}: ${reason}`);
  // With random arrivals, a trial offers a little more or less than its rate.
  const offered = schedule?.offeredPerSecond ?? rate;
  const isServed = total.opsPerSecond >= servedShareMin * offered;
  if (!isServed)
    reasons.push(`only ${Math.round(total.opsPerSecond)} of ${Math.round(offered)} ops/s were served`);
  const outcome = combineOutcomes([isServed ? 'passed' : 'failed', ...unmet.map((check) => check.outcome)]);
  const broken = results.verification?.broken ?? [];
  return {
    rate,
    achieved: total.opsPerSecond,
    passed: outcome === 'passed',
    outcome,
    ...(broken.length > 0 && { broken }),
    reasons,
    p50Ms: latencies?.p50 ?? null,
    p99Ms: latencies?.p99 ?? null,
    levels: thresholds.flatMap(levelOf),
    generatorBound: limit !== undefined,
    generatorBusy: limit === 'busy',
    workersBusy: (schedule?.limitedShare ?? 0) > limitedShareMax,
    folder,
  };
}

/** The measured value of a latency bound; empty for bounds on rates and errors. */
function levelOf({ threshold, value }: ThresholdOutcome): Trial['levels'] {
  const parsed = parseThreshold(threshold);
  if (typeof parsed === 'string' || unitOf(parsed.metric.statistic) !== 'ms') return [];
  return [{ metric: parsed.metric.name, valueMs: value, boundMs: parsed.bound }];
}

/**
 * Returns whether the load generator limited a trial. `busy` means that its threads were saturated. `late`
 * means that it sent operations late despite a free worker, or read replies late. Busy workers are not a
 * generator limit, because an overloaded store also keeps all workers busy in an open loop.
 */
export function generatorLimit({ generator, total, schedule }: Results): 'busy' | 'late' | undefined {
  if (generator.loadThreadUtilization > busyShareMax) return 'busy';
  // Event loop delay inflates service times, and with them the time that workers appear busy.
  const loopDelayMs = generator.eventLoopDelayMs?.p99 ?? 0;
  if (loopDelayMs > Math.max(loopDelayMsMax, total.serviceTimeMs?.p99 ?? 0)) return 'late';
  // If the workers were waiting for the store, any schedule lag is caused by the store, not by the generator.
  if ((schedule?.limitedShare ?? 0) > limitedShareMax) return undefined;
  const lagMsMax = Math.max(lagMsMin, lagShareMax * (total.responseTimeMs?.p99 ?? 0));
  return (generator.scheduleLagMs?.p99 ?? 0) > lagMsMax ? 'late' : undefined;
}

/** A trial needs this many operations above its highest percentile, or noise decides the outcome. */
const beyondMin = 10;

/** Trials are extended automatically up to this length. --duration can exceed it. */
const lengthenedMsMax = 60_000;

interface TrialLoad {
  readonly durationMs: number;
  readonly rate: number;
  readonly thresholds: readonly Threshold[];
  /**
   * The number of earlier trials at this rate that failed because the load generator was the bottleneck. Each
   * one doubles the next trial's length, so that brief stalls have less effect.
   */
  readonly boundBefore: number;
}

/**
 * Returns a trial's length, extended if its percentiles need more operations. At 100 operations per second,
 * the p99 of one second is a single operation.
 */
export function trialMs({ durationMs, rate, thresholds, boundBefore }: TrialLoad): number {
  const shares = thresholds.map(({ metric: { statistic } }) => {
    const digits = /^p(\d+)$/.exec(statistic)?.[1];
    return digits === undefined ? 0 : Number(`0.${digits}`);
  });
  const neededMs = ((beyondMin / (1 - Math.max(0, ...shares))) * 1000) / rate;
  const longerMs = Math.max(durationMs * 2 ** boundBefore, Math.ceil(neededMs));
  return Math.max(durationMs, Math.min(longerMs, lengthenedMsMax));
}
