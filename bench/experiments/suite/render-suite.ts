// Lays out a suite's report for the terminal and for a pull request.
import type { SuiteReport } from '../../../results/suite.js';
import { describeSuite, type SuiteSection } from '../../../results/suite-text.js';
import { codeSpan, markdownTable, markdownText } from '../../../results/text/markdown.js';
import { plainText, textTable, wrapped } from '../../report/terminal/text-table.js';

/** GitHub rejects a comment of more than 65,536 characters, and a report has up to six tables of loads, and profiles. */
const tableLengthMax = 8000;
const columns = 120;

export function suiteText(report: SuiteReport): string {
  const { headline, sections, notes, repeat } = describeSuite(report);
  const blocks = sections.map(({ title, rows, isFolded }) => {
    const cells = rows.map((row) => row.map((cell) => plainText(cell)));
    if (!isFolded) return [`${title}:`, ...textTable(cells, [...cells[0]!.keys()])];
    return wrapped(
      plainText(
        `${title}: ${cells
          .slice(1)
          .map(([name]) => name)
          .join(', ')}`,
        1500,
      ),
      columns,
    );
  });
  return [
    [plainText(headline)],
    ...blocks,
    notes.flatMap((note) => wrapped(plainText(note), columns)),
    ...(repeat === undefined ? [] : [['To repeat one load:', `  ${plainText(repeat)}`]]),
  ]
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

export function suiteMarkdown(report: SuiteReport): string {
  const { headline, sections, notes, repeat } = describeSuite(report);
  return [
    `**${markdownText(headline)}**`,
    ...sections.map((section, index) =>
      section.isFolded || index > 0
        ? `<details><summary>${section.title}</summary>\n\n${tableOf(section)}\n\n</details>`
        : `${section.title}:\n\n${tableOf(section)}`,
    ),
    notes.map(markdownText).join(' '),
    ...(repeat === undefined ? [] : [`To repeat one load: ${codeSpan(repeat)}`]),
  ].join('\n\n');
}

function tableOf({ rows }: SuiteSection): string {
  // The table escapes "|" itself.
  const cells = rows.map((row) => row.map((cell) => markdownText(cell).replaceAll('\\|', '|')));
  const lines = markdownTable(cells, [...rows[0]!.keys()]);
  let length = 0;
  const shown = lines.filter((line) => {
    length += line.length + 1;
    return length <= tableLengthMax;
  });
  const left = lines.length - shown.length;
  return shown.join('\n') + (left > 0 ? `\n\n${left} more are in suite.json.` : '');
}
