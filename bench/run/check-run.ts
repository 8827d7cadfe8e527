import { workloadHash } from '../config/workload-hash.js';
import { checkWorkload, type PreparedRun } from './prepare-run.js';
import { RunFiles } from './run-files.js';

/**
 * Makes the checks of a plan that read files but need no store. `run`, `run --dry-run` and `check` share them, so they
 * reject the same configurations. Resolves with the workload hash.
 */
export async function checkRun({ plan }: Pick<PreparedRun, 'plan' | 'found'>): Promise<string> {
  await RunFiles.check(plan);
  return workloadHash(plan, await checkWorkload(plan));
}
