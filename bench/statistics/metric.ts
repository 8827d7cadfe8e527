// Named metrics of a run, such as `rate`, `p99`, `get.p99` and `put.service.mean`. Thresholds, comparisons
// and searches all use them. results/metrics.ts has the table of statistics; this file parses names and reads values.

import type { MetricGroup } from '../../results/flaws.js';
import { formatRate, isSupported } from '../../results/format.js';
import { scopeOf, scopeProblem, statisticsOf } from '../../results/metric-scope.js';
import {
  isLatency,
  type LatencyName,
  type MetricUnit,
  type StatisticName,
  statisticNames,
  statistics as table,
} from '../../results/metrics.js';
import type { LatencyStatistics, OperationStatistics, Results } from '../../results/schema.js';
import { formatBytes, formatLatencyMs } from '../../results/text/formats.js';
import { isLowerBound } from '../../results/unanswered.js';
import { outageOf, type Reading, slowestRecoveryOf } from './failover-metrics.js';
import { type LatencyQuantile, latencyQuantiles } from './latency-histogram.js';

export interface Metric {
  /** The canonical name, such as `get.p99`. */
  readonly name: string;
  /** Null means all operations together. */
  readonly operation: string | null;
  /** Response time starts when the operation was due, service time when it was sent. */
  readonly time: 'response' | 'service';
  readonly statistic: StatisticName;
}

/** `operation` is null for the whole run. Without a value, a reader returns undefined or the reason. */
type Reader = (
  own: OperationStatistics,
  results: Results,
  operation: string | null,
) => Reading | number | string | undefined;

/** How each statistic other than a latency is read from a run. */
const readers: Readonly<Record<Exclude<StatisticName, LatencyName>, Reader>> = {
  rate: ({ opsPerSecond }) => opsPerSecond,
  errors: ({ ok, failed }) => ratioOf(failed, ok + failed),
  hit_ratio: (_, results, name) => hitRatio(results, scopeOf(results, name)),
  bytes_per_second: (_, { store, run }) => {
    const { receivedBytes = 0, sentBytes = 0 } = store?.totals ?? {};
    // Some compatible servers report byte counters that never increase.
    return receivedBytes > 0 && sentBytes > 0
      ? ratioOf(receivedBytes + sentBytes, run.measuredSeconds)
      : undefined;
  },
  // Failed operations do not count, so that rejecting requests never makes a store look cheaper.
  store_cpu_us_per_op: ({ ok }, { store }) =>
    store?.totals?.cpuUs ? ratioOf(store.totals.cpuUs, ok) : undefined,
  store_bytes_per_key: (_, { store }) => {
    const { dataBytes = 0, freshDataBytes = Number.POSITIVE_INFINITY, keys = 0 } = store?.totals ?? {};
    return dataBytes > freshDataBytes ? ratioOf(dataBytes - freshDataBytes, keys) : undefined;
  },
  outage: (_, results) => outageOf(results, 'seconds'),
  full_outage: (_, results) => outageOf(results, 'fullSeconds'),
  recovery: (_, results) => slowestRecoveryOf(results),
};

/** `[operation.][response.|service.]statistic`; p999 may also be written p99.9. */
const metricPattern = new RegExp(
  `^(?:(?!(?:response|service)\\.)(.+?)\\.)?(?:(response|service)\\.)?(${statisticNames
    .map((name) => name.replace(/^(p\d\d)(\d+)$/, '$1\\.?$2'))
    .join('|')})$`,
);

/** Parses a metric name. Returns an error message if it is invalid. */
export function parseMetric(text: string): Metric | string {
  const match = metricPattern.exec(text.trim());
  if (match === null)
    return `unknown metric "${text}"; write for example p99 for all operations, get.p99 or get.service.p99 for one. Statistics: ${statisticNames.join(', ')}`;
  const operation = match[1] ?? null;
  const time = match[2] === 'service' ? 'service' : 'response';
  const statistic = match[3]!.replace('.', '') as StatisticName;
  if (match[2] !== undefined && !isLatency(statistic))
    return `"${text}": ${statistic} has no ${match[2]} time; write ${operation === null ? '' : `${operation}.`}${statistic}`;
  if (operation !== null && table[statistic].isOfRun)
    return `"${text}": ${statistic} is measured only for all operations together; write ${statistic}`;
  const parts = [operation, time === 'service' ? 'service' : null, statistic];
  return { name: parts.filter((part) => part !== null).join('.'), operation, time, statistic };
}

/**
 * Returns a metric's value in the unit that `unitOf` names, where a share is between 0 and 1. Returns
 * undefined if the run did not measure the metric, or a message if there is more to say about why.
 */
export function metricValue(results: Results, metric: Metric): number | undefined | string {
  const value = read(results, metric);
  return typeof value === 'object' ? value.value : value;
}

/** Returns the reasons why a metric other than a latency is not exact in this run. */
export function doubtsAbout(results: Results, metric: Metric): Omit<Reading, 'value'> {
  const value = read(results, metric);
  return typeof value === 'object' ? value : {};
}

