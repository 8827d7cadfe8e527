// Builds the report.html of a suite: the answer, the loads that changed, their profiles, and the chart of all loads.
import { counted } from '../../results/format.js';
import type { SuiteReport } from '../../results/suite.js';
import { describeSuite, sidesText } from '../../results/suite-text.js';
import { answerHtml, type PageParts } from './comparison-page.js';
import { inlineFigure } from './figures.js';
import { html, nothing, section, table } from './html.js';
import { seriesPage } from './series-page.js';

export function suitePage(report: SuiteReport, { svg, style, profiles }: PageParts): string {
  const { sections, notes, repeat } = describeSuite(report);
  const tables = sections.map(({ title, rows: [headings = [], ...rows], isFolded }) =>
    isFolded
      ? html`<details><summary>${title}</summary>${table(headings, rows)}</details>`
      : section(title, table(headings, rows)),
  );
  const body = html`${answerHtml(report.conclusion)}
${tables}
${profiles}
${section('All loads', inlineFigure({ title: 'the result of each load', svg }, 0))}
${section('Repeat the worst load', repeat === undefined ? nothing : html`<pre>${repeat}</pre>`)}
${section('Method', ...notes.map((note) => html`<p>${note}</p>`))}`;
  const title = `Suite ${report.suite} on ${sidesText(report.sides)}`;
  return seriesPage({
    title,
    load: counted(report.loads.length, 'load'),
    style,
    body,
    footer: 'Every number is in suite.json.',
  });
}
