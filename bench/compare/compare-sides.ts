// Finds the differences between sides, each with one or more runs. All figures are logarithms, so an effect is a
// ratio, and "twice as slow" weighs as much as "twice as fast". A difference counts only when two tests agree: the
// permutation test, which limits false alarms for any distribution, and the bootstrap interval.
import type { Results } from '../../results/schema.js';
import {
  differenceInterval,
  holm,
  type Interval,
  isHigherBetter,
  type Metric,
  mean,
  meanInterval,
  metricValue,
  relabelP,
  signFlipP,
  studentQuantile,
} from '../statistics/index.js';
import { loadCautions, percentileCautions, runCautions } from './cautions.js';
import type {
  Comparison,
  Design,
  Finding,
  MetricComparison,
  NoiseFloor,
  SideComparison,
} from './comparison.js';
import { loadDifferences } from './load-differences.js';
import { unbounded } from './within-runs.js';

export interface Side {
  readonly label: string;
  readonly runs: readonly Results[];
}

export interface CompareOptions {
  readonly design: Design;
  readonly metrics: readonly Metric[];
  readonly confidence: number;
  /** For the design `single`: the interval of log(b / a) from within the runs of sides a and b, by number. */
  withinRuns?(a: number, b: number, metric: Metric): Interval;
}

/** Compares each side with the first. Throws a RangeError when a side has no run. */
export function compareSides(sides: readonly Side[], options: CompareOptions): Omit<Comparison, 'noise'> {
  const [baseline, ...others] = sides;
  if (baseline === undefined || sides.some(({ runs }) => runs.length === 0))
    throw new RangeError('each side needs at least one run');
  const cautions: string[] = [
    ...others.flatMap((side) => loadCautions(baseline, side, options.design)),
    ...runCautions(sides),
    ...percentileCautions(sides, options.metrics),
  ];
  return {
    design: options.design,
    confidence: options.confidence,
    baseline: { label: baseline.label, runs: baseline.runs.length },
    sides: others.map((side, index) =>
      compareTwo(baseline, side, { ...options, index: index + 1 }, cautions),
    ),
    cautions,
  };
}

function compareTwo(
  a: Side,
  b: Side,
  options: CompareOptions & { index: number },
  cautions: string[],
): SideComparison {
  const raw = options.metrics.flatMap((metric) => {
    const [left, right] = [logs(a, metric, cautions), logs(b, metric, cautions)];
    if (left === undefined || right === undefined) return [];
    return [{ metric, left, right, ...differ(left, right, metric, options) }];
  });
  const adjusted = holm(raw.map(({ pValue }) => pValue));
  const metrics = raw.map(({ metric, left, right, interval }, index): MetricComparison => {
    const pValue = options.design === 'single' ? null : adjusted[index]!;
    const finding = findingOf(metric, { interval, pValue, level: 1 - options.confidence });
    return {
      metric: metric.name,
      a: Math.exp(mean(left)),
      b: Math.exp(mean(right)),
      effect: Math.expm1(mean(right) - mean(left)),
      interval: { low: Math.expm1(interval.low), high: Math.expm1(interval.high) },
      pValue,
      finding,
      bound:
        finding === 'no difference seen' ? boundOf(interval, resolution(metric, Math.exp(mean(left)))) : null,
    };
  });
  const { design, confidence } = options;
  const isEnough =
    design === 'single' || canFind(raw.length, confidence, leastP(design, a.runs.length, b.runs.length));
  return {
    label: b.label,
    runs: b.runs.length,
    loadDifferences: loadDifferences(a.runs, b.runs),
    runsNeeded: isEnough ? null : runsNeeded(raw.length, confidence, design),
    metrics,
  };
}

/**
 * The least number of runs of each side with which a difference can be found at all, however large it is: 7 pairs for three
 * metrics at 0.95.
 */
export function runsNeeded(metrics: number, confidence: number, design: 'pairs' | 'groups'): number {
  let runs = 2;
  while (!canFind(metrics, confidence, leastP(design, runs, runs))) runs++;
  return runs;
}

/** Holm multiplies the least of several probabilities by their number. */
function canFind(metrics: number, confidence: number, p: number): boolean {
  // 1 - 0.95 is a little more than 0.05.
  return Math.max(1, metrics) * p <= 1 - confidence + 1e-12;
}

/**
 * The least value that the permutation test can have: n pairs can swap sides in 2^n ways, and a + b runs can be dealt out in
 * (a + b over a). What was seen is one of them, and where the sides are alike in size its mirror image is another.
 */
