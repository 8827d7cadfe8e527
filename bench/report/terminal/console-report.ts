// Renders the report that a run prints when it ends.

import { type Conclusion, notableChecks } from '../../../results/checks.js';
import {
  counted,
  formatRate,
  isSupported,
  oneLine,
  type Percentile,
  percent,
} from '../../../results/format.js';
import type {
  AgentReport,
  LatencyStatistics,
  OperationStatistics,
  Results,
  Verdict,
} from '../../../results/schema.js';
import { describeFailover, describeUpdates } from '../../../results/text/describe-failover.js';
import {
  detailedFaultsMax,
  faultLines,
  faultRules,
  faultTable,
  faultTableNotes,
} from '../../../results/text/fault-text.js';
import {
  coloursFor,
  formatBytes,
  formatCount,
  formatLatencyMs,
  formatPercentileMs,
} from '../../../results/text/formats.js';
import { isLowerBound, unansweredNotes } from '../../../results/unanswered.js';
import { missAdvice } from '../../judge/judge-store.js';
import { formatMetric, metricValue, parseMetric } from '../../statistics/index.js';
import { checkLines, headlineLine } from './check-lines.js';
import { textTable } from './text-table.js';

const pc = coloursFor(process.stdout);

/** Above this share of misses, the report suggests preloading. */
const missShareMax = 0.5;

/** The table's columns after the operation name. A latency is a dash if nothing succeeded. */
const columns: readonly (readonly [heading: string, cell: (statistics: OperationStatistics) => string])[] = [
  [
    'ok',
    ({ ok, missing, mismatched = 0 }) => {
      const parts = Object.entries({ missing, mismatched }).filter(([, count]) => count > 0);
      const details = parts.map(([name, count]) => `${formatCount(count)} ${name}`).join(', ');
      return details === '' ? formatCount(ok) : `${formatCount(ok)} (${details})`;
    },
  ],
  ['failed', ({ failed }) => formatCount(failed)],
  ['ops/s', ({ opsPerSecond }) => formatRate(opsPerSecond)],
  latencyColumn('min', 'min'),
  latencyColumn('mean', 'mean'),
  latencyColumn('p50', 'p50'),
  latencyColumn('p95', 'p95'),
  latencyColumn('p99', 'p99'),
  latencyColumn('p99.9', 'p999'),
  latencyColumn('max', 'max'),
];

function latencyColumn(heading: string, field: Percentile | 'min' | 'mean' | 'max') {
  const cell = ({ responseTimeMs }: OperationStatistics): string => {
    if (responseTimeMs === null) return '-';
    const value = responseTimeMs[field];
    if (field === 'min' || field === 'mean' || field === 'max') return formatLatencyMs(value);
    return isSupported(field, responseTimeMs.count) ? formatPercentileMs(value) : '-';
  };
  return [heading, cell] as const;
}

/** Formats a percentile, with the number of operations if there are too few to support it. */
function percentileText(latencies: LatencyStatistics | null, field: Percentile): string {
  if (latencies === null) return `${field} -`;
  const { count } = latencies;
  const of = isSupported(field, count) ? '' : ` (of ${counted(count, 'operation')})`;
  return `${field} ${formatPercentileMs(latencies[field])}${of}`;
}

export function renderReport(results: Results, folder: string): string {
  const { total, verdict, conclusion } = results;
  return [
    ...(conclusion === undefined ? [] : [headlineLine(conclusion)]),
    ...warning(verdict),
    headline(results),
    ...errorLines(results),
    '',
    ...table(results),
    ...unansweredNotes(results).map((note) => pc.yellow(note)),
    ...missLines(results),
    ...retryLines(results),
    '',
    ...scheduleLines(results),
    '',
    `${pc.bold(`${formatRate(total.opsPerSecond)} ops/s`)}   ${pc.bold(percentileText(total.responseTimeMs, 'p99'))}${isLowerBound(total, { time: 'response', statistic: 'p99' }) ? ' (successful operations only)' : ''}`,
    (verdict.kind === 'VALID' ? pc.green : pc.yellow)(`Verdict: ${verdict.kind}`),
    ...verdict.reasons.map(indented),
    ...failoverLines(results),
    ...faultSection(results),
    ...verificationLines(results),
    ...updateLines(results),
    ...proofLines(results),
    ...(conclusion === undefined ? [] : checkSection(conclusion)),
    ...sinkLines(results),
    ...serverMetricsLines(results),
    ...recordedLines(results, folder),
    ...storeDataLines(results),
    ...unwrittenLines(results),
    ...storeLines(results),
    generatorLine(results),
    ...(results.generator.agents ?? []).map(agentLine),
    `Files: ${folder}`,
  ].join('\n');
}

