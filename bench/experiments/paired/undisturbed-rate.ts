// Computes the throughput that the sides of a pair would have had if the machine had not delayed them, without side effects.
// When in doubt, a delay is the store's: nothing is left out because it is long, and a store that sleeps or blocks is not
// waiting for a core.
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

export interface MachinePhase {
  /** The CPU time of programs other than rkv and the stores. */
  readonly othersUs: number;
  /** The periods in which a core did not run at all, on the monotonic clock. */
  readonly stalls: readonly Stall[];
}

export interface Undisturbed {
  readonly opsPerSecond: number;
  /** The share of the side's time that was left out. */
  readonly lostShare: number;
}

/** If stalls hit more rounds than this share, too little would be left, and all rounds count. */
const stalledShareMax = 0.75;

/** Returns undefined for a side that has no operations. */
export function undisturbedRates(
  sides: readonly SidePhase[],
  { othersUs, stalls }: MachinePhase,
): (Undisturbed | undefined)[] {
  const stalled = stalledRounds(sides, stalls);
  const waits = sides.map((side) => side.threads.map((slices) => waitOf(slices, side, stalled)));
  // Other programs cannot have kept the sides waiting for longer than they ran.
  const waitedUs = sum(waits.map((threads) => Math.max(0, ...threads.map((thread) => thread.waitedUs))));
  const machineShare = waitedUs > 0 ? Math.min(1, Math.max(0, othersUs) / waitedUs) : 0;
  return waits.map((threads) => {
    const ownUs = threads.map(({ keptUs, waitedUs }) => keptUs - machineShare * waitedUs);
    const opsPerSecond = sum(threads.map(({ operations }, at) => (1e6 * operations) / ownUs[at]!));
    const lostShare = 1 - sum(ownUs) / sum(threads.map(({ allUs }) => allUs));
    return opsPerSecond > 0 && Number.isFinite(opsPerSecond) ? { opsPerSecond, lostShare } : undefined;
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

function waitOf(slices: readonly SliceRecord[], side: SidePhase, stalled: ReadonlySet<number>) {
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
  return { allUs, keptUs, waitedUs, operations: sum(kept.map(({ operations }) => operations)) };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
