import type { PreparedRun } from '../../run/prepare-run.js';
import { type SliceObstacle, sliceObstacle, uninterruptedReason } from '../paired/slice-obstacle.js';

/** A sweep reports each store's own numbers, and not only their ratios, so it refuses what a comparison only avoids. */
export function sweepObstacle(runs: readonly PreparedRun[]): SliceObstacle | undefined {
  const reason = uninterruptedReason(runs);
  return reason === undefined ? sliceObstacle(runs) : { reason, canBeOverruled: false };
}
