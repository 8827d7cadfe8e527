// Finds the Git commit of what a run measures, so that two checkouts in one comparison each record their own.
import { execFileSync } from 'node:child_process';
import { delimiter, dirname, isAbsolute } from 'node:path';
import type { BenchPlan } from '../config/bench-plan.js';
import type { DriverReference } from './find-driver.js';

/** This spawns a process, so it must not be called during the load. */
export function sideCommit(
  { store, endpoints }: Pick<BenchPlan, 'store' | 'endpoints'>,
  driver: DriverReference,
): string | null {
  const launch = store?.launch;
  const source = launch?.command?.source ?? launch?.program;
  // An installed program is not the user's code, even if it is inside a repository such as Homebrew's.
  const isOwn = source !== undefined && !process.env.PATH?.split(delimiter).includes(dirname(source));
  if (isOwn && launch?.command !== undefined) return commitOf(dirname(source));
  const files = [
    ...(isOwn ? [source] : []),
    ...(store?.modules ?? []).map(({ path }) => path),
    ...(launch !== undefined && isAbsolute(launch.definition) ? [launch.definition] : []),
    // The source of a running store is unknown, and is more likely in the current folder than next to the driver.
    ...('path' in driver && (launch !== undefined || endpoints.length === 0) ? [driver.path] : []),
  ];
  return (
    files.reduce<string | null>((found, file) => found ?? commitOf(dirname(file)), null) ?? commitOf('.')
  );
}

function commitOf(cwd: string): string | null {
  const describe = ['describe', '--always', '--dirty', '--abbrev=40', '--exclude=*'];
  try {
    const output = execFileSync('git', describe, { cwd, stdio: ['ignore', 'pipe', 'ignore'], timeout: 2000 });
    return output.toString('utf8').trim();
  } catch {
    return null;
  }
}
