// Reads a run folder: its CSV files into rows, and results.json, which folders of basho_bench do not have. Numbers are taken
// over as they are; nothing is computed.
// Columns are found by their names in the header, so that files of older runs, with fewer columns, and of newer ones or
// forks of basho_bench, with more, read as well. A killed run leaves an incomplete last line, which is dropped; anything
// else that is wrong is a RunFileError, never a silent zero.
import { RkvError } from '../platform/rkv-error.js';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { toDotPath } from 'zod/v4/core';
import { type Results, resultsSchema } from './schema.js';
import {
  type Column,
  fileLabel,
  type LatencyRow,
  latencyTable,
  type PercentileRow,
  percentileTable,
  type ScheduleRow,
  type SummaryRow,
  scheduleTable,
  summaryTable,
  type Table,
  type ViolationRow,
  violationTable,
} from './tables.js';

/** `label` is the operation's name in file names; `name` is the operation itself, where results.json has it. */
export interface OperationTable {
  name: string;
  label: string;
  rows: LatencyRow[];
  /** Service times in the same windows; absent where none were written. */
  service?: LatencyRow[];
}

export interface RunTables {
  directory: string;
  summary: SummaryRow[];
  /** Absent for a closed loop. */
  schedule?: ScheduleRow[];
  /** In the order of results.json; behind them, by label, those that it does not name. */
  operations: OperationTable[];
  /** Absent where nothing was verified. */
  violations?: ViolationRow[];
  /** Of all operations; absent in folders of older versions. */
  percentiles?: PercentileRow[];
  /** null in folders of basho_bench. */
  results: Results | null;
}

const latenciesSuffix = '_latencies.csv';
const serviceSuffix = '_service.csv';

/** Throws RunFileError when the folder is not a run folder or one of its files is damaged. */
export async function readRun(directory: string): Promise<RunTables> {
  const folder = await openFolder(directory);
  if (!folder.names.includes('summary.csv'))
    throw new RunFileError({ path: directory }, 'not a run folder, which must contain summary.csv');
  const results = (await folder.read('results.json', readResults)) ?? null;
  const summary = await readTable(join(directory, 'summary.csv'), summaryTable);
  const labels = folder.names
    .filter((name) => name.endsWith(latenciesSuffix))
    .map((name) => name.slice(0, -latenciesSuffix.length));
  const operations: OperationTable[] = [];
  for (const { name, label } of nameOperations(labels, results)) {
    const rows = await readLatencies(join(directory, label + latenciesSuffix));
    const service = await folder.read(label + serviceSuffix, readLatencies);
    operations.push({ name, label, rows, ...(service && { service }) });
  }
  const schedule = await folder.read('schedule.csv', readSchedule);
  const violations = await folder.read('violations.csv', readViolations);
  const percentiles = await folder.read('percentiles.csv', readPercentiles);
  return {
    directory,
    summary,
    ...(schedule && { schedule }),
    operations,
    ...(violations && { violations }),
    ...(percentiles && { percentiles }),
    results,
  };
}

/** One operation, and the parts of its run that its charts show. */
export interface TablesBeside {
  rows: LatencyRow[];
  service?: LatencyRow[];
  schedule?: ScheduleRow[];
  violations?: ViolationRow[];
  results: Results | null;
}

/** Reads one `<label>_latencies.csv`, and what stands beside it in the folder. */
export async function readTablesBeside(csvPath: string): Promise<TablesBeside> {
  const folder = await openFolder(dirname(csvPath));
  const name = basename(csvPath);
  if (!folder.names.includes(name)) throw new RunFileError({ path: csvPath }, 'no such file');
  const service = name.endsWith(latenciesSuffix)
    ? await folder.read(name.replace(latenciesSuffix, serviceSuffix), readLatencies)
    : undefined;
  const schedule = await folder.read('schedule.csv', readSchedule);
  const violations = await folder.read('violations.csv', readViolations);
  return {
    rows: await readLatencies(csvPath),
    ...(service && { service }),
    ...(schedule && { schedule }),
    ...(violations && { violations }),
    results: (await folder.read('results.json', readResults)) ?? null,
  };
}

