import type { PreparedRun } from '../../run/prepare-run.js';
import { type SliceObstacle, sliceObstacle } from '../paired/slice-obstacle.js';

/** A sweep reports each store's own numbers, and not only their ratios, so more stands against slices than in a comparison. */
export function sweepObstacle(runs: readonly PreparedRun[]): SliceObstacle | undefined {
  const doubt = (reason: string): SliceObstacle => ({ reason, canBeOverruled: true });
  const obstacle = sliceObstacle(runs);
  if (obstacle !== undefined) return obstacle;
  if (runs.some(({ plan }) => plan.thresholds.length > 0))
    return doubt('thresholds need an uninterrupted load');
  if (runs.some(({ plan }) => plan.ttlMs !== undefined))
    return doubt('keys would also expire between their slices');
  return undefined;
}
