// Renders sweep.csv, which has one row per run.
import { stringify } from 'csv-stringify/sync';
import type { MeasuredSweep, SweepRun } from '../../results/sweep.js';

/**
 * The columns that follow `store` and the varied parameters. A field is empty if the run did not measure that
 * value.
 */
const columns: Readonly<Record<string, (run: SweepRun) => string | number | null | undefined>> = {
  repeat: (run) => run.repeat,
  ops_per_second: ({ values }) => values.ops_per_second,
  p50_ms: ({ values }) => values.p50_ms,
  p99_ms: ({ values }) => values.p99_ms,
  errors: (run) => run.errors,
  hit_ratio: ({ values }) => (values.miss_ratio === undefined ? undefined : 1 - values.miss_ratio),
  store_cpu_us_per_op: ({ values }) => values.store_cpu_us_per_op,
  store_bytes_per_key: ({ values }) => values.store_bytes_per_key,
  verdict: (run) => run.verdict,
  reason: (run) => run.reason,
  folder: (run) => run.folder,
};

export const fixedColumns = ['store', ...Object.keys(columns)];

export function sweepCsv({ parameters, points, runs }: MeasuredSweep): string {
  const heading = ['store', ...parameters.map(({ name }) => name), ...Object.keys(columns)];
  const rows = runs.map((run) => [
    run.store,
    ...points[run.point]!,
    ...Object.values(columns).map((cellOf) => cellOf(run)),
  ]);
  const cast = {
    number: (value: number) => String(Number.isInteger(value) ? value : Number(value.toPrecision(7))),
  };
  return stringify([heading, ...rows], { escape_formulas: true, cast });
}
