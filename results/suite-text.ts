// Describes a suite's results as plain text, which the terminal, Markdown, HTML and the chart lay out.
import { formatChange, formatChangeInterval } from './findings.js';
import { counted, formatRate, percent } from './format.js';
import { type StatisticName, statisticOf } from './metrics.js';
import type { LoadReport, SuiteMetric, SuiteReport } from './suite.js';
import { formatBytes, formatLatencyMs } from './text/formats.js';
import { profileSummary } from './text/profile-section.js';

export interface SuiteSection {
  readonly title: string;
  /** The first row is the header, and the first column has the names of the loads. */
  readonly rows: readonly (readonly string[])[];
  readonly isFolded: boolean;
}

interface SuiteDescription {
  readonly headline: string;
  readonly sections: readonly SuiteSection[];
  readonly notes: readonly string[];
  /** The command that repeats the worst load. */
  readonly repeat?: string;
}

const titles: Readonly<Record<LoadReport['state'], string>> = {
  broken: 'Broken',
  worse: 'Worse',
  undecided: 'Undecided',
  better: 'Better',
  passed: 'Within the tolerance',
  measured: 'Measured',
  skipped: 'Skipped',
};

const metricTitles = new Map([
  ['store_cpu_us_per_op', 'CPU/op'],
  ['client_cpu_us_per_op', 'client CPU/op'],
  ['store_bytes_per_key', 'bytes/key'],
  ['rate', 'throughput'],
]);

export function describeSuite(report: SuiteReport): SuiteDescription {
  const { loads, conclusion } = report;
  const sections = [...new Set(loads.map(({ state }) => state))].map((state) => {
    const own = loads.filter((load) => load.state === state);
    const isFolded =
      loads.length > 1 && (state === 'passed' || own.every(({ metrics, reason }) => !metrics[0] && !reason));
    return { title: `${titles[state]} (${own.length})`, rows: rowsOf(own, report), isFolded };
  });
  const worst = conclusion.outcome === 'passed' || loads.length === 1 ? undefined : loads[0];
  return {
    headline: conclusion.headline,
    sections,
    notes: [...(report.cautions ?? []).map((caution) => `Warning: ${caution}.`), ...notesOf(report)],
    ...(worst && { repeat: `${report.repeat} ${worst.name}` }),
  };
}

type Column = readonly [heading: string, cell: (load: LoadReport) => string | undefined];

function rowsOf(loads: readonly LoadReport[], report: SuiteReport): string[][] {
  const columns: Column[] = [
    ['load', ({ name }) => name],
    ...(report.sides.length === 1 ? valueColumns(loads) : changeColumns(report)),
    ['shape', ({ shape, state }) => (state === 'skipped' ? undefined : shape)],
    [
      'where the time went',
      ({ name }) => report.profiles?.filter(({ load }) => load === name).map(profileSummary)[0],
    ],
    ['note', ({ reason }) => reason],
  ];
  const used = columns.filter(([, cell]) => loads.some(cell));
  return [used.map(([heading]) => heading), ...loads.map((load) => used.map(([, cell]) => cell(load) ?? ''))];
}

function valueColumns(loads: readonly LoadReport[]): Column[] {
  const names = new Set(loads.flatMap(({ metrics }) => metrics.map(({ metric }) => metric)));
  return [...names].map((name) => [
    metricTitle(name),
    ({ metrics }) => metrics.filter(({ metric }) => metric === name).map((one) => valueText(one, 0))[0],
  ]);
}

function changeColumns({ sides }: SuiteReport): Column[] {
  return [
    ['change', ({ metrics: [first] }) => first && metricText(first)],
    ...sides.map(
      ({ label }, side): Column => [label, ({ metrics: [first] }) => first && valueText(first, side)],
    ),
  ];
}

function notesOf({ suite, sides, loads, seconds, confidence, conclusion }: SuiteReport): string[] {
  const took = `Suite ${suite} on ${sidesText(sides)} took ${Math.round(seconds)} s`;
  const pairs = Math.max(0, ...loads.map((load) => load.pairs));
  if (sides.length === 1)
    return [`${took}. These are brief measurements; use bench compare to judge a difference.`];
  const areOpen = loads.some(({ state, reason }) => state === 'undecided' && reason === undefined);
  return [
    `${took}, with up to ${counted(pairs, 'pair')} for a load.`,
    `The conclusion has ${percent(confidence)} confidence for the whole suite, and each interval for its own load.`,
    ...(conclusion.outcome === 'passed' ? throughputNote(loads) : []),
    ...(sides.every(({ started }) => started)
      ? []
      : ['The result holds only for the processes that were running.']),
    ...(areOpen && conclusion.outcome !== 'failed'
      ? ['Raise --max-time or --tolerance to decide the rest.']
      : []),
  ];
}

/** Where CPU time decides, a pass says less about throughput than the tolerance suggests. */
function throughputNote(loads: readonly LoadReport[]): string[] {
  const lows = loads.flatMap(({ metrics }) =>
    metrics
      .slice(1)
      .flatMap(({ metric, change }) => (metric === 'rate' ? (change?.interval?.low ?? []) : [])),
  );
  const loss = -Math.min(...lows);
  return loss > 0 ? [`Throughput, which is noisier, fell by at most ${percent(loss)} in any load.`] : [];
}

export function sidesText(sides: SuiteReport['sides']): string {
  return sides
    .map(({ label, version }) => (version === null ? label : `${label} (${version})`))
    .join(' and ');
}

export function loadSummary({ state, reason, metrics, shape }: LoadReport): string {
  if (state === 'skipped') return `skipped: ${reason}`;
  return [metrics.map(metricText).join(', '), reason, shape].filter(Boolean).join('; ');
}

export function metricText(one: SuiteMetric): string {
  const { metric, change } = one;
  if (change === undefined) return `${metricTitle(metric)} ${valueText(one, 0)}`;
  const range = change.interval === null ? 'too few pairs' : formatChangeInterval(change.interval);
  return `${metricTitle(metric)} ${formatChange(change.effect)} (${range})`;
}

/** Returns a change with the sign that makes a regression positive. */
export function regressionOf(metric: string, change: number): number {
  return statisticIn(metric).better === 'higher' ? -change : change;
}

export function metricTitle(metric: string): string {
  return metricTitles.get(metric) ?? metric;
}

function valueText({ metric, values }: SuiteMetric, side: number): string {
  const value = values[side]!;
  const { unit } = statisticIn(metric);
  if (unit === 'ops/s') return `${formatRate(value)} ops/s`;
  if (unit === 'ms') return formatLatencyMs(value);
  if (unit === 'share') return percent(value);
  if (unit.startsWith('bytes')) return unit.replace('bytes', formatBytes(value));
  return `${Number(value.toPrecision(3))} ${unit === 's' ? 's' : 'µs'}`;
}

function statisticIn(metric: string): ReturnType<typeof statisticOf> {
  return statisticOf(metric.split('.').at(-1) as StatisticName);
}
