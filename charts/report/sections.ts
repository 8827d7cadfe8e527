// The report's tables and lists, built from results.json. Sections that do not apply to a run are omitted.

import { notableChecks, outcomeLabel } from '../../results/checks.js';
import { counted, formatRate, isSupported, type Percentile } from '../../results/format.js';
import type { RunTables } from '../../results/read-run.js';
import { recoveryOf } from '../../results/recovery-checks.js';
import type { FaultReport, LatencyStatistics, OperationStatistics, Results } from '../../results/schema.js';
import { describeFailover, describeUpdates } from '../../results/text/describe-failover.js';
import { detailedFaultsMax, faultRules, faultTable, faultTableNotes } from '../../results/text/fault-text.js';
import { outageValue } from '../../results/text/outage-text.js';
import { isLowerBound, unansweredNotes } from '../../results/unanswered.js';
import { formatLatency } from '../axes.js';
import { toneOf } from '../page/page-run.js';
import { facts, type Html, html, nothing, section, table } from './html.js';

/** The summary above the chart: the conclusion, then throughput, p99 and the kind of verdict. */
export function summarySection(results: Results): Html {
  const { verdict, total, conclusion } = results;
  const p99 = total.responseTimeMs;
  const hasP99 =
    p99 !== null &&
    isSupported('p99', p99.count) &&
    !isLowerBound(total, { time: 'response', statistic: 'p99' });
  return html`${conclusion === undefined ? nothing : html`<p class="conclusion outcome ${toneOf(conclusion)}">${conclusion.headline}</p>`}
<div class="headline">
<span><strong>${formatRate(total.opsPerSecond)}</strong> operations per second</span>
${hasP99 ? html`<span><strong>${formatMs(p99.p99)}</strong> p99 latency</span>` : nothing}
${total.failed === 0 ? nothing : html`<span class="bad"><strong class="bad">${count(total.failed)}</strong> failed</span>`}
<span><strong class="${verdict.kind === 'VALID' ? '' : 'bad'}">${verdict.kind}</strong> <a href="#verdict">measurement verdict</a></span>
</div>${failoverFacts(results)}`;
}

function failoverFacts(results: Results): Html {
  const items = describeFailover(results).map(
    ({ name, text, isMain, isBad }) =>
      html`<dt>${name}</dt><dd class="${isMain ? 'main' : ''} ${isBad ? 'bad' : ''}">${text}</dd>`,
  );
  return items.length === 0 ? nothing : html`<dl class="failover">${items}</dl>`;
}

export function verdictSection({ verdict, steadyState }: Results): Html {
  const isValid = verdict.kind === 'VALID';
  const untested = steadyState?.notTested;
  return section(
    'Verdict',
    html`<div class="verdict ${isValid ? 'good' : 'bad'}"><strong>${verdict.kind}</strong>${isValid ? ': no problem with the measurement was found' : ''}
<ul>${verdict.reasons.map((reason) => html`<li>${reason}</li>`)}</ul></div>`,
    typeof untested === 'string' ? html`<p>Steady state was not tested: ${untested}.</p>` : nothing,
  );
}

export function operationsSection({ total, operations, config }: Results): Html {
  const named: [string, OperationStatistics][] = [...Object.entries(operations), ['all', total]];
  const rows = (of: 'responseTimeMs' | 'serviceTimeMs'): string[][] =>
    named.map(([name, statistics]) => [name, ...counts(statistics), ...latencies(statistics[of])]);
  const headings = ['operation', 'ok', 'missing', 'failed', 'ops/s', ...percentileNames];
  const failed = failedRows(named);
  return section(
    'Operations',
    html`<h3>${config.mode === 'rate' ? 'Response times (from the scheduled start)' : 'Latencies'}</h3>`,
    table(headings, rows('responseTimeMs')),
    ...unansweredNotes({ operations }).map((note) => html`<p class="bad">${note}</p>`),
    ...(config.mode === 'rate'
      ? [html`<h3>Service times (from sending the request)</h3>`, table(headings, rows('serviceTimeMs'))]
      : []),
    ...(failed.length > 0
      ? [
          html`<h3>Latencies of failed operations</h3>`,
          table(['operation', 'ended as', 'count', ...percentileNames], failed),
        ]
      : []),
  );
}

