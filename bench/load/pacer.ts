// Starts the operations of a load thread when they are due, and lets the thread sleep until then.
import type { LoadClock } from './load-loop.js';
import type { LoadPlan } from './load-plan.js';

/** Calls `onWake` shortly after the times that were set last, or lets the thread sleep until then. */
export interface WakeTimer {
  onWake: () => void;
  /**
   * Infinity is for never. The second time is a hint, which saves setting it later. False: `nextUs` has come already, and
   * no call follows.
   */
  set(nextUs: number, laterUs: number): boolean;
  /** Forgets what was set, and blocks the thread. */
  sleepUntil(us: number): void;
}

interface Idling {
  /** Whether the thread waits for nothing but the next operation. */
  isIdle(): boolean;
  /** Calls back after a millisecond, once for the last call. A reply in that time may delay it by another one. */
  onLater(callback: () => void): void;
}

interface PacerOptions {
  nowUs(): number;
  timer: WakeTimer;
  /** Calls back after the event loop has checked its sockets. */
  onNextTurn(callback: () => void): void;
  /** Called at the time that `arm` set, or just after it. */
  onDue(): void;
  /** Time from one wake-up to the next, at least: what is due meanwhile waits for it (default 0). */
  restUs?: number;
  /** Only where the thread may be blocked while nothing is in flight. */
  idling?: Idling | undefined;
}

/**
 * The timer is set earlier by at least this much. Linux alone ends a sleep up to 50 µs late, and two threads have to
 * wake, so after a short sleep the load thread is hardly ever early.
 */
const leadUsMin = 60;

/** After a longer sleep other programs have the processor's caches, so it takes longer to wake. */
const leadShare = 0.02;
const leadUsMax = 500;

/**
 * With a store on the same machine, operations that are due closer together than this start together. The thread would need a
 * processor of its own to meet each moment, and the store would have to do without it.
 */
const restUsBesideStore = 100;

/**
 * A thread with nothing to wait for sleeps by itself, which is over sooner than a message from the timer thread: only one
 * thread has to wake. For shorter times that does not pay. Messages and the thread's own timers wait for no more than the
 * longest sleep.
 */
const sleepUsMin = 200;
const sleepUsMax = 3000;
/**
 * How long before its operation such a sleep ends follows how late the machine wakes the thread: with these steps, five of six
 * operations find it awake.
 */
const stepUsLate = 5;
const stepUsEarly = 1;
/**
 * If the next operation is due later than this, the replies in flight have a millisecond to arrive before the timer thread is
 * called, which most stores do not need.
 */
const graceUsMin = 1500;

/** Starts operations when they are due. If the thread is woken early, the event loop turns for the last microseconds. */
export class Pacer {
  readonly #options: PacerOptions;
  readonly #turn = (): void => this.#onTurn();
  readonly #late = (): void => {
    if (this.#isInGrace && this.#dueUs < Number.POSITIVE_INFINITY) this.#wait(true);
  };
  #dueUs = Number.POSITIVE_INFINITY;
  #laterUs = Number.POSITIVE_INFINITY;
  /** The time before `#dueUs`. */
  #lastUs = Number.NEGATIVE_INFINITY;
  /** Until then the thread rests. */
  #restsUntilUs = Number.NEGATIVE_INFINITY;
  #isTurning = false;
  /** The timer is not set yet, since the replies in flight may arrive first. */
  #isInGrace = false;
  /** When the last turn was requested, and whether the thread has worked since then. */
  #turnedAtUs = 0;
  #isInterrupted = false;
  #waitedUs = 0;
  #sleepLeadUs = leadUsMin;
  /** It has slept until just before `#dueUs`. */
  #hasSlept = false;
  #sleptUsMax = 0;

  constructor(options: PacerOptions) {
    this.#options = options;
    options.timer.onWake = () => this.#check();
  }

  /** Microseconds spent turning, or blocked, with nothing else to do. */
  get waitedUs(): number {
    return this.#waitedUs;
  }

  /** The longest time for which the thread was blocked since the last call, as far as it was meant to be. */
  takeSleptMs(): number {
    const sleptMs = this.#sleptUsMax / 1000;
    this.#sleptUsMax = 0;
    return sleptMs;
  }

