// Tables on a terminal, and the texts in them: columns as wide as their widest cell, numbers to the right.
import { coloursFor } from '../formats.js';

/** The first row is the heading. Columns stand to the left where `left` has their number, else to the right. */
export function textTable(rows: readonly (readonly string[])[], left: readonly number[]): string[] {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const [heading = '', ...lines] = rows.map((row) =>
    row
      .map((cell, column) =>
        left.includes(column) ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!),
      )
      .join('  ')
      .trimEnd(),
  );
  return [coloursFor(process.stdout).dim(heading), ...lines];
}

/** What a user wrote, on one line and without anything that a terminal would obey. */
export function plainText(text: string, lengthMax = Number.POSITIVE_INFINITY): string {
  const plain = text.replace(/[\p{Cc}\p{Cf}\u2028\u2029]+/gu, ' ').trim();
  return plain.length <= lengthMax ? plain : `${plain.slice(0, lengthMax - 1)}…`;
}

/** `2026-12-21 14:08`, by the clock of this machine. */
export function startText(startedAt: string): string {
  const at = new Date(startedAt);
  if (Number.isNaN(at.getTime())) return plainText(startedAt, 16);
  const two = (value: number): string => String(value).padStart(2, '0');
  const date = [at.getFullYear(), two(at.getMonth() + 1), two(at.getDate())].join('-');
  return `${date} ${two(at.getHours())}:${two(at.getMinutes())}`;
}
