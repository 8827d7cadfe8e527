// Runs the main thread's periodic work in short bursts with pauses between them. A load thread or store on
// the same core often has to wait until the main thread sleeps. Without the pauses, 5 ms of work per second
// would delay nearly 1% of an open loop's operations, and that delay would show up as the p99 latency.

/** Work that may pause wherever it yields. */
export type Steps = Generator<void, void, void>;

const burstMs = 0.1;

export class SteppedWork {
  readonly #nowMs: () => number;
  readonly #pauseMs: number;
  #steps: Steps | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor({ pauseMs = 1, nowMs = () => performance.now() } = {}) {
    this.#pauseMs = pauseMs;
    this.#nowMs = nowMs;
  }

  /**
   * Starts `steps` after a pause. Earlier work is finished first, so work stays in order and never piles up.
   */
  begin(steps: Steps): void {
    this.finish();
    this.#steps = steps;
    this.#timer = setTimeout(() => this.#work(burstMs), this.#pauseMs);
  }

  /** Runs all remaining work immediately. */
  finish(): void {
    clearTimeout(this.#timer);
    this.#work(Number.POSITIVE_INFINITY);
  }

  #work(forMs: number): void {
    const untilMs = this.#nowMs() + forMs;
    while (this.#steps?.next().done === false) {
      if (this.#nowMs() < untilMs) continue;
      this.#timer!.refresh();
      return;
    }
    this.#steps = undefined;
  }
}

/** Does the work without any pause. */
export function runAtOnce(steps: Steps): void {
  while (steps.next().done === false);
}
