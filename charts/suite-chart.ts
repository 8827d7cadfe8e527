// Draws one row for the mean and for each load of a suite: its change with the interval or, for one store, its value.
// Worse is always to the right, so a loss of throughput is drawn as a positive change.
import type { TopLevelSpec } from 'vega-lite';
import { formatChange } from '../results/findings.js';
import { counted, percent } from '../results/format.js';
import type { LoadReport, SuiteReport } from '../results/suite.js';
import { metricText, metricTitle, regressionOf, sidesText } from '../results/suite-text.js';
import { axisTicks, type ChartLayer, type PositionEncoding } from './chart-layer.js';
import { conclusionWarning } from './describe-run.js';
import { fitName, fitText } from './font.js';
import { type FrameArea, framedChart } from './framed-chart.js';
import { inkColors, outcomeColors } from './theme.js';

const leftPx = 220;
const rightPx = 380;
const aroundPx = 170;
const rowPx = 18;
/** Beyond this many loads, those that passed are drawn as thin rows without a name. */
const namedMax = 120;
const thinRowPx = 3;

const colors: Readonly<Record<LoadReport['state'], string>> = {
  broken: inkColors.warning,
  worse: inkColors.warning,
  undecided: inkColors.text,
  better: outcomeColors.ok,
  passed: inkColors.quiet,
  measured: inkColors.text,
  skipped: inkColors.quiet,
};

type Drawn = Omit<LoadReport, 'shape'>;

/** The positions are logarithms, and are omitted if they are unknown. */
interface Row {
  name: string;
  text: string;
  color: string;
  yPx: number;
  heightPx: number;
  /** Where the shading of this row starts. */
  limit?: number;
  at?: number;
  low?: number;
  high?: number;
}

export function suiteChart(report: SuiteReport): TopLevelSpec {
  const { suite, sides, loads, conclusion, confidence } = report;
  const shown = loads.find(({ metrics }) => metrics.length > 0)?.metrics[0]?.metric ?? '';
  const { rows, heightPx } = rowsOf(report, shown);
  const line = [
    `suite ${suite}`,
    sidesText(sides),
    ...(sides.length > 1 ? [`${percent(confidence)} intervals`] : []),
  ];
  const warning = conclusionWarning(conclusion);
  const frame = {
    title: conclusion.headline.replace(/^[A-Z]+: /, ''),
    run: {
      line: line.join('  ·  '),
      warning: warning && { ...warning, reasons: '' },
      approval: sides.length > 1 ? 'PASSED' : undefined,
    },
    lanesPx: 0,
    leftPx,
    rightPx,
  };
  const x = sides.length > 1 ? changeAxis(rows, report.tolerance) : valueAxis(rows, shown);
  return framedChart({ ...frame, heightPx: aroundPx + heightPx }, (area) => ({
    layers: [...(sides.length > 1 ? limitLayers(rows, x, area) : []), ...rowLayers(rows, x, area)],
    isEmpty: false,
  }));
}

function rowsOf(
  { overall, loads, tolerance }: SuiteReport,
  shown: string,
): { rows: Row[]; heightPx: number } {
  let heightPx = 0;
  const rowOf = (load: Drawn, limit: number | null): Row => {
    const isThin = loads.length > namedMax && load.state === 'passed' && load.tolerance === undefined;
    const ownPx = isThin ? thinRowPx : rowPx;
    heightPx += ownPx;
    return {
      name: isThin ? '' : fitName(load.name, leftPx - 24, { sizePx: 12 }),
      text: isThin ? '' : fitText(rowText(load), rightPx - 20, { sizePx: 12 }),
      color: colors[load.state],
      yPx: heightPx - ownPx / 2,
      heightPx: ownPx,
      ...(limit !== null && { limit: Math.log1p(limit) }),
      ...positionsOf(load, shown),
    };
  };
  const rows: Row[] = [];
  if (overall !== undefined) {
    const name = `overall (${counted(overall.loads.length, 'load')})`;
    const state = overall.tolerance === null ? 'measured' : overall.state;
    rows.push(
      rowOf({ ...overall, name, state, tolerance: overall.tolerance ?? undefined }, overall.tolerance),
    );
    heightPx += rowPx / 2;
  }
  rows.push(...loads.map((load) => rowOf(load, load.tolerance ?? tolerance ?? 0)));
  return { rows, heightPx };
}

function rowText({ state, reason, tolerance, metrics: [first] }: Drawn): string {
  if (first === undefined) return reason === undefined ? state : `${state}: ${reason}`;
  return [
    metricText(first),
    ...(['passed', 'measured'].includes(state) ? [] : [state]),
    ...(tolerance === undefined ? [] : [`tolerance ${percent(tolerance)}`]),
  ].join(', ');
}

function positionsOf({ metrics: [first] }: Drawn, shown: string): Pick<Row, 'at' | 'low' | 'high'> {
  if (first === undefined) return {};
  const { metric, change, values } = first;
  if (change === undefined) return metric === shown ? { at: Math.log10(values[0]!) } : {};
  const place = (share: number): number => regressionOf(metric, Math.log(Math.max(0.001, 1 + share)));
  const { effect, interval } = change;
  return { at: place(effect), ...(interval && { low: place(interval.low), high: place(interval.high) }) };
}