function leastP(design: 'pairs' | 'groups', a: number, b: number): number {
  if (Math.min(a, b) < 2) return 1;
  if (design === 'pairs') return 2 / 2 ** a;
  let ways = 1;
  for (let i = 1; i <= a; i++) ways = (ways * (b + i)) / i;
  return (a === b ? 2 : 1) / ways;
}

/** The logarithm of a metric in each run; undefined, with a caution, when a run has no value above zero. */
function logs({ label, runs }: Side, metric: Metric, cautions: string[]): number[] | undefined {
  const values: number[] = [];
  for (const run of runs) {
    const value = metricValue(run, metric);
    if (typeof value === 'number' && value > 0) {
      values.push(Math.log(value));
      continue;
    }
    const why =
      typeof value === 'string'
        ? value
        : `run ${run.run.id} ${value === undefined ? 'has no sample of it' : `has the value ${value}`}`;
    const caution = `${metric.name} of ${label} is not compared: ${why}`;
    if (!cautions.includes(caution)) cautions.push(caution);
    return undefined;
  }
  return values;
}

/** The interval of the logarithm of the ratio, and the probability that chance alone differs as much. */
function differ(
  left: readonly number[],
  right: readonly number[],
  metric: Metric,
  { design, confidence, withinRuns, index }: CompareOptions & { index: number },
): { interval: Interval; pValue: number } {
  switch (design) {
    case 'pairs': {
      const differences = left.map((value, pair) => right[pair]! - value);
      return { interval: meanInterval(differences, { confidence }), pValue: signFlipP(differences) };
    }
    case 'groups':
      return { interval: differenceInterval(left, right, { confidence }), pValue: relabelP(left, right) };
    case 'single':
      return { interval: withinRuns?.(0, index, metric) ?? unbounded, pValue: 1 };
  }
}

function findingOf(
  metric: Metric,
  { interval, pValue, level }: { interval: Interval; pValue: number | null; level: number },
): Finding {
  if (pValue === null) return 'unknown';
  const isApart = interval.low > 0 || interval.high < 0;
  if (!isApart || pValue > level) return 'no difference seen';
  return interval.low > 0 === isHigherBetter(metric) ? 'better' : 'worse';
}

/** The largest effect within the interval, in either direction, but at least `min`. */
function boundOf({ low, high }: Interval, min: number): number | null {
  const bound = Math.max(Math.abs(Math.expm1(low)), Math.abs(Math.expm1(high)), min);
  return Number.isFinite(bound) ? bound : null;
}

/** The smallest difference that a metric can show: percentiles have steps of 1 µs or 0.1 %, whichever is larger. */
function resolution({ statistic }: Metric, valueMs: number): number {
  return statistic.startsWith('p') ? Math.max(0.001, 0.001 / valueMs) : 0;
}

/** The probability with which `NoiseFloor.visible` is seen. */
const power = 0.8;

/**
 * The difference between runs of the same configuration, and the smallest difference that the planned comparison can
 * show. `runs` 2 i and 2 i + 1 are a pair; the result is empty for fewer than two pairs.
 */
export function noiseFloor(
  runs: readonly Results[],
  metrics: readonly Metric[],
  planned: { pairs: number; confidence: number },
): NoiseFloor[] {
  return metrics.flatMap((metric) => {
    const differences = pairDifferences(runs, metric);
    if (differences === undefined || differences.length < 2) return [];
    // Without noise, the two runs of a pair would be equal.
    const spread = Math.sqrt(mean(differences.map((difference) => difference ** 2)));
    const degrees = Math.max(1, planned.pairs - 1);
    const reach =
      studentQuantile(1 - (1 - planned.confidence) / 2, degrees) + studentQuantile(power, degrees);
    return [
      {
        metric: metric.name,
        pairs: differences.length,
        typical: Math.expm1(mean(differences.map(Math.abs))),
        visible: Math.expm1((reach * spread) / Math.sqrt(planned.pairs)),
      },
    ];
  });
}

function pairDifferences(runs: readonly Results[], metric: Metric): number[] | undefined {
  const values = runs.map((run) => metricValue(run, metric));
  if (!values.every((value): value is number => typeof value === 'number' && value > 0)) return undefined;
  return Array.from(
    { length: Math.floor(values.length / 2) },
    (_, pair) => Math.log(values[2 * pair + 1]!) - Math.log(values[2 * pair]!),
  );
}
