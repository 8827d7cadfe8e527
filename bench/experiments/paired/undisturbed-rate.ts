// Computes the throughput that the sides of a pair would have had if the machine had not delayed them, without side effects.
// When in doubt, a delay is the store's: nothing is left out because it is long, and a store that sleeps or blocks is not
// waiting for a core. A load thread can also wait for a store on its own core, so the result counts only together with the
// store's CPU time.
import type { SliceRecord } from '../../load/paired/slice-log.js';
import type { Stall } from '../../stores/probes/machine-stalls.js';

/** What one side did in its short slices, or in its long one. */
export interface SidePhase {
  /** The slices of each load thread. */
  readonly threads: readonly (readonly SliceRecord[])[];
  /** The CPU time of the store's busiest thread, and the time in which that thread waited for a core. */
  readonly busiest: { readonly cpuUs: number; readonly queuedUs: number };
  /** The CPU time of all of the store's threads and processes. */
  readonly storeCpuUs: number;
}

/** If stalls hit more rounds than this share, too little would be left, and all rounds count. */
const stalledShareMax = 0.75;

/**
 * Returns the operations per second of each side, or undefined for a side that has none. `stalls` are the periods in which a
 * core did not run at all, on the monotonic clock.
 */
export function undisturbedRates(
  sides: readonly SidePhase[],
  stalls: readonly Stall[],
): (number | undefined)[] {
  const stalled = stalledRounds(sides, stalls);
  return sides.map((side) => {
    const rate = sum(side.threads.map((slices) => rateOf(slices, side, stalled)));
    return rate > 0 && Number.isFinite(rate) ? rate : undefined;
  });
}

/** A round is dropped for all sides if the machine stalled during the slice of any. */
function stalledRounds(sides: readonly SidePhase[], stalls: readonly Stall[]): ReadonlySet<number> {
  const slices = sides.flatMap(({ threads }) => threads.flat());
  const isHit = ({ fromUs, elapsedUs }: SliceRecord): boolean =>
    stalls.some(({ fromMs, toMs }) => {
      const overlapUs = Math.min(1000 * toMs, fromUs + elapsedUs) - Math.max(1000 * fromMs, fromUs);
      // A brief stall of the machine is no excuse for a much longer one of the store.
      return overlapUs > elapsedUs / 2;
    });
  const hit = new Set(slices.filter(isHit).map(({ roundUs }) => roundUs));
  const rounds = new Set(slices.map(({ roundUs }) => roundUs));
  return hit.size > stalledShareMax * rounds.size ? new Set() : hit;
}

function rateOf(slices: readonly SliceRecord[], side: SidePhase, stalled: ReadonlySet<number>): number {
  const kept = slices.filter(({ roundUs }) => !stalled.has(roundUs));
  const [allUs, keptUs] = [slices, kept].map((some) => sum(some.map(({ elapsedUs }) => elapsedUs))) as [
    number,
    number,
  ];
  const keptShare = keptUs / allUs;
  // Each of the store's other threads can keep both its busiest thread and the load thread waiting.
  const crowdingUs = 2 * (side.storeCpuUs - side.busiest.cpuUs);
  const queuedUs =
    sum(kept.map((slice) => slice.queuedUs)) + keptShare * (side.busiest.queuedUs - crowdingUs);
  // Both threads may have waited at once, but the store's own work remains.
  const waitedUs = Math.max(0, Math.min(queuedUs, keptUs - keptShare * side.busiest.cpuUs));
  return (1e6 * sum(kept.map(({ operations }) => operations))) / (keptUs - waitedUs);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
