// Tables as spreadsheets and other tools save them: cells in quotes, commas, semicolons or tabs between them, decimal
// commas, empty rows, and the line `sep=;` of Excel. What the columns mean is left to the callers.
import papa from 'papaparse';
import { readNumber } from './numbers.js';

/** A table that cannot be read; the message says where and why. */
export class CsvError extends Error {
  override readonly name = 'CsvError';
}

export interface CsvRow {
  /** Without the blanks around them. */
  readonly cells: readonly string[];
  /** A cell with the blanks that stand within its quotes. */
  exact(column: number): string;
  /** The number of its first line in the text, from 1; it takes time, and is meant for messages. */
  line(): number;
}

/** What separates cells, and whether numbers have decimal commas. */
export interface CsvFormat {
  readonly delimiter: string;
  readonly hasDecimalCommas: boolean;
}

/** A comma may stand within numbers, so the others come first. */
const delimiters = ['\t', ';', ',', '|'];

/** Calls `onRow` for each row that is not empty. Throws CsvError where a quote does not end. */
export function readCsv(text: string, onRow: (row: CsvRow, format: CsvFormat) => void): void {
  const lines = text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text;
  const format = formatOf(lines);
  let start = 0;
  const line = (): number => lines.slice(0, start).split('\n').length;
  papa.parse(lines, {
    delimiter: format.delimiter,
    newline: '\n',
    step({ data, errors, meta }) {
      if (errors.length > 0)
        throw new CsvError(
          `line ${line()}: a quote does not end, or text follows it; write a quote within quotes twice`,
        );
      const cells = data.map((cell) => cell.trim());
      const exact = (column: number): string => {
        const [cell, trimmed] = [data[column]!, cells[column]!];
        if (cell === trimmed) return cell;
        // The parser does not say which cells had quotes.
        return lines.slice(start, meta.cursor).includes(`"${cell.replaceAll('"', '""')}"`) ? cell : trimmed;
      };
      const isNamingDelimiter = start === 0 && /^sep=/i.test(cells[0]!);
      if (!isNamingDelimiter && cells.some((cell) => cell !== '')) onRow({ cells, exact, line }, format);
      start = meta.cursor;
    },
  });
}

/** The delimiter is the one that the first line has most of; Excel may name it there. */
function formatOf(text: string): CsvFormat {
  const [first = ''] = /^\s*(.*)/.exec(text)!.slice(1);
  const named = /^sep=(.)/i.exec(first)?.[1];
  const unquoted = first.replace(/"[^"]*"/g, '');
  const count = (one: string): number => unquoted.split(one).length;
  const delimiter = named ?? delimiters.toSorted((a, b) => count(b) - count(a))[0]!;
  return { delimiter, hasDecimalCommas: delimiter !== ',' && /\d,\d/.test(text) };
}

/** The number in a cell, which should be `what`; throws CsvError where it is none, or could be one of two. */
export function numberIn(cell: string, { hasDecimalCommas }: CsvFormat, what = 'a number'): number {
  if (hasDecimalCommas && /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(cell))
    throw new CsvError(
      `"${cell}" may be ${cell.replace('.', '')} or ${cell.replace('.', ',')}, as other numbers have decimal commas; write one of these`,
    );
  const value = readNumber(hasDecimalCommas ? withPoint(cell) : cell);
  if (value !== undefined) return value;
  const hint = !hasDecimalCommas && /^[+-]?\d+,\d+$/.test(cell) ? `; write ${cell.replace(',', '.')}` : '';
  throw new CsvError(`"${cell}" is not ${what}${hint}`);
}

/** `1.234,5` as `1234.5`. */
function withPoint(cell: string): string {
  const [whole = '', ...fraction] = cell.split(',');
  return fraction.length === 0 ? cell : [whole.replace(/\.(?=\d{3}(?!\d))/g, ''), ...fraction].join('.');
}
