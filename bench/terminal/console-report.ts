// The report that a run prints at its end: the tutorial's two lines, a table, throughput and 99th percentile, the verdict,
// what else was found, and the folder of the files.

import { type Conclusion, notableChecks } from '../../results/checks.js';
import { counted, formatRate, isSupported, oneLine, type Percentile, percent } from '../../results/format.js';
import type {
  AgentReport,
  LatencyStatistics,
  OperationStatistics,
  Results,
  Verdict,
} from '../../results/schema.js';
import { isLowerBound, unansweredNotes } from '../../results/unanswered.js';
import { faultLines } from '../faults/fault-report.js';
import { coloursFor, formatBytes, formatCount, formatLatencyMs, formatPercentileMs } from '../formats.js';
import { missAdvice } from '../verdict/judge-store.js';
import { checkLines, headlineLine } from './check-lines.js';
import { textTable } from './text-table.js';

const pc = coloursFor(process.stdout);

/** With a higher share of reads that find nothing, the report says how to write the keys first. */
const missShareMax = 0.5;

/** The table's columns after the name of the operation. A latency is blank where nothing succeeded. */
const columns: readonly (readonly [heading: string, cell: (statistics: OperationStatistics) => string])[] = [
  [
    'ok',
    ({ ok, missing }) =>
      missing > 0 ? `${formatCount(ok)} (${formatCount(missing)} missing)` : formatCount(ok),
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

/** A percentile that stands by itself; with the number of operations where they are too few for it. */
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
    '',
    ...scheduleLines(results),
    '',
    `${pc.bold(`${formatRate(total.opsPerSecond)} ops/s`)}   ${pc.bold(percentileText(total.responseTimeMs, 'p99'))}${isLowerBound(total, { time: 'response', statistic: 'p99' }) ? ' (successful operations only)' : ''}`,
    (verdict.kind === 'VALID' ? pc.green : pc.yellow)(`Verdict: ${verdict.kind}`),
    ...verdict.reasons.map(indented),
    ...faultLines(results.faults).map((line) => (line.startsWith(' ') ? indented(line) : line)),
    ...verificationLines(results),
    ...(conclusion === undefined ? [] : checkSection(conclusion)),
    ...sinkLines(results),
    ...serverMetricsLines(results),
    ...recordedLines(results, folder),
    ...storeDataLines(results),
    ...unwrittenLines(results),
    generatorLine(results),
    ...(results.generator.agents ?? []).map(agentLine),
    `Files: ${folder}`,
  ].join('\n');
}

/** A line with texts from outside among our own. */
function indented(line: string): string {
  return `  ${oneLine(line, 1000)}`;
}

