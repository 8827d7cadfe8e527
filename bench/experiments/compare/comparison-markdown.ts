// Renders a comparison as Markdown for a pull request comment, with the same content as the terminal report.
import { codeSpan, markdownTable, markdownText } from '../../../results/text/markdown.js';
import type { Comparison } from './comparison.js';
import {
  checksToExplain,
  comparisonRow,
  headlineNotes,
  methodNotes,
  runsText,
  unmetChecks,
} from './comparison-text.js';

export function comparisonMarkdown(comparison: Comparison): string {
  const { baseline, sides, conclusion } = comparison;
  const tables = sides.flatMap((side) => [
    `### ${codeSpan(side.label)} against ${codeSpan(baseline.label)}`,
    `${runsText(side, comparison)}.` +
      (side.loadDifferences.length === 0
        ? ''
        : ` Settings that differ (baseline first): ${markdownText(side.loadDifferences.join('; '))}.`),
    markdownTable([
      [
        'metric',
        codeSpan(baseline.label),
        codeSpan(side.label),
        'effect',
        'interval',
        'p',
        'finding',
        'check',
      ],
      ...side.metrics.map((one) => comparisonRow(one, side).map(markdownText)),
    ]).join('\n'),
  ]);
  const remarks = [
    ...unmetChecks(checksToExplain(comparison)),
    ...comparison.cautions.map((warning) => `warning: ${warning}`),
  ];
  return [
    `**${markdownText(conclusion.headline)}**`,
    ...headlineNotes(comparison).map(markdownText),
    ...tables,
    ...(remarks.length === 0 ? [] : [remarks.map((remark) => `- ${markdownText(remark)}`).join('\n')]),
    methodNotes(comparison).map(markdownText).join(' '),
  ].join('\n\n');
}