/** Indents a line that may contain text from a store or driver. */
function indented(line: string): string {
  return `  ${oneLine(line, 1000)}`;
}

/**
 * Returns the warning that is printed above the numbers of an untrustworthy run. The full list of reasons is
 * printed below the numbers.
 */
function warning({ kind, reasons }: Verdict): string[] {
  if (kind === 'VALID') return [];
  const [finding = ''] = (reasons[0] ?? '').split(/\. (?=[A-Z])/);
  return [pc.yellow(`${kind}: ${oneLine(finding)}`)];
}

function headline({ run }: Results): string {
  if (run.end === 'completed' || run.end === 'all-workers-stopped') return 'Benchmark finished';
  const by = run.end === 'aborted' ? ' by the driver' : '';
  const why = run.abortReason === undefined ? run.end : `${run.end}${by}: ${oneLine(run.abortReason)}`;
  return pc.yellow(`Benchmark ended early (${why}) after ${run.measuredSeconds.toFixed(1)} s`);
}

function errorLines({ errors }: Results): string[] {
  if (errors.length === 0) return ['No Errors'];
  return [
    pc.red('Total Errors:'),
    ...errors.map(({ operation, code, definite, count, example }) => {
      const effect = definite ? 'no effect' : 'effect unknown';
      return `  ${operation} ${oneLine(code)}: ${formatCount(count)} (${effect}; ${oneLine(example)})`;
    }),
  ];
}

function table({ operations, total }: Results): string[] {
  const rows = [...Object.entries(operations), ['all', total] as const].map(([name, statistics]) => [
    name,
    ...columns.map(([, cell]) => cell(statistics)),
  ]);
  return textTable([['operation', ...columns.map(([heading]) => heading)], ...rows], [0]);
}

/**
 * Reports operations whose reads often miss, because a miss and a hit cost the store different amounts of
 * work. The verdict already covers runs where nearly all reads miss.
 */
function missLines({ operations, verdict, config }: Results): string[] {
  return Object.entries(operations)
    .filter(([name, { ok, missing }]) => {
      const isSaid = verdict.reasons.some((reason) => reason.includes(`reads of ${name} found nothing`));
      return missing > missShareMax * ok && !isSaid;
    })
    .map(([name, { ok, missing }]) =>
      pc.yellow(
        `${formatCount(missing)} of ${formatCount(ok)} reads of ${name} found nothing. ${missAdvice(name, config)}.`,
      ),
    );
}

/**
 * Describes how well an open loop kept its schedule, or warns about coordinated omission in a closed loop.
 */
function scheduleLines({ schedule, generator, total }: Results): string[] {
  if (schedule === undefined || schedule === null)
    return [
      'Closed loop: a slow store gets fewer requests, which hides queueing (coordinated omission). Use --rate to measure it.',
    ];
  const { scheduleLagMs: lag } = generator;
  const parts = [
    `offered ${formatRate(schedule.offeredPerSecond)}/s, achieved ${formatRate(schedule.achievedPerSecond)}/s`,
    ...(schedule.dropped > 0 ? [`${formatCount(schedule.dropped)} never started`] : []),
    ...(schedule.backlog > 0 ? [`${formatCount(schedule.backlog)} still waiting at the end`] : []),
    `operations waited for a worker ${Math.round(schedule.limitedShare * 100)}% of the time`,
    ...(lag === null ? [] : [`started late by ${percentileText(lag, 'p50')}, ${percentileText(lag, 'p99')}`]),
  ];
  const { serviceTimeMs: service } = total;
  return [
    `Schedule: ${parts.join('; ')}`,
    ...(service === null
      ? []
      : [
          `Latencies are measured from the scheduled start. Service time: ${percentileText(service, 'p50')}, ${percentileText(service, 'p99')}`,
        ]),
  ];
}

