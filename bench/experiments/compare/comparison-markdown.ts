// Renders a comparison as Markdown for a pull request comment, with the same content as the terminal report.

import { comparedLoad, comparisonTitle, runsText, sideTable } from '../../../charts/describe-comparison.js';
import { codeSpan, markdownTable, markdownText } from '../../../results/text/markdown.js';
import { withoutAbsolutePaths } from '../../../results/text/portable-paths.js';
import type { Comparison } from './comparison.js';
import { checksToExplain, headlineNotes, methodNotes, unmetChecks } from './comparison-text.js';

export function comparisonMarkdown(comparison: Comparison): string {
  const { baseline, sides, conclusion } = comparison;
  const tables = sides.flatMap((side) => [
    `### ${codeSpan(side.label)} against ${codeSpan(baseline.label)}`,
    `${runsText(side, comparison)}.` +
      (side.loadDifferences.length === 0
        ? ''
        : ` Settings that differ (baseline first): ${markdownText(side.loadDifferences.join('; '))}.`),
    markdownTable(
      sideTable(side, comparison).map((row, i) =>
        row.map((cell, column) => (i === 0 && [1, 2].includes(column) ? codeSpan(cell) : markdownText(cell))),
      ),
      [0, 5],
    ).join('\n'),
  ]);
  const remarks = [
    ...unmetChecks(checksToExplain(comparison)),
    ...comparison.cautions.map((warning) => `warning: ${warning}`),
  ];
  const blocks = [
    `**${markdownText(conclusion.headline)}**`,
    ...headlineNotes(comparison).map(markdownText),
    ...tables,
    ...(remarks.length === 0 ? [] : [remarks.map((remark) => `- ${markdownText(remark)}`).join('\n')]),
    markdownText([comparisonTitle(comparison), comparedLoad(comparison)].filter(Boolean).join(': ')),
    methodNotes(comparison).map(markdownText).join(' '),
  ];
  return withoutAbsolutePaths(blocks.join('\n\n'));
}
