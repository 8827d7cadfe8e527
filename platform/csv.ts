// Reads tables as spreadsheets and other tools save them: any line ending, quoted cells, common separators,
// decimal commas, empty rows, and Excel's `sep=;` line. Callers interpret the columns.
import { createRequire } from 'node:module';
import { readNumber } from './numbers.js';

// Importing this CommonJS package takes ten times as long as requiring it, because Node.js scans it for exports.
const loadPapa = (): typeof import('papaparse').default => createRequire(import.meta.url)('papaparse');

/** A malformed table. The message says where and why. */
export class CsvError extends Error {
  override readonly name = 'CsvError';
}

export interface CsvRow {
  /** The cells, with surrounding white space trimmed. */
  readonly cells: readonly string[];
  /** Returns a cell without trimming the white space inside its quotes. */
  exact(column: number): string;
  /** Returns the row's line number, from 1. This is slow, so use it only for error messages. */
  line(): number;
}

export interface CsvFormat {
  readonly delimiter: string;
  readonly hasDecimalCommas: boolean;
}

/**
 * If two separators are equally frequent, the one listed first is used. Tab and semicolon precede the comma,
 * because numbers may contain commas.
 */
const delimiters = ['\t', ';', ',', '|'];

/** Calls `onRow` for each non-empty row. Throws a CsvError for an unclosed quote. */
export function readCsv(text: string, onRow: (row: CsvRow, format: CsvFormat) => void): void {
  const lines = text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text;
  const format = formatOf(lines);
  let start = 0;
  const line = (): number => lines.slice(0, start).split('\n').length;
  loadPapa().parse(lines, {
    delimiter: format.delimiter,
    newline: '\n',
    step({ data, errors, meta }) {
      if (errors.length > 0)
        throw new CsvError(
          `line ${line()}: a quote is not closed, or text follows it; inside quotes, write a quote as ""`,
        );
      const cells = data.map((cell) => cell.trim());
      const exact = (column: number): string => {
        const [cell, trimmed] = [data[column]!, cells[column]!];
        if (cell === trimmed) return cell;
        // The parser does not report which cells were quoted.
        return lines.slice(start, meta.cursor).includes(`"${cell.replaceAll('"', '""')}"`) ? cell : trimmed;
      };
      const isNamingDelimiter = start === 0 && /^sep=/i.test(cells[0]!);
      if (!isNamingDelimiter && cells.some((cell) => cell !== '')) onRow({ cells, exact, line }, format);
      start = meta.cursor;
    },
  });
}

/** Uses the separator from Excel's `sep=` line, or else the most frequent one in the first line. */
function formatOf(text: string): CsvFormat {
  const [first = ''] = /^\s*(.*)/.exec(text)!.slice(1);
  const named = /^sep=(.)/i.exec(first)?.[1];
  const unquoted = first.replace(/"[^"]*"/g, '');
  const count = (one: string): number => unquoted.split(one).length;
  const delimiter = named ?? delimiters.toSorted((a, b) => count(b) - count(a))[0]!;
  return { delimiter, hasDecimalCommas: delimiter !== ',' && /\d,\d/.test(text) };
}

/**
 * Parses a numeric cell. Throws a CsvError if it is invalid or ambiguous. `what` describes the expected
 * value.
 */
export function numberIn(cell: string, { hasDecimalCommas }: CsvFormat, what = 'a number'): number {
  if (hasDecimalCommas && /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(cell))
    throw new CsvError(
      `"${cell}" is ambiguous, because other numbers in the file have decimal commas; write ${cell.replace('.', '')} or ${cell.replace('.', ',')}`,
    );
  const value = readNumber(hasDecimalCommas ? withPoint(cell) : cell);
  if (value !== undefined) return value;
  const hint = !hasDecimalCommas && /^[+-]?\d+,\d+$/.test(cell) ? `; write ${cell.replace(',', '.')}` : '';
  throw new CsvError(`"${cell}" is not ${what}${hint}`);
}

/** Converts `1.234,5` to `1234.5`. */
function withPoint(cell: string): string {
  const [whole = '', ...fraction] = cell.split(',');
  return fraction.length === 0 ? cell : [whole.replace(/\.(?=\d{3}(?!\d))/g, ''), ...fraction].join('.');
}