  /** Calls `onDue` at `dueUs` in place of any earlier setting; Infinity for never. The time after it may be `laterUs`. */
  arm(dueUs: number, laterUs: number): void {
    const isSet = dueUs === this.#dueUs && !this.#isInGrace;
    // Even then, the thread may have become idle.
    if (isSet && (this.#isTurning || !this.#maySleep(this.#nextUs()))) return;
    if (dueUs !== this.#dueUs) this.#hasSlept = false;
    this.#dueUs = dueUs;
    this.#laterUs = laterUs;
    if (dueUs < Number.POSITIVE_INFINITY) this.#wait();
  }

  /** Call it when the thread has worked since the last turn. */
  interrupted(): void {
    this.#isInterrupted = true;
  }

  /** When the thread is to wake for the next operation. */
  #nextUs(leadUs = this.#sleepLeadUs): number {
    return Math.max(this.#restsUntilUs, this.#dueUs - leadAfter(this.#dueUs - this.#lastUs, leadUs));
  }

  #maySleep(nextUs: number): boolean {
    const { idling, nowUs } = this.#options;
    return idling?.isIdle() === true && nextUs < Number.POSITIVE_INFINITY && nextUs - nowUs() > sleepUsMin;
  }

  #wait(isLate = false): void {
    const { restUs = 0, timer, idling, nowUs } = this.#options;
    this.#isInGrace = false;
    if (!this.#hasSlept && !this.#maySleep(this.#nextUs())) {
      const nextUs = this.#nextUs(leadUsMin);
      if (idling !== undefined && !isLate && nextUs - nowUs() > graceUsMin) {
        this.#isInGrace = true;
        idling.onLater(this.#late);
        return;
      }
      const laterUs = Math.max(
        nextUs + restUs,
        this.#laterUs - leadAfter(this.#laterUs - this.#dueUs, leadUsMin),
      );
      if (timer.set(nextUs, laterUs)) return;
    }
    // What has arrived meanwhile is read before the thread sleeps.
    if (this.#isTurning) return;
    this.#isTurning = true;
    this.#isInterrupted = false;
    this.#turnedAtUs = this.#options.nowUs();
    this.#options.onNextTurn(this.#turn);
  }

  #onTurn(): void {
    this.#isTurning = false;
    if (!this.#isInterrupted) this.#waitedUs += this.#options.nowUs() - this.#turnedAtUs;
    if (this.#maySleep(this.#nextUs())) this.#sleep();
    this.#check();
  }

  #sleep(): void {
    const { nowUs, timer } = this.#options;
    const fromUs = nowUs();
    const nextUs = this.#nextUs();
    timer.sleepUntil(Math.min(nextUs, fromUs + sleepUsMax));
    this.#hasSlept = nextUs <= fromUs + sleepUsMax;
    const toUs = nowUs();
    if (this.#hasSlept) this.#adaptLead(toUs);
    this.#waitedUs += toUs - fromUs;
    // A machine that wakes the thread much later has delayed it.
    this.#sleptUsMax = Math.max(this.#sleptUsMax, Math.min(toUs - fromUs, sleepUsMax + leadUsMax));
  }

  #check(): void {
    if (this.#dueUs === Number.POSITIVE_INFINITY) return;
    const nowUs = this.#options.nowUs();
    if (nowUs < this.#dueUs) {
      this.#wait();
      return;
    }
    this.#hasSlept = false;
    this.#restsUntilUs = nowUs + (this.#options.restUs ?? 0);
    this.#lastUs = this.#dueUs;
    this.#dueUs = Number.POSITIVE_INFINITY;
    this.#options.onDue();
  }

  #adaptLead(wokenAtUs: number): void {
    if (wokenAtUs >= this.#dueUs) this.#sleepLeadUs = Math.min(leadUsMax, this.#sleepLeadUs + stepUsLate);
    else this.#sleepLeadUs = Math.max(0, this.#sleepLeadUs - stepUsEarly);
  }
}

function leadAfter(gapUs: number, leadUs: number): number {
  return Math.min(leadUsMax, Math.max(leadUs, gapUs * leadShare));
}

export function createPacer(
  clock: LoadClock,
  { endpoints }: Pick<LoadPlan, 'endpoints'>,
  timer: WakeTimer,
  onDue: () => void,
  isIdle?: () => boolean,
): Pacer {
  let later: NodeJS.Timeout | undefined;
  const onLater = (callback: () => void): void => {
    if (later === undefined) later = setTimeout(callback, 1).unref();
    else later.refresh();
  };
  return new Pacer({
    idling: isIdle && { isIdle, onLater },
    restUs: endpoints.some(({ host }) => ofThisMachine.test(host)) ? restUsBesideStore : 0,
    nowUs: () => clock.nowUs(),
    timer,
    onNextTurn: (callback) => void setImmediate(callback),
    onDue,
  });
}

/** A store without an address runs in the load thread itself, and has no other one to disturb. */
const ofThisMachine = /^(?:\/|127\.|::1$|localhost$)/;
