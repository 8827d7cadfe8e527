// Keeps time in which rkv itself did not run (Ctrl-Z, a paused virtual machine) out of the store's latencies.
// Such a pause is excluded: the schedule continues where it stopped, and operations in flight neither time out
// nor count the pause. If the store was stalling before the pause or still is after it, nothing is excluded,
// because the store's clients would have waited all that time.
import type { Dispatch, DispatchCounts } from '../workload/schedule/index.js';
import type { Pause, ThreadReport } from './load-plan.js';

/** Shorter delays are reported as schedule lag and event loop delay. */
export const pauseUsMin = 500_000;
/** The store counts as stalling if an operation has waited this long at either end of a pause. */
const stallUsMin = 250_000;
/** Further pauses are treated like shorter delays. */
const pausesMax = 1000;

/** Returns the part of a gap between two clock readings in which the process did not run. */
export type StoppedDuring = (fromUs: number, toUs: number) => { fromUs: number; toUs: number };

export class OwnPauses {
  readonly pauses: Pause[] = [];
  /** How far the schedule has been postponed. */
  shiftUs = 0;
  readonly #stoppedDuring: StoppedDuring;
  /** The latest excluded pause applies to operations that started before this time. */
  #noticedUs = Number.NEGATIVE_INFINITY;
  #excludedUs = 0;

  /** Without `stoppedDuring`, every gap is a pause. That is right only if the driver never blocks the thread. */
  constructor(stoppedDuring: StoppedDuring = (fromUs, toUs) => ({ fromUs, toUs })) {
    this.#stoppedDuring = stoppedDuring;
  }

  /** Call this for a gap of at least `pauseUsMin`. `startedUs` has the start of each operation in flight. */
  noteGap(lastUs: number, nowUs: number, startedUs: Float64Array): void {
    const { fromUs, toUs } = this.#stoppedDuring(lastUs, nowUs);
    if (toUs - fromUs < pauseUsMin || this.pauses.length === pausesMax) return;
    const isExcluded = !startedUs.some((us) => this.charged(fromUs - us, us) > stallUsMin);
    this.pauses.push({ fromUs, toUs, isExcluded });
    if (!isExcluded) return;
    this.#noticedUs = nowUs;
    this.#excludedUs = toUs - fromUs;
    this.shiftUs += this.#excludedUs;
  }

  /** Call this regularly. It charges the latest pause after all if an operation from before it still has no reply. */
  review(nowUs: number, startedUs: Float64Array): void {
    if (this.#excludedUs === 0 || nowUs - this.#noticedUs < stallUsMin) return;
    if (startedUs.some((us) => us < this.#noticedUs)) {
      this.shiftUs -= this.#excludedUs;
      this.pauses.findLast(({ isExcluded }) => isExcluded)!.isExcluded = false;
    }
    this.#noticedUs = Number.NEGATIVE_INFINITY;
    this.#excludedUs = 0;
  }

  /** Removes the event loop delays that are reported as pauses. The probe sees them up to a window later. */
  withoutPauses(report: ThreadReport): ThreadReport {
    const isPause = (ms: number): boolean =>
      this.pauses
        .slice(-report.loopDelaysMs.length)
        .some(({ fromUs, toUs }) => Math.abs((1000 * ms) / (toUs - fromUs) - 1) < 0.25);
    if (!report.loopDelaysMs.some(isPause)) return report;
    const loopDelaysMs = report.loopDelaysMs.filter((ms) => !isPause(ms));
    const loopDelayMaxMs = loopDelaysMs[0] ?? 0;
    return {
      ...report,
      loopDelaysMs,
      loopDelayMaxMs,
      loopDelayP99Ms: Math.min(report.loopDelayP99Ms, loopDelayMaxMs),
    };
  }

  /** Returns how much of `elapsedUs` counts for an operation whose request was sent at `startedUs`. */
  charged(elapsedUs: number, startedUs: number): number {
    // A request may have been sent between the end of the pause and the clock reading that noticed it.
    if (startedUs >= this.#noticedUs || elapsedUs < this.#excludedUs / 2) return elapsedUs;
    return Math.max(0, elapsedUs - this.#excludedUs);
  }
}

/** Postpones a schedule by the excluded pauses, so that no burst of overdue operations follows one. */
export class PostponedDispatch implements Dispatch {
  readonly #inner: Dispatch;
  readonly #pauses: OwnPauses;

  constructor(inner: Dispatch, pauses: OwnPauses) {
    this.#inner = inner;
    this.#pauses = pauses;
  }

  get owner(): number {
    return this.#inner.owner;
  }

  get intendedUs(): number {
    return this.#inner.intendedUs + this.#pauses.shiftUs;
  }

  get eligibleUs(): number {
    return this.#inner.eligibleUs + this.#pauses.shiftUs;
  }

  get nextUs(): number {
    return this.#inner.nextUs + this.#pauses.shiftUs;
  }

  get laterUs(): number {
    return this.#inner.laterUs + this.#pauses.shiftUs;
  }

  get isExhausted(): boolean {
    return this.#inner.isExhausted;
  }

  take(nowUs: number, endUs: number): number {
    return this.#inner.take(nowUs - this.#pauses.shiftUs, endUs - this.#pauses.shiftUs);
  }

  release(worker: number, nowUs: number): void {
    this.#inner.release(worker, nowUs - this.#pauses.shiftUs);
  }

  giveBack(worker: number, nowUs: number): void {
    this.#inner.giveBack(worker, nowUs - this.#pauses.shiftUs);
  }

  retire(worker: number): void {
    this.#inner.retire(worker);
  }

  counts(untilUs: number): DispatchCounts {
    return this.#inner.counts(untilUs - this.#pauses.shiftUs);
  }
}
