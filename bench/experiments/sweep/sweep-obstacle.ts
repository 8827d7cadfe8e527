import type { PreparedRun } from '../../run/prepare-run.js';
import { type SliceObstacle, sliceObstacle } from '../paired/slice-obstacle.js';

/** A sweep reports each store's own numbers, and not only their ratios, so it rules out slices in more cases than a comparison does. */
export function sweepObstacle(runs: readonly PreparedRun[]): SliceObstacle | undefined {
  const refusal = (reason: string): SliceObstacle => ({ reason, canBeOverruled: false });
  if (runs.some(({ plan }) => plan.thresholds.length > 0))
    return refusal('thresholds need an uninterrupted load');
  if (runs.some(({ plan }) => plan.ttlMs !== undefined))
    return refusal('keys would also expire between their slices');
  return sliceObstacle(runs);
}
