// Formats a run as Markdown for pull requests and tickets: the verdict and two headline numbers, a table of
// operations, and how to reproduce the run. Text from users and stores is escaped, so it cannot inject
// markup.

import { notableChecks, outcomeLabel } from '../../results/checks.js';
import { formatRate, isSupported, type Percentile } from '../../results/format.js';
import type { OperationStatistics, Results } from '../../results/schema.js';
import { describeFailover, describeUpdates } from '../../results/text/describe-failover.js';
import { faultRules, faultTable, faultTableNotes } from '../../results/text/fault-text.js';
import { formatCount, formatLatencyMs, formatPercentileMs } from '../../results/text/formats.js';
import { codeSpan, markdownTable, markdownText } from '../../results/text/markdown.js';
import { unansweredNotes } from '../../results/unanswered.js';
import { describeMode } from '../config/describe-load.js';
import { conclusionOf } from '../judge/conclude-run.js';
import { describeSpec, type GeneratorSpec } from '../workload/generators/index.js';
import { startText } from './terminal/text-table.js';

export function runMarkdown(results: Results): string {
  const { run, verdict, errors } = results;
  const conclusion = conclusionOf(results);
  const reasons = verdict.kind === 'VALID' ? [] : verdict.reasons;
  return [
    `### ${headline(results)}`,
    '',
    `**${markdownText(conclusion.headline)}**`,
    '',
    ...reasons.map((reason) => `> ${markdownText(reason)}  `),
    ...(reasons.length > 0 ? [''] : []),
    ...(run.note === undefined ? [] : [markdownText(run.note), '']),
    ...failoverLines(results),
    ...markdownTable([
      ['operation', ...columns.map(([heading]) => heading)],
      ...[...Object.entries(results.operations), ['all', results.total] as const].map(
        ([name, statistics]) => [
          name === 'all' ? name : codeSpan(name),
          ...columns.map(([, cell]) => cell(statistics)),
        ],
      ),
    ]),
    '',
    ...facts(results).map(([name, value]) => `- ${name}: ${value}`),
    ...notableChecks(conclusion)
      .filter(({ kind, required }) => kind !== 'verdict' && (kind !== 'recovery' || required))
      .map(
        (check) => `- ${codeSpan(check.name)}: **${outcomeLabel(check)}** (${markdownText(check.reason)})`,
      ),
    ...unansweredNotes(results).map((note) => `- ${markdownText(note)}`),
    ...errors.map(
      ({ operation, code: reason, count }) =>
        `- ${formatCount(count)} × ${codeSpan(operation)} failed: ${codeSpan(reason)}`,
    ),
  ].join('\n');
}

function failoverLines(results: Results): string[] {
  const { faults = [] } = results;
  const bullets = [...describeFailover(results), ...describeUpdates(results.verification)].map(
    ({ name, text, isMain }) =>
      isMain ? `- **${name}: ${markdownText(text)}**` : `- ${name}: ${markdownText(text)}`,
  );
  const table = markdownTable(faultTable(faults).map((row) => row.map(markdownCell)));
  const notes = [...faultTableNotes(faults), faultRules].map(markdownText).join(' ');
  return [
    ...(bullets.length > 0 ? [...bullets, ''] : []),
    ...(faults.length > 0 ? [...table, '', notes, ''] : []),
  ];
}

/** `markdownTable` escapes `|` itself. */
function markdownCell(text: string): string {
  return text.split('|').map(markdownText).join('|');
}

function headline(results: Results): string {
  const { run, total, verdict } = results;
  const p99 = total.responseTimeMs === null ? [] : [`p99 ${percentileText(total, 'p99')}`];
  const name = codeSpan(run.name ?? run.id);
  return `${name}: ${[`${formatRate(total.opsPerSecond)} ops/s`, ...p99, verdict.kind].join(', ')}`;
}

const columns: readonly (readonly [heading: string, cell: (statistics: OperationStatistics) => string])[] = [
  [
    'ok',
    ({ ok, mismatched }) => formatCount(ok) + (mismatched ? ` (${formatCount(mismatched)} mismatched)` : ''),
  ],
  ['failed', ({ failed }) => formatCount(failed)],
  ['ops/s', ({ opsPerSecond }) => formatRate(opsPerSecond)],
  latencyColumn('p50', 'p50'),
  latencyColumn('p99', 'p99'),
  latencyColumn('p99.9', 'p999'),
  ['max', ({ responseTimeMs }) => (responseTimeMs === null ? '–' : formatLatencyMs(responseTimeMs.max))],
];

function latencyColumn(heading: string, field: Percentile) {
  return [heading, (statistics: OperationStatistics) => percentileText(statistics, field)] as const;
}

/** Formats a percentile, adding the sample count if there are few samples. */
function percentileText({ responseTimeMs }: OperationStatistics, field: Percentile): string {
  if (responseTimeMs === null) return '–';
  const { count } = responseTimeMs;
  const text = formatPercentileMs(responseTimeMs[field]);
  return isSupported(field, count) ? text : `${text} of ${formatCount(count)}`;
}

function facts({ run, config, target, machine, versions }: Results): [name: string, value: string][] {
  const { schedule, thinkTime } = config;
  const mode = schedule
    ? ({ kind: 'rate', schedule } as const)
    : ({ kind: 'max', thinkTime: thinkTime ?? null } as const);
  const workers =
    config.concurrentWorkers === 1 ? '1 worker' : `${formatCount(config.concurrentWorkers)} workers`;
  const loop = schedule ? 'open loop' : 'closed loop';
  const spec = (given: unknown): string => codeSpan(describeSpec(given as GeneratorSpec));
  return [
    ['load', `${workers}, ${loop}, ${describeMode(mode)}, ${Number(run.measuredSeconds.toPrecision(3))} s`],
    ['keys and values', `${spec(config.keyGenerator)}, ${spec(config.valueGenerator)}`],
    ['store', codeSpan(target.description)],
    ['machine', codeSpan(`${machine.cpu}, ${machine.cpus} cores, ${machine.os}`)],
    ['versions', codeSpan(`rkv ${versions.rkv}, Node.js ${versions.node}`)],
    ...(versions.commit == null ? [] : [['commit', codeSpan(versions.commit)] as [string, string]]),
    ...(run.tags === undefined || run.tags.length === 0
      ? []
      : [['tags', run.tags.map(codeSpan).join(', ')] as [string, string]]),
    ['run', `${codeSpan(run.id)}, ${startText(run.startedAt)}`],
  ];
}
