// Renders a comparison for the terminal: the conclusion first, then a table of effects for each side.

import { levelText, runsText, sideTable } from '../../../charts/describe-comparison.js';
import type { Check } from '../../../results/checks.js';
import { formatChange } from '../../../results/findings.js';
import { percent } from '../../../results/format.js';
import { coloursFor } from '../../../results/text/colours.js';
import { formatDurationMs } from '../../../results/text/formats.js';
import { shortMetricName } from '../../../results/text/metric-names.js';
import { headlineLine } from '../../report/terminal/check-lines.js';
import { plainText, textTable, wrapped } from '../../report/terminal/text-table.js';
import { wholeRunMetric } from '../../statistics/index.js';
import { type Comparison, defaultMargin, type NoiseFloor, type SideComparison } from './comparison.js';
import { marginsOf } from './own-cost.js';

const pc = coloursFor(process.stdout);
const outcomeColours = { passed: pc.green, failed: pc.red, inconclusive: pc.yellow } as const;
const tableColumns = 80;
/** The table calls sides with longer labels `baseline` and `candidate`. */
const labelLengthMax = 9;

/** Sentences are wrapped only in a terminal, so that scripts can search them. */
export function comparisonText(
  comparison: Comparison,
  columns = process.stdout.columns || undefined,
): string {
  const { sides, conclusion } = comparison;
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0
      ? []
      : [title, ...lines.flatMap((line) => wrapped(`  ${plainText(line)}`, columns)), ''];
  return [
    headlineLine(conclusion, columns),
    ...headlineNotes(comparison).flatMap((note) => wrapped(`  ${plainText(note)}`, columns)),
    '',
    ...sides.flatMap((side) => sideLines(side, comparison)),
    ...section('Checks that did not pass:', unmetChecks(checksToExplain(comparison))),
    ...section(pc.yellow('Warnings:'), comparison.cautions),
    ...methodNotes(comparison).flatMap((note) => wrapped(plainText(note), columns)),
  ].join('\n');
}

function sideLines(side: SideComparison, comparison: Comparison): string[] {
  const { baseline } = comparison;
  const [label, baseLabel] = [plainText(side.label), plainText(baseline.label)];
  return [
    `${pc.bold(`${label} against ${baseLabel}`)} (${runsText(side, comparison)})`,
    ...(side.loadDifferences.length === 0
      ? []
      : [`  Settings that differ (${baseLabel} first): ${plainText(side.loadDifferences.join('; '))}`]),
    ...(side.metrics.length === 0 ? [] : tableLines(side, comparison)),
    '',
  ];
}

/** A metric whose name would make the table too wide gets a line of its own for it. */
function tableLines(side: SideComparison, comparison: Comparison): string[] {
  const [heading = [], ...rows] = sideTable(side, comparison).map((row) =>
    row.slice(1).map((cell) => plainText(cell)),
  );
  if (heading.slice(0, 2).some((label) => label.length > labelLengthMax))
    heading.splice(0, 2, 'baseline', 'candidate');
  const names = side.metrics.map(({ metric }) => plainText(shortMetricName(metric)));
  const cells = rows.map((row) => row.map((cell) => cell.replace(/ ops\/s$/, '/s')));
  const widths = heading.map((_, column) =>
    Math.max(...[heading, ...cells].map((row) => row[column]!.length)),
  );
  const fits = (name: string): boolean =>
    widths.reduce((sum, width) => sum + 2 + width, 2 + name.length) <= tableColumns;
  const [head, ...lines] = textTable(
    [['metric', ...heading], ...cells.map((row, i) => [fits(names[i]!) ? names[i]! : '', ...row])],
    [0, 5],
  );
  return [
    `  ${head}`,
    ...side.metrics.flatMap(({ isGated, outcome }, i) =>
      [...(fits(names[i]!) ? [] : [names[i]!]), lines[i]!].map(
        (line) => `  ${isGated === false ? line : outcomeColours[outcome](line)}`,
      ),
    ),
  ];
}

