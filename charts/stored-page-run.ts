// Converts the tables of a stored run into the page's data model.
import type { HistogramWindow } from '../results/histogram-windows.js';
import type { RunTables } from '../results/read-run.js';
import type { LatencyRow } from '../results/tables.js';
import { describeFailover } from '../results/text/describe-failover.js';
import { eventRows } from './event-rows.js';
import { type HeatColumn, mergedHeat, type PageRun, type PageWindow } from './page/page-run.js';

/** `histograms` is keyed by the operation's label as used in file names. */
export function storedPageRun(
  tables: RunTables,
  id: string,
  histograms: ReadonlyMap<string, readonly HistogramWindow[]>,
): PageRun {
  const { results } = tables;
  const windows = windowsOf(tables);
  return {
    id,
    title: results?.run.name ?? id,
    load: results === null ? '' : loadText(results.config),
    store: results?.target.description ?? 'unknown store',
    startedAt: results?.run.startedAt ?? '',
    operations: tables.operations.map(({ name }) => name),
    phases: phasesOf(tables, windows),
    activity: 'ended',
    windows,
    heat: mergedHeat(heatOf(tables, histograms)),
    annotations: results?.annotations ?? [],
    violations: (tables.violations ?? []).map(({ seconds, kind, key }) => ({ seconds, kind, key })),
    ...(results !== null && { failover: { facts: describeFailover(results), rows: eventRows(results) } }),
    log: [],
    verdict: results?.verdict ?? null,
    cluster: null,
    files: [],
  };
}

export function loadText({ concurrentWorkers, mode }: NonNullable<RunTables['results']>['config']): string {
  const workers = `${concurrentWorkers} ${concurrentWorkers === 1 ? 'worker' : 'workers'}`;
  return `${workers}, ${mode === 'max' ? 'closed loop' : 'open loop'}`;
}

function phasesOf({ results }: RunTables, windows: readonly PageWindow[]): PageRun['phases'] {
  const spanOf = (kind: string): number => {
    const span = results?.annotations.find((one) => one.kind === kind);
    return span === undefined ? 0 : span.toSeconds - span.fromSeconds;
  };
  const warmUpSeconds = spanOf('warm-up');
  const end = windows.at(-1)?.to ?? 0;
  const measuredSeconds = results?.run.measuredSeconds ?? end - warmUpSeconds;
  return { warmUpSeconds, measuredSeconds, coolDownSeconds: spanOf('cool-down') };
}

function windowsOf({ summary, operations, schedule }: RunTables): PageWindow[] {
  return summary.map(({ elapsedSeconds, windowSeconds }, index) => {
    const due = schedule?.[index];
    return {
      from: elapsedSeconds - windowSeconds,
      to: elapsedSeconds,
      offered: due === undefined || due.windowSeconds <= 0 ? null : due.offered / due.windowSeconds,
      operations: operations.map(({ rows }) => operationOf(rows[index])),
    };
  });
}

/** `row` may be undefined, because a run that was killed may not have written the last row of a file. */
function operationOf(row: LatencyRow | undefined): PageWindow['operations'][number] {
  const { n: ok = 0, errors: failed = 0 } = row ?? {};
  if (row === undefined || ok === 0) return { ok, failed, p50: null, p99: null, max: null };
  return { ok, failed, p50: row.medianUs, p99: row.p99Us, max: row.maxUs };
}

function heatOf(
  { operations }: RunTables,
  histograms: ReadonlyMap<string, readonly HistogramWindow[]>,
): HeatColumn[] {
  const columns = new Map<number, { from: number; to: number; counts: number[][] }>();
  for (const [index, { label }] of operations.entries())
    for (const { fromSeconds, toSeconds, counts } of histograms.get(label) ?? []) {
      const column = columns.get(fromSeconds) ?? {
        from: fromSeconds,
        to: toSeconds,
        counts: operations.map(() => []),
      };
      columns.set(fromSeconds, column);
      column.counts[index] = [...counts].flat();
    }
  return [...columns.values()].sort((a, b) => a.from - b.from);
}
