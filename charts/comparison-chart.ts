// Draws each effect of a comparison as a ratio to the baseline, with its confidence interval and the
// run-to-run noise and the tolerance. The axis is logarithmic, so the ratios 2 and 0.5 are equally far from 1. Colours show
// whether a result is better or worse, not whether the value rose or fell.
import type { TopLevelSpec } from 'vega-lite';
import {
  type ComparisonRecord,
  formatChange,
  formatChangeInterval,
  ratioShownMax,
} from '../results/findings.js';
import { counted, percent } from '../results/format.js';
import { type StatisticName, statisticOf } from '../results/metrics.js';
import { axisTicks, type ChartLayer, type PositionEncoding, textLayer } from './chart-layer.js';
import { conclusionWarning } from './describe-run.js';
import { fitText } from './font.js';
import { type FrameArea, type FramedPlot, framedChart } from './framed-chart.js';
import { inkColors, outcomeColors } from './theme.js';

interface Effect {
  name: string;
  text: string;
  color: string;
  effect: number;
  low: number;
  high: number;
  noise: number;
  /** The change beyond which the metric fails, if it is gated and there is a tolerance. */
  limit: number | undefined;
  /** A metric that is only reported does not widen the axis, because the tail would dwarf the others. */
  isGated: boolean;
}

const rowPx = 30;
const leftPx = 190;
const rightPx = 290;
/** The height of the header, the axis and its title. */
const aroundPx = 170;
const warningPx = 20;

const findingColors = {
  better: outcomeColors.ok,
  worse: inkColors.warning,
  'no difference seen': inkColors.quiet,
  unknown: inkColors.axis,
} as const;

const checkColors = {
  passed: outcomeColors.ok,
  failed: inkColors.warning,
  inconclusive: inkColors.quiet,
} as const;

export function comparisonChart(comparison: ComparisonRecord): TopLevelSpec {
  const rows = effectsOf(comparison);
  const warning = conclusionWarning(comparison.conclusion);
  const frame = {
    title: `Compared with ${comparison.baseline.label}`,
    run: { line: describe(comparison), warning },
    lanesPx: 0,
    leftPx,
    rightPx,
    heightPx: aroundPx + (warning === null ? 0 : warningPx) + Math.max(3, rows.length) * rowPx,
  };
  return framedChart(frame, (area) => plot(rows, area, comparison.tolerance));
}

function describe({ design, slices, confidence, baseline, sides }: ComparisonRecord): string {
  const runs = [baseline, ...sides].map(({ label, runs }) => `${label}: ${counted(runs, 'run')}`);
  const how = {
    pairs: slices === undefined ? 'interleaved' : `in slices of ${Math.round(slices.sliceMs)} ms`,
    groups: 'measured independently',
    single: 'run-to-run variation unknown',
  };
  return [...runs, how[design], `${Number((confidence * 100).toFixed(1))}% intervals`].join('  ·  ');
}

function effectsOf({ sides, noise, tolerance }: ComparisonRecord): Effect[] {
  const metrics = [...new Set(sides.flatMap((side) => side.metrics.map(({ metric }) => metric)))];
  return metrics.flatMap((name) =>
    sides.flatMap(({ label, runsNeeded, metrics: measured }) => {
      const found = measured.find(({ metric }) => metric === name);
      if (found === undefined) return [];
      const { interval, finding, outcome, isGated = true } = found;
      const limit = isGated ? limitOf(name, tolerance) : undefined;
      const judged = limit === undefined ? undefined : outcome;
      const effect = found.effect ?? Number.POSITIVE_INFINITY;
      const low = interval.low ?? Number.NEGATIVE_INFINITY;
      const high = interval.high ?? Number.POSITIVE_INFINITY;
      const range = formatChangeInterval({ low, high });
      const size =
        found.effect === null ? 'up from zero' : formatChange(effect) + (range ? ` (${range})` : '');
      const undetected = runsNeeded ? 'too few runs' : 'not significant';
      return [
        {
          name: sides.length === 1 ? name : `${name}, ${label}`,
          text: `${size}, ${isGated ? (judged ?? (finding === 'no difference seen' ? undetected : finding)) : 'not gated'}`,
          color: isGated
            ? judged === undefined
              ? findingColors[finding]
              : checkColors[judged]
            : inkColors.axis,
          limit,
          isGated,
          effect,
          // A rise from zero has no ratio, so it is drawn as a point at the edge.
          low: found.effect === null ? effect : low,
          high,
          noise: noise.find(({ metric }) => metric === name)?.typical ?? 0,
        },
      ];
    }),
  );
}

/** Error rates have rules of their own, so they get no limit. */
function limitOf(metric: string, tolerance: number | null | undefined): number | undefined {
  const statistic = metric.split('.').at(-1) as StatisticName;
  if (tolerance == null || statistic === 'errors') return undefined;
  return statisticOf(statistic).better === 'higher' ? -tolerance : tolerance;
}

/**
 * Converts a relative change to the logarithm of its ratio. The ratio is clamped between `1 / ratioShownMax`
 * and `ratioShownMax`.
 */
function logRatio(change: number): number {
  return Math.log(Math.min(Math.max(1 + change, 1 / ratioShownMax), ratioShownMax));
}

