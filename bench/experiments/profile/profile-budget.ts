// Fits the profiles of a suite's loads into the time that is left. Only the clock decides how many pairs a profile gets,
// never its results, so its intervals stay valid.

/** The intervals are valid only if they are computed once, after the last pair. A profile that is cut short needs at least `min` pairs. */
export const pairCounts = { wanted: 8, min: 3 };
/** A shorter run has too few samples. */
const durationMsMin = 250;
/** The time that a pair takes beyond its measurement, until a pair has been timed. */
const firstOverheadMs = 600;

interface ProfileNeeds {
  readonly sides: number;
  /** The time of each side in each pair, if there is no hurry. */
  readonly durationMs: number;
  /** The loads that still need a profile, including the current load. */
  readonly loads: number;
}

/**
 * The time for the profile of one load. Each load gets an equal share of the time that is left, but the worst load comes
 * first, and may take more than its share to reach the minimum number of pairs.
 */
export class ProfileBudget {
  readonly #needs: ProfileNeeds;
  readonly #now: () => number;
  readonly #deadlineMs: number;
  readonly #shareEndMs: number;
  #plannedEndMs: number | undefined;

  /** `deadlineMs` is a time on the clock `now`, or Infinity. */
  constructor(needs: ProfileNeeds, deadlineMs: number, now: () => number) {
    this.#needs = needs;
    this.#now = now;
    this.#deadlineMs = deadlineMs;
    this.#shareEndMs = now() + (deadlineMs - now()) / needs.loads;
  }

  /** Returns the time of each side in the next pair, or undefined if that pair does not fit. */
  nextDurationMs(pairsDone: number): number | undefined {
    const { sides, durationMs } = this.#needs;
    const nowMs = this.#now();
    const overheadMs =
      this.#plannedEndMs === undefined ? firstOverheadMs : Math.max(0, nowMs - this.#plannedEndMs);
    const { wanted, min } = sides === 1 ? { wanted: 1, min: 1 } : pairCounts;
    const shortestMs = overheadMs + sides * durationMsMin;
    const fits =
      pairsDone < min
        ? nowMs + (min - pairsDone) * shortestMs <= this.#deadlineMs
        : nowMs + shortestMs <= this.#shareEndMs;
    if (!fits) return undefined;
    const roomMs = ((this.#shareEndMs - nowMs) / (wanted - pairsDone) - overheadMs) / sides;
    const nextMs = Math.floor(Math.min(durationMs, Math.max(durationMsMin, roomMs)));
    this.#plannedEndMs = nowMs + sides * nextMs;
    return nextMs;
  }
}
