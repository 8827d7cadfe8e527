// Renders a comparison for the terminal: the conclusion first, then a table of effects for each side.
import type { Check } from '../../../results/checks.js';
import { formatChange, formatChangeInterval } from '../../../results/findings.js';
import { counted, percent } from '../../../results/format.js';
import { coloursFor } from '../../../results/text/colours.js';
import { formatDurationMs } from '../../../results/text/formats.js';
import { headlineLine } from '../../report/terminal/check-lines.js';
import { plainText, textTable } from '../../report/terminal/text-table.js';
import { formatMetric, type Metric, parseMetric, wholeRunMetric } from '../../statistics/index.js';
import {
  type Comparison,
  defaultMargin,
  type MetricComparison,
  type NoiseFloor,
  type SideComparison,
} from './comparison.js';
import { marginsOf } from './own-cost.js';

const pc = coloursFor(process.stdout);
const outcomeColours = { passed: pc.green, failed: pc.red, inconclusive: pc.yellow } as const;
const designText = {
  pairs: 'interleaved',
  groups: 'measured independently',
  single: 'one run each',
} as const;

export function comparisonText(comparison: Comparison): string {
  const { sides, conclusion } = comparison;
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${plainText(line)}`), ''];
  return [
    headlineLine(conclusion),
    ...headlineNotes(comparison).map((note) => `  ${plainText(note)}`),
    '',
    ...sides.flatMap((side) => sideLines(side, comparison)),
    ...section('Checks that did not pass:', unmetChecks(checksToExplain(comparison))),
    ...section(pc.yellow('Warnings:'), comparison.cautions),
    ...methodNotes(comparison).map((note) => plainText(note)),
  ].join('\n');
}

function sideLines(side: SideComparison, comparison: Comparison): string[] {
  const { baseline, confidence } = comparison;
  const [label, baseLabel] = [plainText(side.label), plainText(baseline.label)];
  const heading = [
    'metric',
    baseLabel,
    label,
    'effect',
    `${levelText(confidence)} interval`,
    'p',
    'finding',
    'check',
  ];
  const rows = side.metrics.map((one) => comparisonRow(one, side));
  const table = textTable([heading, ...rows], [0, 6, 7]).map((line, index) => {
    const row = side.metrics[index - 1];
    return `  ${row === undefined || row.isGated === false ? line : outcomeColours[row.outcome](line)}`;
  });
  return [
    `${pc.bold(`${label} against ${baseLabel}`)} (${runsText(side, comparison)})`,
    ...(side.loadDifferences.length === 0
      ? []
      : [`  Settings that differ (${baseLabel} first): ${plainText(side.loadDifferences.join('; '))}`]),
    ...(rows.length === 0 ? [] : table),
    '',
  ];
}

/** Says how much was measured, and how. */
export function runsText({ runs }: SideComparison, { baseline, design, slices }: Comparison): string {
  if (slices === undefined)
    return `${counted(runs, 'run')} and ${counted(baseline.runs, 'run')}, ${designText[design]}`;
  return `${counted(runs, 'pair')} in slices of ${Math.round(slices.sliceMs)} ms, ${Math.round(slices.seconds)} s`;
}

/** Returns the cells for the metric, both values, the effect, its interval, p, the finding and the outcome. */
export function comparisonRow(one: MetricComparison, { runsNeeded }: SideComparison): string[] {
  const { statistic } = parseMetric(one.metric) as Metric;
  const bound = one.bound === null || one.bound >= 1 ? '' : ` above ${percent(one.bound)}`;
  return [
    one.metric,
    formatMetric(one.a, statistic),
    formatMetric(one.b, statistic),
    Number.isFinite(one.effect) ? formatChange(one.effect) : 'from zero',
    formatChangeInterval(one.interval) ?? '-',
    one.pValue === null ? '-' : one.pValue.toFixed(3),
    runsNeeded !== null && one.finding === 'no difference seen'
      ? 'too few runs to tell'
      : one.finding + bound,
    one.isGated === false ? 'not gated' : one.outcome,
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

function ownCostNotes({ inProcess, baseline, sides, tolerance }: Comparison): string[] {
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

/** Formats a confidence level. Unlike `percent`, this function does not round 0.999 to 100%. */
export function levelText(confidence: number): string {
  return `${Number((confidence * 100).toPrecision(8))}%`;
}
