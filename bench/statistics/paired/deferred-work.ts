// The evidence that a store defers work into another side's slices, and how much of it each command accepts.
// All values are logarithms of ratios.

/** One run in slices. A number is NaN or undefined if it was not measured. */
export interface SlicedValue {
  readonly short: number | undefined;
  readonly long: number | undefined;
  /** The store's CPU time between its slices, divided by the time in them. */
  readonly outsideShare: number | undefined;
}

export const deferredWorkLimits = {
  /** A bias matters from this share of the tolerance or of the effect, and never below `min`. */
  material: { ofTolerance: 0.5, ofEffect: 0.2, min: 0.01 },
  compare: {
    /** Long slices must rule out a hidden regression of this size, or of twice the tolerance, before a pass. */
    hiddenMax: 0.15,
    /**
     * The levels of the intervals that delay a decision, whose ends are one-sided 90% and 99% bounds. If the stores'
     * processes are unseen, long slices are the only guard.
     */
    suspicionConfidence: { seen: 0.8, unseen: 0.98 },
  },
  sweep: {
    /** A sweep has no tolerance. With this one, a bias of 2% is material. */
    tolerance: 0.04,
    /** One repeat suffices to show this share of a core outside the slices. Less widens the margin of the ranking. */
    evidentShare: 0.1,
    /** A sweep makes many of these tests, and each false alarm repeats a point in whole runs. */
    confidence: 0.995,
    /** The short slices may differ from an uninterrupted load by this much without a caution. */
    disagreementMax: 0.05,
  },
} as const;

/** Returns the size from which a bias could change a decision. */
export function materialBias(tolerance: number, effect: number): number {
  const { ofTolerance, ofEffect, min } = deferredWorkLimits.material;
  return Math.max(min, ofTolerance * tolerance, ofEffect * Math.abs(effect));
}

/** Returns the factor by which work outside its slices could flatter a run, or NaN. */
export function outsideOf({ outsideShare }: Pick<SlicedValue, 'outsideShare'>): number {
  return Math.log1p(outsideShare ?? Number.NaN);
}

export function longOverShort({ short, long }: SlicedValue): number {
  return Math.log((long ?? Number.NaN) / (short ?? Number.NaN));
}

export interface PairedSamples {
  /** The regression in short slices, for each pair. */
  readonly regressions: readonly number[];
  /** How much larger the regression was in long slices than in short ones, for the pairs that had both. */
  readonly byLength?: readonly number[] | undefined;
  /** How much more CPU time the side used outside its slices than the baseline did, per time in slices. */
  readonly outside?: readonly number[] | undefined;
}

/** `sign` is -1 if a higher value is better. */
export function pairedSamples(
  pairs: readonly (readonly [baseline: SlicedValue, side: SlicedValue])[],
  sign: number,
): PairedSamples & { byLength: number[] } {
  const differences = (read: (run: SlicedValue) => number): number[] =>
    pairs.map(([baseline, side]) => read(side) - read(baseline)).filter(Number.isFinite);
  const outside = differences(outsideOf);
  return {
    regressions: differences(({ short }) => sign * Math.log(short ?? Number.NaN)),
    byLength: differences((run) => sign * longOverShort(run)),
    outside: outside.length === pairs.length ? outside : undefined,
  };
}
