// Reasons to doubt a comparison, each said once however many runs it holds for.
import { counted, isSupported } from '../../results/format.js';
import type { Results } from '../../results/schema.js';
import { type Metric, tooFewOperations } from '../statistics/index.js';
import type { Design } from './comparison.js';
import { loadDifferences } from './load-differences.js';

interface Side {
  readonly label: string;
  readonly runs: readonly Results[];
}

/**
 * One difference between the loads is what the comparison is about, and so is everything in which two configurations differ.
 * Of runs that were made at some time, several differences leave open which one had the effect.
 */
export function loadCautions(a: Side, b: Side, design: Design): string[] {
  const differences = loadDifferences(a.runs, b.runs).filter((one) => !one.startsWith('random seed'));
  if (design === 'pairs' || differences.length < 2) return [];
  return [
    `${a.label} and ${b.label} had different loads, so any of these may have made a difference: ${differences.join('; ')}`,
  ];
}

/** Verdicts other than VALID, and operations that failed. */
export function runCautions(sides: readonly Side[]): string[] {
  const failed = sides.flatMap(({ label, runs }) => {
    const count = runs.reduce((sum, { total }) => sum + total.failed, 0);
    return count === 0 ? [] : [`${count} of ${label}`];
  });
  return [
    ...verdictCautions(sides),
    ...(failed.length === 0
      ? []
      : [`operations failed (${failed.join(', ')}); latencies are those of successful operations only`]),
  ];
}

/** Percentiles with fewer than ten operations beyond them in some run. */
export function percentileCautions(sides: readonly Side[], metrics: readonly Metric[]): string[] {
  // Of a smaller run, its verdict says so.
  const runs = sides.flatMap((side) => side.runs).filter(({ total }) => isSupported('p99', total.ok));
  const few = metrics.flatMap((metric) => {
    // A run without any sample is said elsewhere.
    const counts = runs.flatMap((run) => tooFewOperations(run, metric) || []);
    return counts.length === 0 ? [] : [`${metric.name} of ${counted(Math.min(...counts), 'operation')}`];
  });
  return few.length === 0 ? [] : [`make longer runs: too few operations lie beyond ${few.join(', ')}`];
}

interface Doubt {
  /** The verdict and what to do, as the first run has them. */
  readonly head: string;
  /** What was found, by its text without numbers. */
  readonly found: Map<string, string>;
  readonly runs: Map<Side, Results[]>;
}

/** Reasons with the same thing to do are one, and so are findings that differ in their numbers alone. */
function verdictCautions(sides: readonly Side[]): string[] {
  const doubts = new Map<string, Doubt>();
  for (const side of sides)
    for (const run of side.runs.filter(({ verdict }) => verdict.kind !== 'VALID'))
      for (const reason of run.verdict.reasons.length === 0 ? ['no reason'] : run.verdict.reasons) {
        const [mend, found] = reason.split(/: (.*)/s);
        const head = `${run.verdict.kind}: ${mend}`;
        const doubt: Doubt = doubts.get(withoutNumbers(head)) ?? { head, found: new Map(), runs: new Map() };
        doubts.set(withoutNumbers(head), doubt);
        for (const one of found?.split(', and ') ?? [])
          if (!doubt.found.has(withoutNumbers(one))) doubt.found.set(withoutNumbers(one), one);
        doubt.runs.set(side, [...new Set([...(doubt.runs.get(side) ?? []), run])]);
      }
  return [...doubts.values()].map(({ head, found, runs }) => {
    const parts = [...runs].map(([side, own]) => runsText(side, own));
    const isOne = runs.size === 1 && [...runs.values()][0]!.length === 1;
    const why = found.size === 0 ? '' : `: ${[...found.values()].join(', and ')}`;
    return `${parts.join(' and ')} ${isOne ? 'is' : 'are'} ${head}${why}`;
  });
}

function withoutNumbers(text: string): string {
  return text.replace(/\d[\d.,]*/g, '#');
}

function runsText({ label, runs }: Side, own: readonly Results[]): string {
  if (own[0]!.run.id === label) return `run ${label}`;
  if (runs.length === 1 || own.length === 1) return `run ${own[0]!.run.id} of ${label}`;
  const all = runs.length === 2 ? 'both' : `all ${runs.length}`;
  return `${own.length === runs.length ? all : `${own.length} of ${runs.length}`} runs of ${label}`;
}