function read(results: Results, metric: Metric): ReturnType<Reader> {
  const { operation, time, statistic } = metric;
  const statistics = statisticsOf(results, operation);
  if (statistics === undefined) return scopeProblem(results, operation!);
  if (!isLatency(statistic)) return readers[statistic](statistics, results, operation);
  const value = latenciesOf(statistics, time)?.[statistic];
  if (!isLowerBound(statistics, metric)) return value;
  // Results from version 0.1 lack the latencies that include failed operations, but they do record how long
  // the timeouts took.
  const timeoutMs = time === 'response' ? statistics.failedTimeMs?.timeout?.min : undefined;
  return timeoutMs === undefined ? value : Math.max(value ?? 0, timeoutMs);
}

/** Includes operations that got no response, so that giving up on an operation never improves a latency. */
function latenciesOf(statistics: OperationStatistics, time: Metric['time']): LatencyStatistics | null {
  return time === 'service'
    ? (statistics.inclusiveServiceTimeMs ?? statistics.serviceTimeMs)
    : (statistics.inclusiveTimeMs ?? statistics.responseTimeMs);
}

/** Returns the number of latencies behind a metric. */
export function sampleCount(results: Results, { operation, time }: Metric): number {
  const statistics = statisticsOf(results, operation);
  return (statistics && latenciesOf(statistics, time)?.count) ?? 0;
}

/** Returns the sample count if it is too small to support the percentile, and otherwise undefined. */
export function tooFewOperations(results: Results, metric: Metric): number | undefined {
  if (!(metric.statistic in latencyQuantiles)) return undefined;
  const count = sampleCount(results, metric);
  return isSupported(metric.statistic as LatencyQuantile, count) ? undefined : count;
}

export function wholeRunMetric(statistic: StatisticName): Metric {
  return { name: statistic, operation: null, time: 'response', statistic };
}

export function groupOf({ statistic, time }: Metric): MetricGroup {
  return time === 'service' ? 'service-time' : table[statistic].group;
}

export function unitOf(statistic: StatisticName): MetricUnit {
  return table[statistic].unit;
}

export function isHigherBetter({ statistic }: Metric): boolean {
  return table[statistic].better === 'higher';
}

/** Faults are measured in steps of 100 ms, so shorter times cannot be told from zero. */
const failoverSecondsMin = 0.05;

/** Prepares a value for a ratio. A failover without an outage is a result, and needs a logarithm like any other. */
export function comparableValue(value: number, { statistic }: Metric): number {
  return table[statistic].group === 'failover' ? Math.max(value, failoverSecondsMin) : value;
}

/** Formats a value with its unit. */
export function formatMetric(value: number, statistic: StatisticName): string {
  switch (unitOf(statistic)) {
    case 'ops/s':
      return `${formatRate(value)} ops/s`;
    case 'share':
      return `${significant(value * 100)}%`;
    case 'ms':
      return formatLatencyMs(value);
    case 's':
      return value > 0 && value < 0.1 ? '<0.1 s' : `${significant(value)} s`;
    case 'us/op':
      return formatLatencyMs(value / 1000);
    case 'bytes':
      return formatBytes(value);
    case 'bytes/s':
      return `${formatBytes(value)}/s`;
  }
}

/** Formats a value and appends the sample count if it is too small, as in `1.2 ms of 22`. */
export function formatMetricOf(value: number, statistic: StatisticName, tooFew: number | undefined): string {
  return `${formatMetric(value, statistic)}${tooFew === undefined ? '' : ` of ${tooFew.toLocaleString('en-US')}`}`;
}

/** Matches the names of driver operations and store commands that read one value. */
const readNames = /^(get|get_own_puts|get_or_put|read|getex|getdel|hget|gets|gat|gats|mg)$/i;

/**
 * Returns the share of successful reads that found a value. For the whole run, only operations that are known
 * to be reads count. A custom command or a sequence of steps also counts if `only` names it.
 */
function hitRatio({ config, operations, groups }: Results, only: string | null): number | undefined {
  let [reads, misses] = [0, 0];
  for (const { name, operation = name, command, steps, outcomes } of config.operations) {
    const isInGroup = groups?.some((group) => group.name === only && group.operations.includes(name));
    if (only !== null && name !== only && !isInGroup) continue;
    // A read of several keys counts once for each key.
    const { lookups = 0, lookupMisses = 0 } = operations[name] ?? {};
    [reads, misses] = [reads + lookups, misses + lookupMisses];
    if (lookups > 0) continue;
    const isCustom = command !== undefined || steps !== undefined;
    const verb = command === undefined ? operation : ([command].flat(2)[0]?.trim().split(/\s/)[0] ?? '');
    const isRead = steps === undefined && readNames.test(verb);
    if (!isRead && !(isCustom && only === name)) continue;
    // If the configuration counts misses as another outcome, the results cannot distinguish misses from hits.
    if ((outcomes?.missing ?? config.outcomes?.missing ?? 'missing') !== 'missing') return undefined;
    reads += operations[name]?.ok ?? 0;
    misses += operations[name]?.missing ?? 0;
  }
  return ratioOf(reads - misses, reads);
}

function ratioOf(part: number, whole: number): number | undefined {
  return whole === 0 ? undefined : part / whole;
}

function significant(value: number): string {
  return String(Number(value.toPrecision(3)));
}
