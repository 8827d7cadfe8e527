// Interleaves runs for both comparisons and sweeps. This file decides the order of the runs, and how each run
// is executed and reported.
import { isSupported } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import type { RunOutcome } from '../../run/measured-run.js';
import type { PreparedRun } from '../../run/prepare-run.js';
import { runBench } from '../../run/run-bench.js';
import { formatMetric, formatMetricOf } from '../../statistics/index.js';

export interface PlannedSide extends Pick<PreparedRun, 'plan' | 'found'> {
  readonly label: string;
}

interface TurnOptions {
  readonly signal: AbortSignal;
  /** Receives the message that says which keys a run will write. It is called once for each label. */
  note(line: string): void;
  readonly charts?: boolean;
}

/** Returns a function that makes one run without a live view. It resolves with undefined after an interruption. */
export function turnRunner({ signal, note, charts = false }: TurnOptions) {
  const announced = new Set<string>();
  return async ({ label, plan, found }: PlannedSide): Promise<RunOutcome | undefined> => {
    const onWrites = (line: string): void => {
      if (!announced.has(label)) note(`${label}: ${line}`);
      announced.add(label);
    };
    const outcome = await runBench({
      plan,
      found,
      signal,
      note: () => {},
      onWrites,
      live: undefined,
      charts,
    });
    return signal.aborted ? undefined : outcome;
  };
}

/**
 * Returns the index of the side to measure in each run. Rounds alternate between forward and reverse order (A
 * B B A), so that a gradual change in the machine's speed affects all sides equally.
 */
export function turns(sides: number, rounds: number): number[] {
  const forwards = Array.from({ length: sides }, (_, side) => side);
  const backwards = [...forwards].reverse();
  return Array.from({ length: rounds }, (_, round) => (round % 2 === 0 ? forwards : backwards)).flat();
}

export function progressText({ total }: Results): string {
  const rate = formatMetric(total.opsPerSecond, 'rate');
  const failed = total.failed === 0 ? '' : `, ${total.failed} failed`;
  if (total.responseTimeMs === null) return rate + failed;
  const { p99, count } = total.responseTimeMs;
  return `${rate}, p99 ${formatMetricOf(p99, 'p99', isSupported('p99', count) ? undefined : count)}${failed}`;
}