function counts({ ok, missing, mismatched, failed, opsPerSecond }: OperationStatistics): string[] {
  const succeeded = mismatched ? `${count(ok)} (${count(mismatched)} mismatched)` : count(ok);
  return [succeeded, count(missing), count(failed), formatRate(opsPerSecond)];
}

const percentiles = ['min', 'mean', 'p50', 'p95', 'p99', 'p999', 'p9999', 'max'] as const;
const percentileNames = ['min', 'mean', 'p50', 'p95', 'p99', 'p99.9', 'p99.99', 'max'];

function latencies(statistics: LatencyStatistics | null): string[] {
  return percentiles.map((name) => {
    const hasMeaning = statistics !== null && (!isPercentile(name) || isSupported(name, statistics.count));
    return hasMeaning ? formatMs(statistics[name]) : '–';
  });
}

function isPercentile(name: string): name is Percentile {
  return /^p\d+$/.test(name);
}

function failedRows(named: readonly [string, OperationStatistics][]): string[][] {
  return named.flatMap(([name, { failedTimeMs = {} }]) =>
    Object.entries(failedTimeMs).flatMap(([kind, statistics]) =>
      statistics === null ? [] : [[name, kind, count(statistics.count), ...latencies(statistics)]],
    ),
  );
}

export function checksSection({ conclusion, thresholds = [] }: Results): Html {
  // Results of version 0.1 have no conclusion, only thresholds.
  const rows =
    conclusion === undefined
      ? thresholds.map(({ threshold, passed, measured }) => [
          threshold,
          passed ? 'passed' : 'failed',
          measured,
        ])
      : notableChecks(conclusion)
          // The section on faults covers their recovery.
          .filter(({ kind, required }) => kind !== 'verdict' && (kind !== 'recovery' || required))
          .map((check) => [check.name, outcomeLabel(check), check.reason]);
  return rows.length === 0 ? nothing : section('Checks', table(['check', 'outcome', 'reason'], rows));
}

export function scheduleSection({ schedule, generator }: Results): Html {
  if (schedule === null || schedule === undefined) return nothing;
  const lag = generator.scheduleLagMs;
  return section(
    'Schedule',
    facts([
      ['offered', `${count(schedule.offeredPerSecond)} ops/s`],
      ['achieved', `${count(schedule.achievedPerSecond)} ops/s`],
      ['dropped or skipped', count(schedule.dropped)],
      ['still waiting at the end', count(schedule.backlog)],
      ['time spent waiting for a worker', share(schedule.limitedShare)],
      ...(lag === null
        ? []
        : ([
            ['schedule lag', `p50 ${formatMs(lag.p50)}, p99 ${formatMs(lag.p99)}, max ${formatMs(lag.max)}`],
          ] as const)),
    ]),
  );
}

export function errorsSection({ errors }: Results): Html {
  if (errors.length === 0) return nothing;
  const rows = errors.map(({ operation, code, definite, count: times, example }) => [
    operation,
    code,
    count(times),
    definite ? 'had no effect' : 'may have had an effect',
    example,
  ]);
  return section('Errors', table(['operation', 'reason', 'count', 'effect', 'example'], rows));
}

export function annotationsSection({ results }: RunTables): Html {
  // The section on faults has the times of the other annotations.
  const annotations = (results?.annotations ?? []).filter(
    ({ kind }) => results?.faults === undefined || kind === 'warm-up' || kind === 'cool-down',
  );
  if (annotations.length === 0) return nothing;
  const rows = annotations.map(({ kind, label, fromSeconds, toSeconds }) => [
    kind,
    label,
    `${fromSeconds.toFixed(1)} s`,
    `${toSeconds.toFixed(1)} s`,
  ]);
  return section('Phases', table(['kind', 'what', 'from', 'to'], rows));
}

