// Renders a suite's report for the terminal and for a pull request.
import { type SuiteReport, suiteFileName } from '../../../results/suite.js';
import { describeSuite } from '../../../results/text/suite-report.js';
import { seriesMarkdown } from '../../report/series-markdown.js';
import type { Layout } from '../../report/terminal/section-lines.js';
import { seriesText } from '../../report/terminal/series-text.js';

const columnsMax = 120;

export function suiteText(report: SuiteReport, { verbose }: Pick<Layout, 'verbose'> = {}): string {
  const columns = Math.min(process.stdout.columns || columnsMax, columnsMax);
  return seriesText(describeSuite(report), { verbose, columns, tableColumns: columns });
}

export function suiteMarkdown(report: SuiteReport): string {
  return seriesMarkdown(describeSuite(report), suiteFileName);
}