function plot(rows: readonly Effect[], area: FrameArea, tolerance: number | null | undefined): FramedPlot {
  const changes = rows.flatMap(({ effect, low, high, noise, limit = 0, isGated }) =>
    isGated ? [effect, low, high, noise, inverse(noise), 1.3 * limit] : [effect],
  );
  // Unbounded intervals, and error rates that may fall to zero, are drawn to the edge of the plot and do not
  // affect the axis range.
  const ends = [0, ...changes.filter((change) => Number.isFinite(change) && change > -1).map(logRatio)];
  const [least, most] = [Math.min(...ends), Math.max(...ends)];
  const padding = Math.max((most - least) * 0.08, 0.005);
  const domain = [least - padding, most + padding] as const;
  const x = ratioEncoding(domain, [
    ...(rows.some(({ noise }) => noise > 0) ? ['grey: typical run-to-run noise'] : []),
    ...(rows.some(({ limit }) => limit !== undefined)
      ? [`shaded: beyond the tolerance of ${percent(tolerance!)}`]
      : []),
  ]);
  const place = (change: number): number => {
    const within = Math.min(Math.max(logRatio(change), domain[0]), domain[1]);
    return ((within - domain[0]) / (domain[1] - domain[0])) * area.widthPx;
  };
  const grid: ChartLayer = {
    // This layer defines the axis, so it is drawn even if there are no rows.
    data: { values: [{ logRatio: 0 }] },
    mark: { type: 'rule', color: inkColors.text, strokeWidth: 1.2 },
    encoding: { x },
  };
  return {
    layers: [grid, ...rows.flatMap((row, i) => rowLayers(row, i * rowPx + rowPx / 2, place, area))],
    isEmpty: rows.length === 0,
  };
}

function rowLayers(
  row: Effect,
  yPx: number,
  place: (change: number) => number,
  area: FrameArea,
): ChartLayer[] {
  const alone = { values: [{}] };
  const y = { value: yPx };
  return [
    ...limitLayers(row, yPx, place, area),
    ...(row.noise > 0
      ? [
          {
            data: alone,
            mark: { type: 'rect', color: inkColors.grid },
            encoding: {
              x: { value: place(inverse(row.noise)) },
              x2: { value: place(row.noise) },
              y: { value: yPx - 9 },
              y2: { value: yPx + 9 },
            },
          } as ChartLayer,
        ]
      : []),
    {
      data: alone,
      mark: { type: 'rule', color: row.color, strokeWidth: 2.5 },
      encoding: { y, x: { value: place(row.low) }, x2: { value: place(row.high) } },
    },
    {
      data: alone,
      mark: { type: 'point', filled: true, color: row.color, size: 70, opacity: 1 },
      encoding: { y, x: { value: place(row.effect) } },
    },
    textLayer({
      text: fitText(row.name, leftPx - 40, { sizePx: 12 }),
      xPx: -12,
      yPx,
      sizePx: 12,
      color: inkColors.text,
      align: 'right',
    }),
    textLayer({
      text: fitText(row.text, rightPx - 20, { sizePx: 12 }),
      xPx: area.widthPx + 12,
      yPx,
      sizePx: 12,
      color: row.color === inkColors.axis ? inkColors.quiet : row.color,
    }),
  ];
}

/** Shades the changes that are worse than the tolerance allows. */
function limitLayers(
  { limit }: Effect,
  yPx: number,
  place: (change: number) => number,
  area: FrameArea,
): ChartLayer[] {
  if (limit === undefined) return [];
  const data = { values: [{}] };
  const edge = {
    x: { value: place(limit) },
    y: { value: yPx - rowPx / 2 + 2 },
    y2: { value: yPx + rowPx / 2 - 2 },
  };
  // A tolerance of 0% is a negative zero if higher values are better.
  const x2 = { value: 1 / limit < 0 ? 0 : area.widthPx };
  return [
    { data, mark: { type: 'rect', color: inkColors.warning, opacity: 0.12 }, encoding: { ...edge, x2 } },
    { data, mark: { type: 'rule', color: inkColors.warning, strokeWidth: 1.2 }, encoding: edge },
  ];
}

/** Returns the change that undoes `change`: -50% for +100%. */
function inverse(change: number): number {
  return 1 / (1 + change) - 1;
}

/** Returns round ratios within the range: evenly spaced if it is narrow, and by powers of ten if it is wide. */
function ratioTicks(low: number, high: number): number[] {
  const within = (ratio: number): boolean => ratio >= low && ratio <= high;
  if (high / low > 5) {
    const mantissas = high / low > 300 ? [1] : [1, 2, 5];
    return [-3, -2, -1, 0, 1, 2, 3]
      .flatMap((power) => mantissas.map((one) => one * 10 ** power))
      .filter(within);
  }
  const wanted = (high - low) / 6;
  const power = 10 ** Math.floor(Math.log10(wanted));
  const step = ([1, 2, 5].find((one) => one * power >= wanted) ?? 10) * power;
  return Array.from({ length: 15 }, (_, i) => 1 + (i - 7) * step).filter(within);
}

function ratioEncoding([min, max]: readonly [number, number], legend: readonly string[]): PositionEncoding {
  // Within a few percent, ratios such as 0.985 are harder to read than changes.
  const isNarrow = Math.max(-min, max) < Math.log(1.25);
  const ticks = ratioTicks(Math.exp(min), Math.exp(max)).map((ratio) => ({
    value: Number(Math.log(ratio).toFixed(9)),
    label: isNarrow ? formatChange(ratio - 1) : `${Number(ratio.toPrecision(6))}×`,
  }));
  return {
    field: 'logRatio',
    type: 'quantitative',
    scale: { domain: [min, max], nice: false, zero: false },
    title: [isNarrow ? 'Change from the baseline' : 'Ratio to the baseline (log scale)', ...legend].join(
      '; ',
    ),
    axis: { ...axisTicks(ticks), grid: true },
  };
}