interface Folder {
  names: readonly string[];
  /** Reads a file of the folder; undefined where it has none of that name. */
  read<Content>(name: string, read: (path: string) => Promise<Content>): Promise<Content | undefined>;
}

async function openFolder(directory: string): Promise<Folder> {
  const names = await readdir(directory).catch((error: unknown) => {
    throw new RunFileError({ path: directory }, `${reasonOf(error)}, where a run folder was expected`, error);
  });
  return {
    names,
    read: async (name, read) => (names.includes(name) ? read(join(directory, name)) : undefined),
  };
}

function nameOperations(labels: string[], results: Results | null): { name: string; label: string }[] {
  const known = (results?.config.operations ?? []).map(({ name }) => ({ name, label: fileLabel(name) }));
  const drawn = known.filter(({ label }, index) => {
    const isFirst = known.findIndex((other) => other.label === label) === index;
    return isFirst && labels.includes(label);
  });
  const others = labels.filter((label) => !known.some((operation) => operation.label === label)).sort();
  return [...drawn, ...others.map((label) => ({ name: label, label }))];
}

export function readResults(path: string): Promise<Results> {
  return readJson(path, resultsSchema);
}

/** A JSON file of the given shape; throws RunFileError with the key that is wrong. */
export async function readJson<Shape>(path: string, schema: z.ZodType<Shape>): Promise<Shape> {
  const text = await readText(path);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new RunFileError({ path }, `not valid JSON: ${(error as Error).message}`, error);
  }
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0]!;
  const key = issue.path.length === 0 ? 'the file' : toDotPath(issue.path);
  const problem = `${key} is not as this version of rkv writes it: ${issue.message}`;
  throw new RunFileError({ path }, problem, parsed.error);
}

const readLatencies = (path: string): Promise<LatencyRow[]> => readTable(path, latencyTable);
const readSchedule = (path: string): Promise<ScheduleRow[]> => readTable(path, scheduleTable);
const readViolations = async (path: string): Promise<ViolationRow[]> =>
  parseQuotedTable(await readText(path), violationTable, path);
const readPercentiles = async (path: string): Promise<PercentileRow[]> =>
  parseQuotedTable(await readText(path), percentileTable, path);

async function readTable<Row>(path: string, table: Table<Row>): Promise<Row[]> {
  return parseTable(await readText(path), table, path);
}

async function readText(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: unknown) => {
    throw new RunFileError({ path }, reasonOf(error), error);
  });
}

function reasonOf(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  if (code === 'ENOENT') return 'no such file or folder';
  if (code === 'ENOTDIR') return 'not a folder';
  if (code === 'EISDIR') return 'a folder, not a file';
  if (code === 'EACCES') return 'may not be read by this user';
  return error instanceof Error ? error.message : String(error);
}

/** One line of a CSV file, or several where a quoted field has line ends in it. */
interface TextRecord {
  fields: string[];
  /** Where it begins, from 1. */
  line: number;
  /** It has no line end: the run may have been killed while it was written. */
  isUnfinished: boolean;
}

/**
 * Reads the tables of basho_bench's format, which have no quotes; `path` is for error messages. An empty text is a table
 * without rows: the run was killed before anything reached the disk.
 *
 * A last line without its line end that nevertheless has every field is kept, because files edited by hand often lack the
 * last line end. The price is that a line cut within the digits of its last field, a count of errors, is taken as it is.
 */
export function parseTable<Row>(text: string, table: Table<Row>, path: string): Row[] {
  const lines = text.split('\n');
  const records: TextRecord[] = [];
  for (const [index, line] of lines.entries()) {
    if (line.trim() === '') continue;
    const fields = line.split(',').map((field) => field.trim());
    records.push({ fields, line: index + 1, isUnfinished: index === lines.length - 1 });
  }
  return rowsOf(records, table, path);
}

