// The order in which comparisons and sweeps measure their sides.

/**
 * Returns the index of the side to measure in each run. Rounds alternate between forward and reverse order (A
 * B B A), so that a gradual change in the machine's speed affects all sides equally.
 */
export function turns(sides: number, rounds: number): number[] {
  const forwards = Array.from({ length: sides }, (_, side) => side);
  const backwards = [...forwards].reverse();
  return Array.from({ length: rounds }, (_, round) => (round % 2 === 0 ? forwards : backwards)).flat();
}
