// Moves change points to where the values step. Ranks ignore the size of a step, so a test on ranks can place
// a change one run too early or too late, which would blame the wrong commit.
import type { ChangePoint } from '../../statistics/change-points.js';

/**
 * The offsets that are tried for each point. The nearest comes first, so that a tie leaves a point where it
 * is.
 */
const moves = [0, -1, 1, -2, 2];
const levelRunsMin = 2;

export function locatedPoints(logs: readonly number[], points: readonly ChangePoint[]): ChangePoint[] {
  let from = 0;
  return points.map((point, index) => {
    const to = points[index + 1]?.at ?? logs.length;
    const places = moves
      .map((move) => point.at + move)
      .filter((at) => at === point.at || (at - from >= levelRunsMin && to - at >= levelRunsMin));
    const misfits = places.map((at) => misfitOf(logs.slice(from, at)) + misfitOf(logs.slice(at, to)));
    from = places[misfits.findIndex((misfit) => misfit <= Math.min(...misfits) + 1e-9)]!;
    return { ...point, at: from };
  });
}

/** Returns the sum of the distances from the median, which one bad run does not dominate. */
function misfitOf(level: readonly number[]): number {
  const median = level.toSorted((a, b) => a - b)[level.length >> 1]!;
  return level.reduce((sum, value) => sum + Math.abs(value - median), 0);
}
