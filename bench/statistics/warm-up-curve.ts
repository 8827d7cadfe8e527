// The CPU time per operation of a program since it started, which falls while its code is being compiled. The fall slows
// down with time, so periods are compared in proportion to the time so far.

/** The totals since the load began. */
export interface CostReading {
  readonly ms: number;
  readonly operations: number;
  readonly cpuUs: number;
}

type Period = readonly [fromMs: number, toMs: number];

/** A cost is warm if it exceeds the final one by at most the first share, and cold if by more than the second. */
const excess = { warm: 0.1, cold: 0.3 };
/** A compiler can pause for about a second between its tiers, and noise can hide a fall for as long. */
const steady = { fromMs: 2000, holdsMs: 1000 };

export class WarmUpCurve {
  readonly #readings: CostReading[] = [{ ms: 0, operations: 0, cpuUs: 0 }];
  readonly #isPartOfTime: boolean;

  /**
   * If `isPartOfTime` is set, the cost matters only as a part of the elapsed time per operation. A driver that mostly
   * waits for its store then needs no warm-up, however much its own cost falls.
   */
  constructor({ isPartOfTime = false } = {}) {
    this.#isPartOfTime = isPartOfTime;
  }

  add(reading: CostReading): void {
    this.#readings.push(reading);
  }

  get elapsedMs(): number {
    return this.#readings.at(-1)!.ms;
  }

  /** Whether the second half of the time so far was no cheaper than the quarter before it, both now and a moment ago. */
  get isSteady(): boolean {
    const isFlatAt = (ms: number): boolean =>
      ms >= steady.fromMs && this.costUs(ms / 4, ms / 2) <= this.#limitUs([ms / 2, ms], excess.warm);
    return isFlatAt(this.elapsedMs) && isFlatAt(this.elapsedMs - steady.holdsMs);
  }

  /** The latest cost per operation, or Infinity if no operation has succeeded lately. */
  get finalUs(): number {
    return this.costUs(...this.#finalPeriod);
  }

  /** The point from which the cost is close to the final one. The true point is later unless the curve is steady. */
  get warmFrom(): CostReading {
    const limitUs = this.#limitUs(this.#finalPeriod, excess.warm);
    return this.#readings.find(({ ms }) => this.costUs(ms, 1.5 * ms) <= limitUs) ?? this.#readings.at(-1)!;
  }

  /** Returns the last reading up to this time. */
  readingAt(atMs: number): CostReading {
    return this.#readings.findLast(({ ms }) => ms <= atMs)!;
  }

  /** Returns the cost just after this warm-up, if that is far above the final cost. */
  coldUs(warmUpMs: number): number | undefined {
    const costUs = this.costUs(warmUpMs, 1.25 * warmUpMs);
    const isCold = this.warmFrom.ms > warmUpMs && costUs > this.#limitUs(this.#finalPeriod, excess.cold);
    return isCold ? costUs : undefined;
  }

  costUs(fromMs: number, toMs: number): number {
    return this.#perOperation(fromMs, toMs).cpuUs;
  }

  get #finalPeriod(): Period {
    return [this.elapsedMs * (this.isSteady ? 0.5 : 0.75), this.elapsedMs];
  }

  /** Returns the cost that exceeds a period's cost by a share. */
  #limitUs(period: Period, share: number): number {
    const { cpuUs, elapsedUs } = this.#perOperation(...period);
    return cpuUs + share * Math.max(cpuUs, this.#isPartOfTime ? elapsedUs : 0);
  }

  /** The period is widened to readings that have an operation between them, if there are any. */
  #perOperation(fromMs: number, toMs: number): { cpuUs: number; elapsedUs: number } {
    const readings = this.#readings;
    const from = this.readingAt(fromMs);
    const to =
      readings.find(({ ms, operations }) => ms >= toMs && operations > from.operations) ?? readings.at(-1)!;
    const operations = to.operations - from.operations;
    if (operations === 0) return { cpuUs: Number.POSITIVE_INFINITY, elapsedUs: Number.POSITIVE_INFINITY };
    return {
      cpuUs: (to.cpuUs - from.cpuUs) / operations,
      elapsedUs: (1000 * (to.ms - from.ms)) / operations,
    };
  }
}
