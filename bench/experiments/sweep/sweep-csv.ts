// Renders sweep.csv, which has one row per run.
import { stringify } from 'csv-stringify/sync';
import type { MeasuredSweep, SweepRun } from '../../../results/sweep.js';
import { faultMetricNames } from '../../../results/sweep-faults.js';
import { gapOf } from './sweep-faults.js';

type Columns = Readonly<Record<string, (run: SweepRun) => string | number | null | undefined>>;

/**
 * The columns that follow `store` and the varied parameters. A field is empty if the run did not measure that
 * value.
 */
const columns: Columns = {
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

/** A sweep with faults or verification adds each result, and a column that says what kind of number it is or why it is missing. */
const faultColumns: Columns = Object.fromEntries(
  faultMetricNames
    .filter((metric) => metric !== 'errors')
    .flatMap((metric) => {
      const fields = (run: SweepRun): [value: number | undefined, evidence: string] => {
        const result = run.faults?.[metric] ?? gapOf(run);
        return typeof result === 'string' ? [undefined, result] : [result.value, result.bound ?? 'measured'];
      };
      return [
        [metric, (run: SweepRun) => fields(run)[0]],
        [`${metric.replace(/_s$/, '')}_evidence`, (run: SweepRun) => fields(run)[1]],
      ];
    }),
);

export const fixedColumns = ['store', ...Object.keys({ ...columns, ...faultColumns })];

export function sweepCsv({ parameters, points, runs }: MeasuredSweep): string {
  const shown = runs.some(({ faults }) => faults !== undefined) ? { ...columns, ...faultColumns } : columns;
  const heading = ['store', ...parameters.map(({ name }) => name), ...Object.keys(shown)];
  const rows = runs.map((run) => [
    run.store,
    ...points[run.point]!,
    ...Object.values(shown).map((cellOf) => cellOf(run)),
  ]);
  const cast = {
    number: (value: number) => String(Number.isInteger(value) ? value : Number(value.toPrecision(7))),
  };
  return stringify([heading, ...rows], { escape_formulas: true, cast });
}
