// Traces as CSV: a heading, then a line per operation. Columns are found by name, in any order: `offset_ms` (or
// `offset_us`, `offset_s`), `operation`, `key`, and optionally `value_bytes`. A key that is not plain text, or that a
// spreadsheet would take for a formula, is written as `hex:` and its bytes.
import { CsvError, type CsvFormat, type CsvRow, numberIn, readCsv } from '../../platform/csv.js';
import { keyStart, type Trace, TraceBuilder, TraceError } from './trace.js';

/** Microseconds per unit of the column of that name. */
const offsetColumns: Readonly<Record<string, number>> = { offset_us: 1, offset_ms: 1000, offset_s: 1e6 };
const columns = ['offset_ms', 'operation', 'key', 'value_bytes'] as const;
export const traceHeading = columns.join(',');
const valueBytesMax = 512 * 1024 * 1024;

/** Throws a TraceError that names the line. */
export function parseTraceCsv(text: string): Trace {
  const builder = new TraceBuilder();
  let heading: Heading | undefined;
  const take = (row: CsvRow, format: CsvFormat): void => {
    if (heading === undefined) heading = readHeading(row.cells);
    else {
      try {
        readRow(row, heading, format, builder);
      } catch (error) {
        if (!(error instanceof TraceError || error instanceof CsvError)) throw error;
        throw new TraceError(`line ${row.line()}: ${error.message}`);
      }
    }
  };
  try {
    readCsv(text, take);
  } catch (error) {
    throw error instanceof CsvError ? new TraceError(error.message) : error;
  }
  return builder.build();
}

interface Heading {
  readonly columns: number;
  readonly offset: number;
  readonly usPerUnit: number;
  readonly operation: number;
  readonly key: number;
  readonly valueBytes: number;
}

function readHeading(cells: readonly string[]): Heading {
  const names = cells.map((name) => name.toLowerCase());
  const offset = names.findIndex((name) => Object.hasOwn(offsetColumns, name));
  const [operation, key] = [names.indexOf('operation'), names.indexOf('key')];
  if (offset < 0 || operation < 0 || key < 0) {
    throw new TraceError(
      `the first line must name the columns, for example ${traceHeading}; it is "${cells.join(',').slice(0, 80)}"`,
    );
  }
  const usPerUnit = offsetColumns[names[offset]!]!;
  const columns = names.length;
  return { columns, offset, usPerUnit, operation, key, valueBytes: names.indexOf('value_bytes') };
}

function readRow(
  { cells, exact }: CsvRow,
  { columns, offset, usPerUnit, operation: operationAt, key: keyAt, valueBytes: sizeAt }: Heading,
  format: CsvFormat,
  builder: TraceBuilder,
): void {
  const operation = cells[operationAt];
  // A read has no value, so its size may be left out.
  const needed = sizeAt === columns - 1 && operation !== 'put' ? columns - 1 : columns;
  if (cells.length < needed)
    throw new TraceError(`${cells.length} cells stand there, and the first line names ${columns} columns`);
  if (cells.length > columns && cells.slice(columns).some((cell) => cell !== ''))
    throw new TraceError(
      `${cells.length} cells stand there, and the first line names ${columns} columns; write a key with "${format.delimiter}" in quotes`,
    );
  if (operation === undefined || operation === '') throw new TraceError('the operation is missing');
  const atUs = numberIn(cells[offset]!, format, 'an offset') * usPerUnit;
  const valueBytes = numberIn(cells[sizeAt] || '0', format, 'a value size in bytes');
  if (!Number.isSafeInteger(valueBytes) || valueBytes < 0 || valueBytes > valueBytesMax)
    throw new TraceError(`"${cells[sizeAt]}" is not a value size in bytes`);
  builder.add({ atUs, operation, key: readKey(exact(keyAt)), valueBytes });
}

function readKey(cell: string): Buffer {
  if (!cell.startsWith('hex:')) return Buffer.from(cell);
  const digits = cell.slice('hex:'.length);
  if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new TraceError(`"${cell}" is not a key in hexadecimal`);
  return Buffer.from(digits, 'hex');
}

/** Lines of the entries from `from` to before `to`, without the heading. */
export function traceCsvLines(trace: Trace, from = 0, to = trace.count): string {
  let text = '';
  for (let k = from; k < to; k++) {
    const key = Buffer.from(trace.keys.subarray(keyStart(trace, k), trace.keyEnd[k]));
    text += traceCsvLine({
      atUs: trace.offsetUs[k]!,
      operation: trace.operations[trace.operation[k]!]!,
      key,
      valueBytes: trace.valueBytes[k]!,
    });
  }
  return text;
}

export function traceCsvLine(entry: {
  atUs: number;
  operation: string;
  key: Buffer;
  valueBytes: number;
}): string {
  const { atUs, operation, key, valueBytes } = entry;
  return `${(atUs / 1000).toFixed(3)},${textField(operation)},${textField(showKey(key))},${valueBytes}\n`;
}

/** Quotes what a spreadsheet would make another number of, as `007`. Other keys stay bare: programs read these lines. */
function textField(text: string): string {
  const isOtherNumber =
    /^[\d.]+(e\d+)?$/i.test(text) && !Number.isNaN(Number(text)) && String(Number(text)) !== text;
  return !isOtherNumber && !/[",\r\n]/.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
}

function showKey(key: Buffer): string {
  const text = key.toString('latin1');
  return /^(?![="+@-]|hex:)[!-+\--~]+$/.test(text) ? text : `hex:${key.toString('hex')}`;
}