/** A field, bare or quoted, and what ends it. */
const fieldPattern = /("(?:[^"]|"")*"|[^",\r\n]*)(,|\r?\n)/y;

/** Reads a table by the rules of RFC 4180: a field that holds a comma, a quote or a line end is quoted. */
export function parseQuotedTable<Row>(text: string, table: Table<Row>, path: string): Row[] {
  const records: TextRecord[] = [];
  let fields: string[] = [];
  let line = 1;
  let firstLine = 1;
  fieldPattern.lastIndex = 0;
  // An unfinished last field does not match, so that its record is dropped.
  for (let match = fieldPattern.exec(text); match !== null; match = fieldPattern.exec(text)) {
    const [, field, end] = match as unknown as [string, string, string];
    fields.push(field.startsWith('"') ? field.slice(1, -1).replaceAll('""', '"') : field.trim());
    line += field.split('\n').length - 1;
    if (end === ',') continue;
    line++;
    if (fields.length > 1 || fields[0] !== '') records.push({ fields, line: firstLine, isUnfinished: false });
    fields = [];
    firstLine = line;
  }
  return rowsOf(records, table, path);
}

/** A column of a table, and its place in the lines of a file; -1 where the file does not have it. */
interface PlacedColumn {
  field: string;
  column: Column<unknown>;
  place: number;
}

function rowsOf<Row>([header, ...records]: TextRecord[], table: Table<Row>, path: string): Row[] {
  if (header === undefined) return [];
  const columns = Object.entries<Column<unknown>>(table).map(
    ([field, column]): PlacedColumn => ({ field, column, place: header.fields.indexOf(column.name) }),
  );
  const required = columns.filter(({ column }) => !('absent' in column));
  if (required.some(({ place }) => place < 0)) {
    if (header.isUnfinished && isBeginningOf(header.fields, columns)) return [];
    const [found, names] = [header.fields, required.map(({ column }) => column.name)];
    const problem = `the header is "${found.join(', ')}", but it must have ${names.join(', ')}`;
    throw new RunFileError({ path, line: header.line }, problem);
  }
  const rows: Row[] = [];
  for (const record of records) {
    const row = rowOf(record, header.fields.length, columns);
    if (typeof row !== 'string') rows.push(row as Row);
    else if (!record.isUnfinished) throw new RunFileError({ path, line: record.line }, row);
  }
  return rows;
}

/** Whether the run was killed while it wrote this header. */
function isBeginningOf(header: readonly string[], columns: readonly PlacedColumn[]): boolean {
  return columns
    .map(({ column }) => column.name)
    .join()
    .startsWith(header.join());
}

/** The row, or what is wrong with its line. */
function rowOf({ fields }: TextRecord, width: number, columns: readonly PlacedColumn[]): object | string {
  if (fields.length !== width) return `${fields.length} fields, but the header names ${width}`;
  const row: Record<string, unknown> = {};
  for (const { field, column, place } of columns) {
    const value = place < 0 ? column.absent : column.parse(fields[place]!);
    if (value !== undefined) row[field] = value;
    else if (place >= 0) return `"${fields[place]}" in column ${column.name} is not ${column.expected}`;
  }
  return row;
}

export interface Place {
  path: string;
  /** Counted from 1, the header being line 1; absent when the file as a whole is meant. */
  line?: number;
}

/** A file of a run folder that is missing or damaged. The message is one sentence and begins with the place. */
export class RunFileError extends RkvError {
  override readonly name = 'RunFileError';
  readonly path: string;
  readonly line: number | undefined;

  constructor(place: Place, problem: string, cause?: unknown) {
    const where = place.line === undefined ? place.path : `${place.path}:${place.line}`;
    super(`${where}: ${problem}`, cause === undefined ? undefined : { cause });
    this.path = place.path;
    this.line = place.line;
  }
}
