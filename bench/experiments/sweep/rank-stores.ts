// Pure functions that estimate the metrics of each cell of a sweep (one store at one point) and rank the
// stores at each point.
//
// The permutation test of `compare` cannot reach significance with three repeats, so a sweep uses Student's
// t-test on the logarithms of the values. A variance estimated from three runs is often too small by chance,
// which would produce false winners. The test therefore uses the largest of three pooled variances: that of
// the two stores being compared, of all stores at the point, and of the whole sweep. Because this choice is
// conservative, the test may add a few degrees of freedom from the other points. analyze-sweep.test.ts checks
// the false positive rate by simulation.
import {
  type Estimate,
  type Gap,
  type MeasuredSweep,
  type Ranking,
  type SweepCell,
  type SweepMetric,
  type SweepRun,
  sweepMetricNames,
  sweepVerdicts,
} from '../../../results/sweep.js';
import { mean, meanInterval, studentQuantile } from '../../statistics/index.js';

/** Relative differences below this value are never reported, even if every repeat shows them. */
const differenceMin = 0.01;
/** Latencies are recorded in whole microseconds, so equal values in every repeat do not prove that there is no noise. */
const latencyStepMs = 0.001;
/**
 * The maximum degrees of freedom added from other points. In simulations where noise differs between points,
 * a higher limit produced false winners too often.
 */
const borrowedDegreesMax = 4;
/** Stands in for zero, which has no logarithm. */
const valueMin = 1e-4;

/**
 * A saturated load generator distorts these metrics. It does not distort the store's CPU and memory costs.
 */
const loadMetrics: readonly SweepMetric[] = ['ops_per_second', 'p50_ms', 'p99_ms'];

/** The runs of one store at one point. */
type CellRuns = readonly [SweepRun, ...SweepRun[]];

export function isUsable({ verdict }: Pick<SweepRun, 'verdict'>): boolean {
  return verdict !== 'FAILED' && verdict !== 'INVALID';
}

function groupRuns({ runs, stores }: MeasuredSweep): CellRuns[] {
  const positions = new Map(stores.map(({ label }, position) => [label, position]));
  const cells = new Map<number, CellRuns>();
  for (const run of runs) {
    const cell = run.point * stores.length + positions.get(run.store)!;
    cells.set(cell, [...(cells.get(cell) ?? []), run] as unknown as CellRuns);
  }
  return [...cells].sort(([a], [b]) => a - b).map(([, own]) => own);
}

export function estimateCells(sweep: MeasuredSweep): SweepCell[] {
  return groupRuns(sweep).map((runs) => {
    const severity = ({ verdict }: SweepRun): number => sweepVerdicts.indexOf(verdict);
    const { point, store, verdict, reason } = runs.reduce((a, b) => (severity(b) > severity(a) ? b : a));
    const estimates = sweepMetricNames.flatMap((metric) => {
      const values = runs.filter(isUsable).flatMap((run) => run.values[metric] ?? []);
      if (values.length === 0) return [];
      const isUnreliable = runs.some((run) => isUsable(run) && run.unreliable.includes(metric));
      const doubt = isUnreliable && { low: null, high: null, unreliable: true as const };
      return [[metric, { ...estimate(values, metric, sweep.confidence), ...doubt }] as const];
    });
    return {
      point,
      store,
      runs: runs.length,
      verdict,
      ...(reason !== undefined && { reason }),
      errors: runs.reduce((sum, { errors }) => sum + (errors ?? 0), 0),
      estimates: Object.fromEntries(estimates),
    };
  });
}

function estimate(values: readonly number[], metric: SweepMetric, confidence: number): Estimate {
  if (values.length === 1) return { value: values[0]!, low: null, high: null };
  const isShare = metric === 'miss_ratio';
  const samples = isShare ? values : values.map(logarithm);
  const back = isShare ? (share: number) => Math.min(1, Math.max(0, share)) : Math.exp;
  const { low, high } = meanInterval(samples, confidence);
  return { value: back(mean(samples)), low: back(low), high: back(high) };
}

function logarithm(value: number): number {
  return Math.log(Math.max(value, valueMin));
}

