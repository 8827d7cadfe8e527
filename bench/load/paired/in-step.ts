// Keeps two loads in step. One wait for a core can take as long as ten brief slices. On a fixed grid, the delayed load would
// skip them, and the other load would run alone, on a machine that may be faster or slower by then.

interface Clocks {
  /** The clock of the load whose turn it is. */
  readonly nowUs: number;
  /** The clock of the load that is furthest along, whose slices last `stepUs`. */
  readonly latestUs: number;
  readonly endUs: number;
  readonly stepUs: number;
}

/** Returns the end of the next slice. A load with more time left gets longer slices, so that both end together. */
export function untilInStep({ nowUs, latestUs, endUs, stepUs }: Clocks): number {
  const slicesLeft = (endUs - latestUs) / stepUs;
  return slicesLeft <= 1 ? endUs : nowUs + (endUs - nowUs) / slicesLeft;
}
