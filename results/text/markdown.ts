// Markdown helpers that escape text from users and stores.
import { oneLine } from '../format.js';

/** The first row is the header. Columns listed in `left` are left-aligned, and the others right-aligned. */
export function markdownTable(
  [heading = [], ...rows]: readonly (readonly string[])[],
  left: readonly number[] = [0],
): string[] {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [
    line(heading),
    line(heading.map((_, column) => (left.includes(column) ? ':--' : '--:'))),
    ...rows.map(line),
  ];
}

/** Escapes markup and @-mentions. */
export function markdownText(text: string): string {
  return oneLine(text, Number.POSITIVE_INFINITY)
    .replace(/[\\`*_[\]<>~|&]/g, '\\$&')
    .replace(/@(?=\w)/g, '@<!-- -->');
}

/** Wraps any text in an inline code span. */
export function codeSpan(text: string): string {
  const plain = oneLine(text, Number.POSITIVE_INFINITY);
  if (plain === '') return '–';
  // The fence must be longer than any run of backticks in the text.
  const longest = Math.max(0, ...(plain.match(/`+/g) ?? []).map((ticks) => ticks.length));
  const fence = '`'.repeat(longest + 1);
  const room = longest > 0 ? ' ' : '';
  return `${fence}${room}${plain}${room}${fence}`;
}
