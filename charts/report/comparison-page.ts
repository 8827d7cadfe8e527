// Builds the report.html of a comparison: the answer and its chart first, then the evidence.
import { type Conclusion, outcomeLabel } from '../../results/checks.js';
import type { ComparisonRecord } from '../../results/findings.js';
import { comparedLoad, comparisonTitle, runsText, sideTable } from '../describe-comparison.js';
import { toneOf } from '../page/page-run.js';
import { inlineFigure } from './figures.js';
import { type Html, html, nothing, section, table } from './html.js';
import { list, seriesPage } from './series-page.js';

export interface PageParts {
  readonly svg: string;
  readonly style: string;
  /** The sections of `--profile`. */
  readonly profiles: readonly Html[];
}

export function comparisonPage(comparison: ComparisonRecord, { svg, style, profiles }: PageParts): string {
  const { baseline, sides, conclusion, startedAt, cautions = [], notes = [] } = comparison;
  const checks = conclusion?.checks ?? [];
  const ungated = checks
    .filter(({ required }) => !required)
    .map(({ name, reason }) => `${name} is ${reason}`);
  const tables = sides.map((side) => {
    const [headings = [], ...rows] = sideTable(side, comparison);
    const differences = side.loadDifferences ?? [];
    return section(
      `${side.label} against ${baseline.label}`,
      html`<p>${runsText(side, comparison)}.</p>`,
      rows.length === 0 ? nothing : table(headings, rows),
      differences.length === 0
        ? nothing
        : html`<p>Settings that differ (${baseline.label} first):</p>${list(differences)}`,
    );
  });
  const evidence = checks
    .filter(({ required }) => required)
    .map((check) => [outcomeLabel(check), check.name, check.reason]);
  const body = html`${conclusion === undefined ? nothing : answerHtml(conclusion)}
${list(ungated, 'cautions')}
${inlineFigure({ title: 'the change of each metric', svg }, 0)}
${list(cautions, 'cautions')}
${tables}
${profiles}
${section('Checks', evidence.length === 0 ? nothing : table(['outcome', 'check', 'evidence'], evidence))}
${section('Method', ...notes.map((note) => html`<p>${note}</p>`))}`;
  const footer = 'Every number is in comparison.json, and the runs are in the folders beside it.';
  return seriesPage({
    title: comparisonTitle(comparison),
    startedAt,
    load: comparedLoad(comparison),
    style,
    body,
    footer,
  });
}

export function answerHtml(conclusion: Conclusion): Html {
  return html`<p class="answer conclusion outcome ${toneOf(conclusion)}">${conclusion.headline}</p>`;
}