function changeAxis(rows: readonly Row[], tolerance: number | null): PositionEncoding {
  const limit = 1.5 * Math.log1p(tolerance ?? 0.05);
  // One wide interval must not squeeze all others, so it is cut off at the edge.
  const near = (at: number, end = at): number => Math.min(Math.max(end, at - 0.2), at + 0.2);
  const ends = rows.flatMap(({ at, low, high }) => (at === undefined ? [] : [near(at, low), near(at, high)]));
  const domain = [Math.min(-limit, ...ends) - 0.01, Math.max(limit, ...ends) + 0.01] as const;
  const ticks: { value: number; label: string }[] = [];
  for (const change of [
    0, 99, -0.99, 9, -0.9, 1, -0.5, 4, -0.8, 2, 0.5, 0.2, -0.2, 0.1, -0.1, 0.05, -0.05, 0.02, -0.02,
  ]) {
    const value = Number(Math.log1p(change).toFixed(9));
    if (ticks.every((tick) => Math.abs(tick.value - value) > (domain[1] - domain[0]) / 7))
      ticks.push({ value, label: formatChange(change) });
  }
  const hasOwn = rows.some((row) => row.limit !== undefined && row.limit !== Math.log1p(tolerance ?? 0));
  const shaded =
    tolerance === null
      ? ''
      : `; shaded: beyond the tolerance of ${percent(tolerance)}${hasOwn ? ", or a row's own" : ''}`;
  return axisOf(domain, ticks, `Change in cost (log scale)${shaded}`);
}

function valueAxis(rows: readonly Row[], metric: string): PositionEncoding {
  const places = rows.flatMap(({ at }) => at ?? []);
  const [from, to] =
    places.length === 0 ? [0, 1] : [Math.floor(Math.min(...places)), Math.floor(Math.max(...places)) + 1];
  const ticks = Array.from({ length: to - from + 1 }, (_, step) => ({
    value: from + step,
    label: Number(`1e${from + step}`).toLocaleString('en-US', { maximumSignificantDigits: 1 }),
  }));
  return axisOf(
    [from, to],
    ticks,
    `${metricTitle(metric)}${metric.endsWith('_us_per_op') ? ' in µs' : ''} (log scale)`,
  );
}

function axisOf(
  [min, max]: readonly [number, number],
  ticks: { value: number; label: string }[],
  title: string,
): PositionEncoding {
  const within = ticks.filter(({ value }) => value >= min && value <= max).sort((a, b) => a.value - b.value);
  const scale = { domain: [min, max], nice: false, zero: false, clamp: true };
  return { field: 'at', type: 'quantitative', scale, title, axis: { ...axisTicks(within), grid: true } };
}

function limitLayers(rows: readonly Row[], x: PositionEncoding, { widthPx }: FrameArea): ChartLayer[] {
  // Neighbours with the same tolerance share a rectangle, so that no seams show between them.
  const bands: { at: number; fromPx: number; toPx: number }[] = [];
  for (const { limit, yPx, heightPx } of rows) {
    const [last, fromPx, toPx] = [bands.at(-1), yPx - heightPx / 2, yPx + heightPx / 2];
    if (last !== undefined && last.at === limit && last.toPx === fromPx) last.toPx = toPx;
    else if (limit !== undefined) bands.push({ at: limit, fromPx, toPx });
  }
  const y = { field: 'fromPx', type: 'quantitative', scale: null, axis: null } as const;
  return [
    {
      data: { values: bands },
      mark: { type: 'rect', color: inkColors.warning, opacity: 0.08 },
      encoding: { x, x2: { value: widthPx }, y, y2: { field: 'toPx' } },
    },
    { data: { values: [{ at: 0 }] }, mark: { type: 'rule', color: inkColors.text }, encoding: { x } },
  ];
}

function rowLayers(rows: readonly Row[], x: PositionEncoding, { widthPx }: FrameArea): ChartLayer[] {
  const y = { field: 'yPx', type: 'quantitative', scale: null, axis: null } as const;
  const color = { field: 'color', type: 'nominal', scale: null } as const;
  const label = (field: 'name' | 'text', xPx: number, align: 'left' | 'right'): ChartLayer => ({
    data: { values: [...rows] },
    mark: { type: 'text', align, fontSize: 12 },
    encoding: { x: { value: xPx }, y, color, text: { field } },
  });
  return [
    {
      data: { values: rows.flatMap((row) => (row.low === undefined ? [] : { ...row, at: row.low })) },
      mark: { type: 'rule', strokeWidth: 2 },
      encoding: { x, x2: { field: 'high' }, y, color },
    },
    {
      data: { values: rows.filter(({ at }) => at !== undefined) },
      mark: { type: 'point', filled: true, size: 40, opacity: 1 },
      encoding: { x, y, color },
    },
    label('name', -12, 'right'),
    label('text', widthPx + 12, 'left'),
  ];
}