function retryLines({ total: { retried = 0 } }: Results): string[] {
  if (retried === 0) return [];
  return [
    `${counted(retried, 'attempt')} retried or redirected. Response times include them; "failed" does not.`,
  ];
}

function failoverLines(results: Results): string[] {
  return describeFailover(results).map(({ name, text, isBad, isMain }) => {
    const line = `${name}: ${oneLine(text, 1000)}`;
    return (isBad ? pc.red : String)(isMain ? pc.bold(line) : line);
  });
}

function faultSection({ faults = [] }: Results): string[] {
  if (faults.length === 0) return [];
  const rows = faultTable(faults).map((row) => row.map((cell) => oneLine(cell)));
  const lines =
    faults.length <= detailedFaultsMax
      ? faultLines(faults).map((line) => (line.startsWith(' ') ? indented(line) : line))
      : [
          'Faults:',
          ...[...textTable(rows, [1, 2, 5]), ...faultTableNotes(faults)].map((line) => `  ${line}`),
        ];
  return [...lines, pc.dim(`  ${faultRules}`)];
}

/** The verdict and the recovery from faults have their own sections. */
function checkSection(conclusion: Conclusion): string[] {
  const checks = notableChecks(conclusion).filter(
    ({ kind, required }) => kind === 'threshold' || kind === 'guarantee' || (kind === 'recovery' && required),
  );
  return checks.length === 0 ? [] : ['Checks:', ...checkLines(checks)];
}

function verificationLines({ verification }: Results): string[] {
  if (verification === undefined) return [];
  const { keys, reads, writes, staleness } = verification;
  const { staleReads, share, ageMs, versionsBehind } = staleness;
  const history = `Verification: ${counted(reads, 'read')} and ${counted(writes, 'write')} of ${counted(keys, 'key')}`;
  if (ageMs === null || versionsBehind === null)
    return [reads === 0 ? history : `${history}; no stale reads`];
  const age = `age p50 ${formatLatencyMs(ageMs.p50)}, p99 ${formatLatencyMs(ageMs.p99)}, max ${formatLatencyMs(ageMs.max)}`;
  return [
    `${history}; ${counted(staleReads, 'stale read')} (${percent(share)}), ${age}, up to ${counted(versionsBehind.max, 'version')} behind`,
  ];
}

/** Reports what verification found for `cas` and `incr`. */
function updateLines({ verification }: Results): string[] {
  return describeUpdates(verification).map(({ name, text }) => `  ${name}: ${text}`);
}

function proofLines({ verification }: Results): string[] {
  return (verification?.proofs ?? []).map(
    ({ kind, key, sentence }) =>
      `  First ${oneLine(kind)} violation, on key ${oneLine(key, 60)}: ${oneLine(sentence)}`,
  );
}

/** Reports sinks that missed data. The run's result files are still complete. */
function sinkLines({ sinks = [] }: Results): string[] {
  return sinks
    .filter(({ problem }) => problem !== null)
    .map(({ sink, failed, problem }) =>
      pc.yellow(`Sink ${sink} failed ${formatCount(failed)} times: ${oneLine(problem!)}`),
    );
}

/** Reports metrics endpoints that could not be read completely. */
function serverMetricsLines({ serverMetrics = [] }: Results): string[] {
  return serverMetrics.flatMap(({ url, series, leftOut, failed, problem }) => [
    ...(leftOut > 0
      ? [
          pc.yellow(
            `Metrics of ${url}: measurements.csv has the first ${formatCount(series)} series, and ${formatCount(leftOut)} were left out.`,
          ),
        ]
      : []),
    ...(problem === null
      ? []
      : [pc.yellow(`Metrics of ${url} could not be read ${formatCount(failed)} times: ${oneLine(problem)}`)]),
  ]);
}

