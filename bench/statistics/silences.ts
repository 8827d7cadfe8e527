// Finds silences: consecutive windows in which operations were due and none succeeded. A store that serves a
// few operations per second also has empty windows, so a silence counts only if neither randomness nor slow
// replies explain it.

/**
 * A silence is significant if the probability that it occurs by chance is below this value, assuming that
 * successes are spread uniformly over the run.
 */
const probabilityMax = 1e-4;
/** The maximum number of stored silences. When it is reached, the shorter half of the silences is dropped. */
const silencesMax = 2048;

interface WatchedWindow {
  fromMs: number;
  toMs: number;
  ok: number;
  /**
   * The number of operations that were due in the window. Null in a closed loop, where operations are always
   * due.
   */
  offered: number | null;
}

export interface Silence {
  fromMs: number;
  toMs: number;
  offered: number;
  /** True if no operation succeeded after this silence. */
  isLast: boolean;
}

interface SilenceContext {
  ok: number;
  /** Length of the measured phase. */
  measuredMs: number;
  /** All operations that were due; null in a closed loop. */
  offered: number | null;
  /** The longest normal gap between a worker's successes: p99 latency plus think time. */
  pauseMs: number;
}

export class SilenceWatch {
  #silences: Silence[] = [];
  readonly #lengthMsMin: number;

  /** Shorter silences than `lengthMsMin` are ordinary jitter. */
  constructor(lengthMsMin = 0) {
    this.#lengthMsMin = lengthMsMin;
  }

  /** Must be called for each window, in order. */
  add({ fromMs, toMs, ok, offered }: WatchedWindow): void {
    const last = this.#silences.at(-1);
    if (ok > 0) {
      if (last !== undefined) last.isLast = false;
      return;
    }
    if (last?.isLast === true) {
      last.toMs = toMs;
      last.offered += offered ?? 0;
      return;
    }
    // A window in which nothing was due is not a silence.
    if (offered === 0) return;
    if (this.#silences.length >= silencesMax) this.#silences = longerHalf(this.#silences);
    this.#silences.push({ fromMs, toMs, offered: offered ?? 0, isLast: true });
  }

  /** Returns the silences that randomness and slow replies do not explain, in time order. */
  significant({ ok, measuredMs, offered, pauseMs }: SilenceContext): Silence[] {
    return this.#silences.filter((silence) => {
      const lengthMs = silence.toMs - silence.fromMs;
      const share = offered === null ? lengthMs / measuredMs : silence.offered / offered;
      return (
        lengthMs > pauseMs && lengthMs >= this.#lengthMsMin && Math.max(0, 1 - share) ** ok < probabilityMax
      );
    });
  }
}

function longerHalf(silences: readonly Silence[]): Silence[] {
  const lengthOf = ({ fromMs, toMs }: Silence): number => toMs - fromMs;
  const longest = [...silences].sort((a, b) => lengthOf(b) - lengthOf(a)).slice(0, silences.length >> 1);
  return longest.sort((a, b) => a.fromMs - b.fromMs);
}