/** The logarithms of one metric in one cell. */
interface Sample {
  readonly point: number;
  readonly store: string;
  readonly count: number;
  readonly mean: number;
  readonly variance: number;
  readonly isGeneratorBound: boolean;
}

/** A cell with a failed run has no sample, because using only its successful runs would bias the result. */
function sampleOf(runs: CellRuns, metric: SweepMetric): Sample[] {
  const logs = runs.flatMap((run) => {
    const value = run.values[metric];
    return value === undefined || !isUsable(run) || run.unreliable.includes(metric) ? [] : [logarithm(value)];
  });
  if (logs.length < Math.max(2, runs.length)) return [];
  const center = mean(logs);
  const variance = logs.reduce((sum, one) => sum + (one - center) ** 2, 0) / (logs.length - 1);
  const rounding = metric.endsWith('_ms') ? (latencyStepMs / 2 / Math.exp(center)) ** 2 : 0;
  const isGeneratorBound =
    loadMetrics.includes(metric) && runs.some(({ verdict }) => verdict === 'GENERATOR-BOUND');
  const { point, store } = runs[0];
  return [
    { point, store, count: logs.length, mean: center, variance: variance + rounding, isGeneratorBound },
  ];
}

/** Ranks the stores by each of `metrics`. The first metric gets half of the allowed false positive rate. */
export function rankStores(sweep: MeasuredSweep, metrics: readonly SweepMetric[]): Ranking[] {
  const cells = groupRuns(sweep);
  const pairs = (sweep.points.length * sweep.stores.length * (sweep.stores.length - 1)) / 2;
  return metrics.flatMap((metric, position) => {
    const share = metrics.length === 1 ? 1 : position === 0 ? 0.5 : 0.5 / (metrics.length - 1);
    const samples = cells.flatMap((runs) => sampleOf(runs, metric));
    const alpha = ((1 - sweep.confidence) * share) / pairs;
    const overall = pooledNoise(samples);
    const byPoint = new Map<number, Sample[]>();
    for (const sample of samples) byPoint.set(sample.point, [...(byPoint.get(sample.point) ?? []), sample]);
    const sign = metric === 'ops_per_second' ? -1 : 1;
    return [...byPoint].flatMap(([point, rivals]) => {
      const [best, ...others] = rivals.sort((a, b) => sign * (a.mean - b.mean));
      if (best === undefined || others.length === 0) return [];
      const local = pooledNoise(rivals);
      const test = {
        alpha,
        variance: Math.max(local.variance, overall.variance),
        degrees: Math.min(local.degrees + borrowedDegreesMax, overall.degrees),
      };
      return [{ point, metric, best: best.store, gaps: others.map((other) => gapOf(best, other, test)) }];
    });
  });
}

interface Noise {
  readonly variance: number;
  readonly degrees: number;
}

function pooledNoise(samples: readonly Sample[]): Noise {
  const degrees = samples.reduce((sum, { count }) => sum + count - 1, 0);
  const squares = samples.reduce((sum, { count, variance }) => sum + (count - 1) * variance, 0);
  return { variance: squares / degrees, degrees };
}

function gapOf(best: Sample, other: Sample, test: Noise & { alpha: number }): Gap {
  const variance = Math.max(pooledNoise([best, other]).variance, test.variance);
  const error = Math.sqrt(variance * (1 / best.count + 1 / other.count));
  // The margin is capped so that the bounds stay finite, because JSON cannot represent infinity.
  const margin = Math.min(100, studentQuantile(1 - test.alpha / 2, test.degrees) * error);
  const difference = best.mean - other.mean;
  const isSignificant = Math.abs(difference) > Math.max(margin, Math.log1p(differenceMin));
  // A generator-bound store may be better than it looks. It can still win, but it cannot lose or tie.
  const isHidden = other.isGeneratorBound || (best.isGeneratorBound && !isSignificant);
  return {
    store: other.store,
    ratio: Math.exp(difference),
    low: Math.exp(difference - margin),
    high: Math.exp(difference + margin),
    finding: isHidden ? 'generator-bound' : isSignificant ? 'behind' : 'within noise',
  };
}