/** What to do about a run that cannot be trusted comes before all figures; the reasons follow behind them. */
function warning({ kind, reasons }: Verdict): string[] {
  if (kind === 'VALID') return [];
  const [mend = ''] = (reasons[0] ?? '').split(': ');
  return [pc.yellow(`${kind}: ${mend.charAt(0).toLowerCase()}${mend.slice(1)}`)];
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

/** Reads that find nothing cost a store less than others, or more. Nearly all of them are a reason of the verdict. */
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

/** How the load followed its schedule; of a closed loop, what its latencies leave out. */
function scheduleLines({ schedule, generator, total }: Results): string[] {
  if (schedule === undefined || schedule === null)
    return [
      'Closed loop: a slow store gets fewer requests, which hides waiting times. Use --rate to measure them.',
    ];
  const { scheduleLagMs: lag } = generator;
  const parts = [
    `offered ${formatRate(schedule.offeredPerSecond)}/s, achieved ${formatRate(schedule.achievedPerSecond)}/s`,
    ...(schedule.dropped > 0 ? [`${formatCount(schedule.dropped)} never started`] : []),
    ...(schedule.backlog > 0 ? [`${formatCount(schedule.backlog)} still waiting at the end`] : []),
    `operations waited for a worker ${Math.round(schedule.limitedShare * 100)} % of the time`,
    ...(lag === null ? [] : [`started late by ${percentileText(lag, 'p50')}, ${percentileText(lag, 'p99')}`]),
  ];
  const { serviceTimeMs: service } = total;
  return [
    `Schedule: ${parts.join('; ')}`,
    ...(service === null
      ? []
      : [
          `Latencies count from the scheduled start. Counted from the send: ${percentileText(service, 'p50')}, ${percentileText(service, 'p99')}`,
        ]),
  ];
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
  const age = `median age ${formatLatencyMs(ageMs.p50)}, maximum ${formatLatencyMs(ageMs.max)}`;
  return [
    `${history}; ${counted(staleReads, 'stale read')} (${percent(share)}), ${age}, up to ${counted(versionsBehind.max, 'version')} behind`,
  ];
}

/** Sinks that missed something; the figures of the run are complete all the same. */
function sinkLines({ sinks = [] }: Results): string[] {
  return sinks
    .filter(({ problem }) => problem !== null)
    .map(({ sink, failed, problem }) =>
      pc.yellow(`Sink ${sink} failed ${formatCount(failed)} times: ${oneLine(problem!)}`),
    );
}

/** Pages of metrics that could not be read, or not whole. */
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

/** What became of the data in the store. */
export function storeDataLines({
  cleanUp,
  teardownProblem,
}: Pick<Results, 'cleanUp' | 'teardownProblem'>): string[] {
  const lines = teardownProblem === undefined ? [] : [pc.red(`teardown: ${oneLine(teardownProblem)}`)];
  if (cleanUp === undefined) return lines;
  const { keyPrefix, deleted, problem } = cleanUp;
  if (problem === null)
    return [...lines, `Deleted ${formatCount(deleted)} keys that begin with ${keyPrefix}`];
  const left = `Keys that begin with ${keyPrefix} are left in the store (${oneLine(problem)}); delete them yourself`;
  return [...lines, pc.red(left)];
}

function recordedLines(results: Results, folder: string): string[] {
  const { recorded } = results;
  if (recorded === undefined) return [];
  const what = `${recorded.isWhole ? '' : 'the first '}${formatCount(recorded.operations)} operations`;
  return [`Recorded ${what}. To run them again: rkv bench replay ${folder} ${endpointFlags(results)}`.trim()];
}

/** The flags that name the store of a run; empty where it had no address, or rkv started it. */
export function endpointFlags({ config, target }: Results): string {
  if (config.cluster !== undefined) return '';
  return target.endpoints.map((endpoint) => `--endpoint ${endpoint}`).join(' ');
}

/** Files that are missing or incomplete, apart from those that were `reported` before. */
export function unwrittenLines({ unwritten = [] }: Results, reported: Results['unwritten'] = []): string[] {
  const isNew = ({ file }: { file: string }): boolean => !reported.some((one) => one.file === file);
  return unwritten.filter(isNew).map(({ file, reason }) => pc.red(`Incomplete file: ${file}: ${reason}`));
}

function generatorLine({ generator }: Results): string {
  const busy = Math.round(generator.loadThreadUtilization * 100);
  return `Generator: ${generator.cpuUsPerOp.toFixed(2)} µs CPU per operation, load threads up to ${busy} % busy, memory ${formatBytes(generator.rssBytesEnd)}`;
}

function agentLine(agent: AgentReport): string {
  const { name, workers, loadThreadUtilization, scheduleLagMs, startLateMs, clockUncertaintyMs, lost } =
    agent;
  const parts = [
    `${workers} ${workers === 1 ? 'worker' : 'workers'}`,
    `load threads up to ${Math.round(loadThreadUtilization * 100)} % busy`,
    ...(scheduleLagMs === null ? [] : [`started late by ${percentileText(scheduleLagMs, 'p99')}`]),
    `began ${startLateMs.toFixed(1)} ms late (clock ±${clockUncertaintyMs.toFixed(1)} ms)`,
    ...(lost === null ? [] : [`lost after ${(lost.afterMs / 1000).toFixed(1)} s`]),
  ];
  return `Agent ${name}: ${parts.join(', ')}`;
}
