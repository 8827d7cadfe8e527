// Lays out the report of a run for a terminal.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { storeCosts } from '../../../charts/store-costs.js';
import type { Conclusion } from '../../../results/checks.js';
import { oneLine } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import { coloursFor } from '../../../results/text/colours.js';
import { overviewFileName, storeDataNotes, unwrittenNotes } from '../../../results/text/output-section.js';
import {
  type Marks,
  type Part,
  partsOf,
  type Section,
  type Table,
  withColumns,
} from '../../../results/text/report-model.js';
import { describeReport } from '../../../results/text/run-report.js';
import { loadText, resultText, storeText } from '../../../results/text/run-subject.js';
import { headlineLine } from './check-lines.js';
import { textTable, wrapped } from './text-table.js';

const pc = coloursFor(process.stdout);

/** The width that a table must fit into when the output is not a terminal. */
const usualColumns = 80;

interface Layout {
  verbose?: boolean | undefined;
  /** The terminal's width. Without it, lines are not wrapped, so that scripts can search them. */
  columns?: number | undefined;
}

export function renderReport(
  results: Results,
  folder: string,
  { verbose = false, columns = process.stdout.columns || undefined }: Layout = {},
): string {
  const report = describeReport(results, { folder, costs: storeCosts(results) });
  const linesOf = (section: Section, title = section.title): string[] =>
    sectionLines({ ...section, title }, { verbose, columns });
  const errors = linesOf(report.errors, 'Total Errors');
  const { load, failover, findings, setup, configuration, output } = report;
  const rest = [load, failover, ...findings, ...setup, configuration, output]
    .map((section) => linesOf(section))
    .filter((lines) => lines.length > 0);
  return [
    ...(report.conclusion === undefined
      ? []
      : [headlineLine(withResult(report.conclusion, results), columns)]),
    ...[`Store: ${storeText(results)}`, `Load: ${loadText(results)}`].flatMap((text) =>
      textLines(text, {}, { columns }),
    ),
    ...linesOf(report.verdict),
    endLine(results),
    ...(errors.length === 0 ? ['No Errors'] : errors),
    '',
    ...linesOf(report.operations),
    ...(results.profile === undefined ? [] : ['', ...linesOf(report.profile)]),
    ...rest.flatMap((lines, index) => (verbose || index === 0 ? ['', ...lines] : lines)),
    ...overviewLines(folder),
  ].join('\n');
}

export function sectionLines(
  section: Section,
  { verbose = false, columns = process.stdout.columns || undefined }: Layout = {},
): string[] {
  return partsOf(section, verbose ? 'full' : 'brief').flatMap((part) =>
    partLines(part, section.title, { verbose, columns }),
  );
}

/** A run without checks has its numbers as its answer. */
function withResult(conclusion: Conclusion, { total }: Results): Conclusion {
  return {
    ...conclusion,
    headline: conclusion.headline.replace(/(?<=^COMPLETED: )[^;]*/, resultText(total)),
  };
}

/** Scripts that follow basho_bench's tutorial look for `Benchmark finished`. */
function endLine({ run }: Results): string {
  if (run.end === 'completed' || run.end === 'all-workers-stopped') return 'Benchmark finished';
  const by = run.end === 'aborted' ? ' by the driver' : '';
  const why = run.abortReason === undefined ? run.end : `${run.end}${by}: ${oneLine(run.abortReason)}`;
  return pc.yellow(`Benchmark ended early (${why})`);
}

function partLines(part: Part, sectionTitle: string, layout: Layout): string[] {
  if ('rows' in part) return tableLines(part, sectionTitle, layout);
  if ('note' in part) return textLines(part.note, part, layout);
  const line = `${part.name}: ${part.text}`;
  return part.isVerbatim ? [oneLine(line, Number.POSITIVE_INFINITY)] : textLines(line, part, layout);
}

/** The text may come from a store or a driver, so its control characters are removed. */
function textLines(text: string, marks: Marks & { isIndented?: boolean }, { columns }: Layout): string[] {
  const colour = marks.isBad ? pc.red : marks.isWarning ? pc.yellow : String;
  const lines = wrapped(`${marks.isIndented ? '  ' : ''}${oneLine(text, 1000)}`, columns);
  return lines.map((line) => colour(marks.isMain ? pc.bold(line) : line));
}

function tableLines(table: Table, sectionTitle: string, layout: Layout): string[] {
  const { title, rows } = table;
  if (rows.every(({ line }) => line !== undefined)) {
    const lines = rows.flatMap((row) => textLines(row.line!, { ...row, isIndented: true }, layout));
    return [`${title ?? sectionTitle}:`, ...lines];
  }
  const lines = aligned(layout.verbose ? table : fitted(table, layout.columns ?? usualColumns));
  return title === undefined ? lines : [`${title}:`, ...lines.map((line) => `  ${line}`)];
}

/** Leaves out dispensable columns until the table fits. */
function fitted(table: Table, width: number): Table {
  const rank = Math.min(...table.columns.map(({ dropRank = Number.POSITIVE_INFINITY }) => dropRank));
  // The heading is left out of the measurement, because it has colour codes. No row is narrower.
  const fits = aligned(table).every((line, index) => index === 0 || line.length <= width);
  if (fits || !Number.isFinite(rank)) return table;
  return fitted(
    withColumns(table, ({ dropRank }) => dropRank !== rank),
    width,
  );
}

function aligned({ columns, rows }: Table): string[] {
  const left = columns.flatMap(({ kind = 'number' }, index) => (kind === 'number' ? [] : [index]));
  const cells = rows.map((row) => row.cells.map((cell) => oneLine(cell)));
  return textTable([columns.map(({ heading }) => heading), ...cells], left);
}

/** Reports the result of the cleanup and teardown, for a run that prints no report. */
export function storeDataLines(results: Parameters<typeof storeDataNotes>[0]): string[] {
  return storeDataNotes(results).flatMap((one) => textLines(one.note, one, {}));
}

/** Reports missing or incomplete files, except those that were already `reported`. */
export function unwrittenLines({ unwritten = [] }: Results, reported: Results['unwritten'] = []): string[] {
  const fresh = unwritten.filter(({ file }) => !reported.some((one) => one.file === file));
  return unwrittenNotes(fresh).flatMap((one) => textLines(one.note, one, {}));
}

/** Points to the overview if it was drawn, which happens after the rest of the report is printed. */
export function overviewLines(folder: string): string[] {
  const path = join(folder, overviewFileName);
  return existsSync(path) ? [oneLine(`Overview: ${path}`, Number.POSITIVE_INFINITY)] : [];
}