/** Reports the result of the cleanup and teardown. */
export function storeDataLines({
  cleanUp,
  teardownProblem,
}: Pick<Results, 'cleanUp' | 'teardownProblem'>): string[] {
  const lines = teardownProblem === undefined ? [] : [pc.red(`teardown: ${oneLine(teardownProblem)}`)];
  if (cleanUp === undefined) return lines;
  const { keyPrefix, deleted, problem } = cleanUp;
  if (problem === null)
    return [...lines, `Deleted ${formatCount(deleted)} keys that begin with ${keyPrefix}`];
  const left = `Keys that begin with ${keyPrefix} are left in the store (${oneLine(problem)}); delete them manually`;
  return [...lines, pc.red(left)];
}

function recordedLines(results: Results, folder: string): string[] {
  const { recorded } = results;
  if (recorded === undefined) return [];
  const what = `${recorded.isWhole ? '' : 'the first '}${formatCount(recorded.operations)} operations`;
  return [`Recorded ${what}. To run them again: rkv bench replay ${folder} ${endpointFlags(results)}`.trim()];
}

/**
 * Returns the flags that select a run's store. Empty if the store had no address or was the bundled cluster.
 */
export function endpointFlags({ config, target, store }: Results): string {
  if (store?.command !== undefined) return `--store ${shellWord(store.command.map(shellWord).join(' '))}`;
  if (config.cluster !== undefined) return '';
  return target.endpoints.map((endpoint) => `--endpoint ${endpoint}`).join(' ');
}

function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`;
}

/** Reports missing or incomplete files, except those that were already `reported`. */
export function unwrittenLines({ unwritten = [] }: Results, reported: Results['unwritten'] = []): string[] {
  const isNew = ({ file }: { file: string }): boolean => !reported.some((one) => one.file === file);
  return unwritten.filter(isNew).map(({ file, reason }) => pc.red(`Incomplete file: ${file}: ${reason}`));
}

function storeLines(results: Results): string[] {
  const { store } = results;
  if (store?.product == null) return [];
  const cost = (name: string, what: string): string[] => {
    const metric = parseMetric(name);
    if (typeof metric === 'string') return [];
    const value = metricValue(results, metric);
    return typeof value === 'number' ? [`${formatMetric(value, metric.statistic)} ${what}`] : [];
  };
  const { rssBytes, evictions, dataBytes = 0, freshDataBytes = 0 } = store.totals ?? {};
  // With less than 1 MB of data, the store's fixed allocations would dominate the size per key.
  const hasEnoughData = dataBytes - freshDataBytes > 1e6;
  const parts = [
    `${store.product} ${store.version ?? ''}`.trim(),
    ...cost('store_cpu_us_per_op', 'CPU per operation'),
    ...(rssBytes === undefined ? [] : [`memory ${formatBytes(rssBytes)}`]),
    ...(hasEnoughData ? cost('store_bytes_per_key', 'per key') : []),
    ...(evictions ? [counted(evictions, 'eviction')] : []),
    ...(store.pinning === null ? [] : [`pinned to CPUs ${store.pinning.store}`]),
  ];
  return [`Store: ${parts.join(', ')}`];
}

function generatorLine({ generator }: Results): string {
  const busy = Math.round(generator.loadThreadUtilization * 100);
  return `Generator: ${generator.cpuUsPerOp.toFixed(2)} µs CPU per operation, load threads up to ${busy}% busy, memory ${formatBytes(generator.rssBytesEnd)}`;
}

function agentLine(agent: AgentReport): string {
  const { name, workers, loadThreadUtilization, scheduleLagMs, startLateMs, clockUncertaintyMs, lost } =
    agent;
  const parts = [
    `${workers} ${workers === 1 ? 'worker' : 'workers'}`,
    `load threads up to ${Math.round(loadThreadUtilization * 100)}% busy`,
    ...(scheduleLagMs === null ? [] : [`started late by ${percentileText(scheduleLagMs, 'p99')}`]),
    `began ${startLateMs.toFixed(1)} ms late (clock ±${clockUncertaintyMs.toFixed(1)} ms)`,
    ...(lost === null ? [] : [`lost after ${(lost.afterMs / 1000).toFixed(1)} s`]),
  ];
  return `Agent ${name}: ${parts.join(', ')}`;
}