export function faultsSection({ faults = [] }: Results): Html {
  if (faults.length === 0) return nothing;
  const seconds = (value: number | null | undefined): string =>
    value === null || value === undefined ? '–' : `${value.toFixed(1)} s`;
  const rate = (value: number | null | undefined): string =>
    value === null || value === undefined ? '–' : count(value);
  const rows = faults.map((fault) => {
    const { label, target, state, message, fromSeconds, toSeconds, effect } = fault;
    return [
      label,
      target.join(' '),
      message === null || state === 'failed' ? state : `${state}: ${message}`,
      seconds(fromSeconds),
      seconds(toSeconds),
      effect?.outage === undefined || state === 'failed' ? '–' : outageValue(effect.outage),
      rate(effect?.beforePerSecond),
      rate(effect?.lowestPerSecond),
      rate(effect?.errors),
      seconds(effect?.firstErrorSeconds),
      effect?.worstLatencyMs == null ? '–' : formatMs(effect.worstLatencyMs),
      recoveryText(fault),
    ];
  });
  const headings = [
    'fault',
    'target',
    'state',
    'from',
    'to',
    'outage',
    'ops/s before',
    'worst second',
    'errors',
    'first error after',
    'worst latency',
    'recovery',
  ];
  // These columns are left out if they would only repeat the label or say that every fault ran as planned.
  const isRedundant: Readonly<Record<string, boolean>> = {
    target: faults.every(({ label, target }) => target.every((node) => label.includes(node))),
    state: faults.every(({ state, message }) => state === 'done' && message === null),
  };
  const shown = (row: readonly string[]): string[] => row.filter((_, i) => !isRedundant[headings[i]!]);
  const details = table(shown(headings), rows.map(shown));
  const rules = html`<p>${faultRules}</p>`;
  if (faults.length <= detailedFaultsMax) return section('Faults', details, rules);
  const [shortHeadings = [], ...shortRows] = faultTable(faults);
  return section(
    'Faults',
    table(shortHeadings, shortRows),
    ...faultTableNotes(faults).map((note) => html`<p>${note}</p>`),
    rules,
    html`<details><summary>All measurements</summary>${details}</details>`,
  );
}

export function clusterSection({ topology }: Results): Html {
  if (topology === undefined) return nothing;
  const nodes = topology.nodes.map(({ name, address, role }) => [name, address, role ?? 'unknown']);
  const changes = topology.roleChanges.map(({ atSeconds, node, role }) => [
    `${atSeconds.toFixed(1)} s`,
    node,
    role,
  ]);
  return section(
    'Cluster',
    table(['node', 'address', 'role at the start'], nodes),
    changes.length === 0
      ? nothing
      : html`<h3>Role changes</h3>${table(['at', 'node', 'new role'], changes)}<p>Each node reports its own role, so a leader that is cut off from the others may still claim to lead.</p>`,
  );
}

function recoveryText(fault: FaultReport): string {
  const { outcome, reason } = recoveryOf(fault);
  return outcome === 'inconclusive' ? `cannot tell: ${reason}` : reason;
}

export function verificationSection({ verification }: Results): Html {
  if (verification === undefined) return nothing;
  const { violations, staleness, audit, expected, broken } = verification;
  const { ageMs } = staleness;
  const rows = Object.entries(violations).map(([kind, times]) => [kind, count(times)]);
  const audited =
    audit.skipped ?? `${count(audit.keys - audit.unread)} of ${count(audit.keys)} keys read again at the end`;
  return section(
    'Verification',
    broken.length > 0 ? html`<p class="bad">Broken: ${broken.join(', ')}.</p>` : nothing,
    facts([
      ['expected', expected.length > 0 ? expected.join(', ') : 'nothing'],
      [
        'checked',
        `${count(verification.reads)} reads, ${count(verification.writes)} writes, ${count(verification.keys)} keys`,
      ],
      [
        'kept',
        verification.sampledOneIn === 1 ? 'all keys' : `one in ${count(verification.sampledOneIn)} keys`,
      ],
      ['undecided', `${count(verification.undecidedKeys)} keys`],
      ['final audit', audited],
      ...describeUpdates(verification).map(({ name, text }) => [name, text] as const),
      ['stale reads', `${count(staleness.staleReads)} (${share(staleness.share)})`],
      ...(ageMs === null
        ? []
        : ([
            [
              'their age',
              `p50 ${formatMs(ageMs.p50)}, p99 ${formatMs(ageMs.p99)}, max ${formatMs(ageMs.max)}`,
            ],
          ] as const)),
    ]),
    table(['violation', 'count'], rows),
  );
}

