// The CSV files of a run folder: the columns of each, in their order, and the rows that they are read into. bench writes
// them, charts draw them. The first columns of summary.csv and <label>_latencies.csv are those of basho_bench and stay as
// they are; new columns go behind them.
// Load threads import this file too, so it needs no library. results.json is in schema.ts.

/** A CSV file with a column for each field of `Row`. */
export type Table<Row> = { readonly [Field in keyof Row]-?: Column<Row[Field]> };

export interface Column<Value> {
  /** In the header. */
  readonly name: string;
  /** The value of a field; undefined where the text is not one. */
  readonly parse: (text: string) => Value | undefined;
  /** What a field must be, for error messages. */
  readonly expected: string;
  readonly isNumeric?: true;
  /** The value for files without this column, as older runs left them. Columns without it must be there. */
  readonly absent?: Value;
}

/** Counts are units. */
export interface SummaryRow {
  elapsedSeconds: number;
  windowSeconds: number;
  /** successful + failed. */
  total: number;
  successful: number;
  failed: number;
}

export const summaryTable = {
  elapsedSeconds: number('elapsed'),
  windowSeconds: number('window'),
  total: number('total'),
  successful: number('successful'),
  failed: number('failed'),
} satisfies Table<SummaryRow>;
export const summaryColumns = columnsOf(summaryTable);

/** Latencies are those of successful operations; zeros where `n` is 0. */
export interface LatencyRow {
  elapsedSeconds: number;
  windowSeconds: number;
  /** Units that succeeded in the window. */
  n: number;
  minUs: number;
  meanUs: number;
  medianUs: number;
  p95Us: number;
  p99Us: number;
  p999Us: number;
  maxUs: number;
  /** Operations that failed in the window. */
  errors: number;
}

/** Of <label>_latencies.csv and <label>_service.csv. */
export const latencyTable = {
  elapsedSeconds: number('elapsed'),
  windowSeconds: number('window'),
  n: number('n'),
  minUs: number('min'),
  meanUs: number('mean'),
  medianUs: number('median'),
  p95Us: number('95th'),
  p99Us: number('99th'),
  p999Us: number('99_9th'),
  maxUs: number('max'),
  errors: number('errors'),
} satisfies Table<LatencyRow>;
export const latencyColumns = columnsOf(latencyTable);

/** One successful operation in <label>_single.csv. */
export interface SampleRow {
  /** The completion time, in milliseconds since the Unix epoch. */
  timestampMs: number;
  units: number;
  us: number;
}

export const sampleTable = {
  timestampMs: {
    name: 'timestamp',
    // A spreadsheet may save 1797845761041 as 1.79785E+12, which would put every sample at the same time.
    parse: (field) => (/^\d+$/.test(field) ? Number(field) : undefined),
    expected: 'a time in milliseconds with all its digits; in a spreadsheet, format the column as a number',
  },
  units: number('unit'),
  us: number('microseconds'),
} satisfies Table<SampleRow>;

/** The schedule of an open loop in one window. */
export interface ScheduleRow {
  elapsedSeconds: number;
  windowSeconds: number;
  /** Operations that were due in the window. */
  offered: number;
  /** Operations that were due and never started. */
  dropped: number;
  /** Operations that were due and waited for a worker at the window's end. */
  backlog: number;
  /** The share of the window in which an operation that was due waited for a worker. */
  limitedShare: number;
  /** From the moment when an operation could have started to its start. */
  lagMedianUs: number;
  lagP99Us: number;
  lagMaxUs: number;
}

export const scheduleTable = {
  elapsedSeconds: number('elapsed'),
  windowSeconds: number('window'),
  offered: number('offered'),
  dropped: number('dropped', { absent: 0 }),
  backlog: number('backlog', { absent: 0 }),
  limitedShare: number('limited', { absent: 0 }),
  lagMedianUs: number('lag_median', { absent: 0 }),
  lagP99Us: number('lag_99th', { absent: 0 }),
  lagMaxUs: number('lag_max', { absent: 0 }),
} satisfies Table<ScheduleRow>;
export const scheduleColumns = columnsOf(scheduleTable);

/** Response times count from the moment when an operation was due, service times from its start. */
export const latencyTimes = ['response', 'service'] as const;
export type LatencyTime = (typeof latencyTimes)[number];

/** A percentile of one operation in the measured phase; there are ever more of them towards 100. */
export interface PercentileRow {
  operation: string;
  time: LatencyTime;
  /** 0 to 100; the last row of an operation is 100, its maximum. */
  percentile: number;
  us: number;
  /** Samples up to here. */
  count: number;
}

export const percentileTable = {
  operation: text('operation'),
  time: oneOf('time', latencyTimes),
  percentile: number('percentile'),
  us: number('us'),
  count: number('count'),
} satisfies Table<PercentileRow>;
export const percentileColumns = columnsOf(percentileTable);

/** A wrong read or a lost write that `--verify` found. */
export interface ViolationRow {
  /** Since the start of the run; the final audit comes after its end. */
  seconds: number;
  kind: string;
  key: string;
  detail: string;
}

export const violationTable = {
  seconds: number('seconds'),
  kind: text('kind'),
  key: text('key', { absent: '' }),
  detail: text('detail', { absent: '' }),
} satisfies Table<ViolationRow>;
export const violationColumns = columnsOf(violationTable);

/** The columns of faults.csv: a row per fault, with empty fields for what was not seen. */
export const faultColumns = [
  ...['fault', 'kind', 'target', 'state', 'from', 'to', 'before', 'lowest', 'depth', 'errors'],
  ...['first_error', 'worst_latency', 'back'],
] as const;

/** The columns of measurements.csv, whose rows are one value each: of the generator, the machine or a server. */
export const measurementColumns = ['elapsed', 'source', 'metric', 'unit', 'value'] as const;

/**
 * How a failed operation ended: after the timeout, certainly without effect, or perhaps with one. Each class has latencies
 * of its own in histograms.hlog and results.json.
 */
export const failureClasses = ['timeout', 'definite', 'indefinite'] as const;

/**
 * An operation's name in file names. As in basho_bench, every character outside of 0-9, A-Z and a-z becomes `-`:
 * `get_own_puts` has the file `get-own-puts_latencies.csv`.
 */
export function fileLabel(operation: string): string {
  return operation.replace(/[^0-9A-Za-z]/g, '-');
}

/** The names of the columns, which also are its type, so that a writer cannot forget one. */
function columnsOf<Name extends string>(table: Record<string, { readonly name: Name }>): readonly Name[] {
  return Object.values(table).map(({ name }) => name);
}

type NamedColumn<Name extends string, Value> = Column<Value> & { readonly name: Name };

function number<Name extends string>(
  name: Name,
  options: { absent?: number } = {},
): NamedColumn<Name, number> {
  const parse = (field: string) => (numberPattern.test(field) ? Number(field) : undefined);
  return { name, parse, expected: 'a number such as 12 or 0.5', isNumeric: true, ...options };
}

const numberPattern = /^-?\d+(\.\d+)?([eE][+-]?\d+)?$/;

function text<Name extends string>(name: Name, options: { absent?: string } = {}): NamedColumn<Name, string> {
  return { name, parse: (field) => field, expected: 'a text', ...options };
}

function oneOf<Name extends string, Value extends string>(
  name: Name,
  values: readonly Value[],
): NamedColumn<Name, Value> {
  const parse = (field: string) => values.find((value) => value === field);
  return { name, parse, expected: `one of ${values.join(', ')}` };
}
