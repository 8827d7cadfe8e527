// The report's section on the store: its identity, its configuration, and the resources that it used under
// the load.
import { formatMetric, type Metric, metricValue, parseMetric } from '../../bench/statistics/index.js';
import type { Results, StoreReport } from '../../results/schema.js';
import { facts, type Html, html, nothing, section } from './html.js';
import { count } from './sections.js';

type Fact = readonly [name: string, value: string | undefined];

/**
 * These metrics are computed by the same code that thresholds and sweeps use, so the numbers agree
 * everywhere.
 */
const costMetrics = {
  store_cpu_us_per_op: 'CPU time per operation',
  store_bytes_per_key: 'memory per key',
  hit_ratio: 'hit ratio',
};

export function storeSection(results: Results): Html {
  const { store } = results;
  if (store === undefined) return nothing;
  const { label, settings, started, command, pinning, problem } = store;
  const costs = knownFacts([...metricFacts(results), ...totalFacts(store)]);
  return section(
    'Store',
    knownFacts([
      ['label', label],
      ['product', store.product ?? 'unknown'],
      ['version', store.version ?? 'unknown'],
      ['instance', started ? 'fresh, started by rkv for this run' : 'already running'],
      ['command', command?.join(' ')],
      ...Object.entries(settings).map(([name, value]): Fact => [spaced(name), value]),
      [
        'CPU pinning',
        pinning === null ? 'none' : `store on ${pinning.store}, generator on ${pinning.generator}`,
      ],
    ]),
    costs.html === '' ? nothing : html`<h3>Resource usage</h3>${costs}`,
    problem === undefined
      ? nothing
      : html`<p>The store's own statistics are missing or incomplete: ${problem}</p>`,
  );
}

/** A value that was not measured is left out, and never shown as zero. */
function knownFacts(all: readonly Fact[]): Html {
  return facts(all.flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])));
}

function metricFacts(results: Results): Fact[] {
  return Object.entries(costMetrics).flatMap(([name, title]): Fact[] => {
    const metric = parseMetric(name) as Metric;
    const value = metricValue(results, metric);
    return typeof value === 'number' ? [[title, formatMetric(value, metric.statistic)]] : [];
  });
}

function totalFacts({ totals }: StoreReport): Fact[] {
  if (totals === undefined) return [];
  const { seconds, cpuUs, receivedBytes, sentBytes, keys, evictions, dataBytes, rssBytes } = totals;
  const shown = (value: number | undefined, format: (value: number) => string) =>
    value === undefined ? undefined : format(value);
  const rate = (value: number | undefined, format: (value: number) => string) =>
    seconds > 0 ? shown(value, (total) => format(total / seconds)) : undefined;
  const traffic = (bytes: number): string => `${sizeText(bytes)}/s, including other clients`;
  return [
    ['CPU usage', rate(cpuUs, (us) => `${Number((us / 1e6).toPrecision(2))} cores`)],
    ['received', rate(receivedBytes, traffic)],
    ['sent', rate(sentBytes, traffic)],
    ['evictions', shown(evictions, count)],
    ['keys at the end', shown(keys, count)],
    ['data size at the end', shown(dataBytes, sizeText)],
    ['resident memory at the end', shown(rssBytes, sizeText)],
  ];
}

function sizeText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1024 ** power).toPrecision(3))} ${units[power]}`;
}

/** Turns `memoryLimit` into `memory limit`. */
function spaced(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}