/**
 * The maximum number of violations that the report lists. violations.csv does not contain all violations
 * either.
 */
const violationsMax = 100;

export function violationsSection({ violations = [] }: RunTables): Html {
  if (violations.length === 0) return nothing;
  const rows = violations
    .slice(0, violationsMax)
    .map(({ seconds, kind, key, detail }) => [`${seconds.toFixed(3)} s`, kind, key, detail]);
  return section('Violations (first of each kind)', table(['at', 'kind', 'key', 'what'], rows));
}

export function configurationSection({ config }: Results): Html {
  const rows = config.operations.map(({ name, weight, operation, steps }) => [
    name,
    formatNumber(weight),
    operation ?? name,
    steps === undefined
      ? ''
      : steps.map((step) => ('waitMs' in step ? `wait ${step.waitMs} ms` : step.operation)).join(', '),
  ]);
  return section(
    'Configuration',
    facts([
      ['driver', config.driver],
      ['load', config.mode === 'rate' ? 'open loop' : 'closed loop'],
      [
        'workers',
        `${count(config.concurrentWorkers)} in ${count(config.threads)} threads, connections ${config.connections}`,
      ],
      ['keys', JSON.stringify(config.keyGenerator)],
      ['values', JSON.stringify(config.valueGenerator)],
      ['random', `${config.randomAlgorithm}, seed ${config.randomSeed.join(', ')}`],
      ['workload hash', config.workloadHash ?? 'none'],
    ]),
    table(['operation', 'weight', 'driver operation', 'steps'], rows),
    html`<details><summary>Full configuration</summary><pre>${{ html: preformatted(config) }}</pre></details>`,
  );
}

function preformatted(value: unknown): string {
  return JSON.stringify(value, null, 2).replace(/[&<>]/g, (one) => `&#${one.charCodeAt(0)};`);
}

export function machineSection({ machine, versions, target, generator, run }: Results): Html {
  return section(
    'Machine and generator',
    facts([
      ['measured', target.description],
      ['endpoints', target.endpoints.join(', ') || 'none'],
      ['CPU', `${machine.cpu}, ${counted(machine.cpus, 'core')}`],
      ['memory', `${count(machine.memoryBytes / 2 ** 30)} GiB`],
      ['system', machine.os],
      ['versions', `rkv ${versions.rkv}, Node.js ${versions.node}`],
      ...(versions.commit == null ? [] : ([['commit', versions.commit]] as const)),
      ['started', run.startedAt],
      [
        'generator',
        `${formatNumber(generator.cpuUsPerOp)} µs CPU per operation, busiest load thread ${share(generator.loadThreadUtilization)} of the time`,
      ],
      ['generator memory', `${count(generator.rssBytesMax / 2 ** 20)} MiB at most`],
      ...(generator.eventLoopDelayMs === undefined
        ? []
        : ([
            [
              'event loop delay',
              `p99 ${formatMs(generator.eventLoopDelayMs.p99)}, max ${formatMs(generator.eventLoopDelayMs.max)}`,
            ],
          ] as const)),
    ]),
  );
}

function formatMs(ms: number): string {
  return formatLatency(ms * 1000);
}

function formatNumber(value: number): string {
  return Number(value.toPrecision(3)).toLocaleString('en-US');
}

export function count(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

function share(value: number): string {
  return `${Number((value * 100).toPrecision(3))}%`;
}