/** In slices, the headline and the table already say everything about an effect that is too large or too uncertain. */
export function checksToExplain({ sides, slices, conclusion }: Comparison): readonly Check[] {
  const required = conclusion.checks.filter((check) => check.required);
  if (slices === undefined) return required;
  const shown = sides
    .flatMap(({ metrics }) => metrics)
    .filter(
      ({ metric, outcome, undecided }) => !metric.endsWith('errors') && (outcome === 'failed' || undecided),
    );
  return required.filter((check) => !shown.some(({ reason }) => reason === check.reason));
}

/** Lists the failed and inconclusive checks. Checks with the same reason share a line. */
export function unmetChecks(checks: readonly Check[]): string[] {
  const lines = new Map<string, Check[]>();
  for (const check of checks.filter(({ outcome }) => outcome !== 'passed'))
    lines.set(check.reason, [...(lines.get(check.reason) ?? []), check]);
  return [...lines].map(
    ([reason, same]) => `${same[0]!.outcome}: ${same.map(({ name }) => name).join(', ')}: ${reason}`,
  );
}

/** Returns the lines right under the headline: what it does not cover, and how much of it is rkv's own cost. */
export function headlineNotes(comparison: Comparison): string[] {
  const ungated = comparison.conclusion.checks.filter(({ required }) => !required);
  return [...ungated.map(({ name, reason }) => `${name} is ${reason}`), ...ownCostNotes(comparison)];
}

export function ownCostNotes({ inProcess, baseline, sides, tolerance }: Comparison): string[] {
  if (inProcess === undefined) return [];
  const nanoseconds = (ns: number): string => `${Math.round(ns).toLocaleString('en-US')} ns`;
  const times = [baseline, ...sides].flatMap(({ label }, side) =>
    Number.isFinite(inProcess.totalNs[side]) ? `${label} ${nanoseconds(inProcess.totalNs[side]!)}` : [],
  );
  const part = inProcess.ownNs === null ? 'was not measured' : `is about ${nanoseconds(inProcess.ownNs)}`;
  const { passesUpTo } = marginsOf(wholeRunMetric('rate'), tolerance ?? undefined, inProcess);
  return [
    `Mean time per operation: ${times.join(', ')}. rkv's own part ${part}, so ${percent(tolerance ?? defaultMargin)} in the store counts as ${percent(passesUpTo)} in the table.`,
  ];
}

/**
 * Returns notes that explain the method, the pass/fail rule and, if the comparison is inconclusive, why the exit
 * code is 0.
 */
export function methodNotes(comparison: Comparison): string[] {
  const { design, confidence, tolerance, conclusion, slices, wholeRunsReason } = comparison;
  const fails =
    tolerance === null ? 'any significant regression' : `a regression above ${percent(tolerance)}`;
  const rule =
    design === 'single'
      ? 'With one run of each, the variation between runs is unknown: the intervals cover only the variation within these runs.'
      : `At ${levelText(confidence)} confidence, a metric fails on ${fails}, and passes if one above ${percent(tolerance ?? defaultMargin)} is ruled out.`;
  const isLenient = conclusion.outcome === 'inconclusive' && conclusion.exitCode === 0;
  return [
    rule,
    ...(wholeRunsReason === undefined ? [] : [`Whole runs were used, because ${wholeRunsReason}.`]),
    ...(slices?.areFresh === false
      ? [
          'The result holds for these running processes. Two processes of the same program can differ by a few percent.',
        ]
      : []),
    ...(slices?.seesProcesses === false && slices.longPairs > 0 && comparison.inProcess === undefined
      ? [
          `rkv could not see the stores' processes, so work that they defer for more than ${formatDurationMs(slices.longSliceMs)} may be missed.`,
        ]
      : []),
    ...(isLenient ? ['The exit code is 0. With --strict, an inconclusive comparison exits with 5.'] : []),
  ];
}

/**
 * Describes the run-to-run noise. `pairs` is the planned number of run pairs, or undefined if that number is
 * too small to detect any difference.
 */
export function noiseText(noise: readonly NoiseFloor[], pairs: number | undefined): string {
  return [
    'Noise between runs of the same configuration:',
    ...noise.map(
      ({ metric, typical, visible }) =>
        `  ${metric.padEnd(16)} typically ${percent(typical)}` +
        (pairs === undefined
          ? ''
          : `; ${pairs} pairs are likely to detect a change of ${formatChange(visible)}`),
    ),
  ].join('\n');
}

export { levelText };
