// Measures configurations against each other on this machine: first the noise (the first one against itself), then
// all of them in turn. Each is a normal run with its own folder, so comparing the folders later gives the same
// result.
import { basename, extname, join } from 'node:path';
import { isSupported } from '../../results/format.js';
import type { Results } from '../../results/schema.js';
import type { BenchPlan } from '../config/bench-plan.js';
import type { FoundDriver } from '../load/find-driver.js';
import { runBench } from '../run/run-bench.js';
import { formatMetric, formatMetricOf } from '../statistics/index.js';

export interface MeasuredSide {
  /** The configuration's file. */
  readonly file: string;
  readonly plan: BenchPlan;
  readonly found: FoundDriver;
}

interface MeasureOptions {
  readonly sides: readonly MeasuredSide[];
  /** Gets a folder per side, and one for the noise. */
  readonly folder: string;
  readonly pairs: number;
  readonly noisePairs: number;
  readonly signal: AbortSignal;
  note(line: string): void;
  /** Called when the noise has been measured, with its runs. */
  onNoise(runs: readonly Results[]): void;
}

interface Measured {
  readonly label: string;
  readonly runs: readonly Results[];
}

/** Undefined when interrupted; the runs so far are in their folders. */
export async function measureSides(options: MeasureOptions): Promise<Measured[] | undefined> {
  const { sides, pairs, noisePairs, note } = options;
  const labels = sideLabels(sides.map(({ file }) => file));
  const noise: Results[] = [];
  const order = [
    ...Array.from({ length: noisePairs * 2 }, () => ({ side: 0, isNoise: true })),
    ...turns(sides.length, pairs).map((side) => ({ side, isNoise: false })),
  ];
  const measured = labels.map((label) => ({ label, runs: [] as Results[] }));
  const saidWrites = new Set<number>();
  for (const [index, { side, isNoise }] of order.entries()) {
    const name = isNoise ? `noise of ${labels[side]}` : labels[side]!;
    const onWrites = (line: string): void => {
      if (!saidWrites.has(side)) note(`${labels[side]}: ${line}`);
      saidWrites.add(side);
    };
    const results = await runOnce(sides[side]!, isNoise ? 'noise' : labels[side]!, { ...options, onWrites });
    if (results === undefined) return undefined;
    note(`${`${index + 1}`.padStart(3)}/${order.length}  ${name}: ${figures(results)}`);
    (isNoise ? noise : measured[side]!.runs).push(results);
    if (isNoise && noise.length === noisePairs * 2) options.onNoise(noise);
  }
  return measured;
}

/** Unique labels: file names without extension, numbered where they are the same. */
export function sideLabels(files: readonly string[]): string[] {
  const names = files.map((file) => basename(file, extname(file)).replace(/\.bench$/, ''));
  return names.map((name, index) =>
    names.indexOf(name) === names.lastIndexOf(name) && name !== 'noise' ? name : `${name}-${index + 1}`,
  );
}

/**
 * The side of each run: A B B A, or with more sides forwards and then backwards, `rounds` times each. So a machine
 * that gets slower affects all sides alike.
 */
export function turns(sides: number, rounds: number): number[] {
  const forwards = Array.from({ length: sides }, (_, side) => side);
  const backwards = [...forwards].reverse();
  return Array.from({ length: rounds }, (_, round) => (round % 2 === 0 ? forwards : backwards)).flat();
}

async function runOnce(
  { plan, found }: MeasuredSide,
  name: string,
  { folder, signal, onWrites }: MeasureOptions & { onWrites(line: string): void },
): Promise<Results | undefined> {
  const outcome = await runBench({
    plan: { ...plan, testDir: join(folder, name) },
    found,
    signal,
    note: () => {},
    onWrites,
    live: undefined,
    charts: false,
  });
  return outcome === undefined || signal.aborted ? undefined : outcome.results;
}

function figures({ total }: Results): string {
  const rate = formatMetric(total.opsPerSecond, 'rate');
  if (total.responseTimeMs === null) return rate;
  const { p99, count } = total.responseTimeMs;
  return `${rate}, p99 ${formatMetricOf(p99, 'p99', isSupported('p99', count) ? undefined : count)}`;
}
