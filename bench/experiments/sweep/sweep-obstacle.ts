import type { PreparedRun } from '../../run/prepare-run.js';
import { type SliceObstacle, sliceObstacle, uninterruptedReason } from '../paired/slice-obstacle.js';

/**
 * A sweep reports each store's absolute numbers, and not only their ratios. It therefore also refuses slices
 * for the reasons in `uninterruptedReason`, which a comparison lets the user overrule.
 */
export function sweepObstacle(runs: readonly PreparedRun[]): SliceObstacle | undefined {
  const reason = uninterruptedReason(runs);
  return reason === undefined ? sliceObstacle(runs) : { reason, canBeOverruled: false };
}
