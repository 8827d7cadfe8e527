// Checks the files that a plan makes a load thread read. An agent uses only files under its working
// directory, so that a run cannot make it read or send anything else. The files must also be identical to the
// run's own copies.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, relative, resolve } from 'node:path';
import { resourcesOfPlan } from '../generator-resources.js';
import type { LoadPlan } from '../load-plan.js';

interface PlanFile {
  path: string;
  /** True for passwords and certificates, which may differ between agents. */
  isOwn: boolean;
}

export function filesOfPlan(plan: LoadPlan): PlanFile[] {
  const { passwordFile, tls } = plan.driverOptions;
  const { ca, cert, key } = (typeof tls === 'object' && tls !== null ? tls : {}) as Record<string, unknown>;
  const own = [passwordFile, ca, cert, key].filter((path) => typeof path === 'string');
  const resources = resourcesOfPlan(plan);
  const shared = [
    ...('path' in plan.driver ? [plan.driver.path] : []),
    ...resources.flatMap(({ files, functions }) => [...files, ...functions.map(({ path }) => path)]),
  ];
  return [
    ...[...new Set(shared)].map((path) => ({ path, isOwn: false })),
    ...own.map((path) => ({ path, isOwn: true })),
  ];
}

/** Returns the SHA-256 of each file that must be identical on all machines, keyed by its path in the plan. */
export function digestsOf(files: readonly PlanFile[]): Record<string, string> {
  const shared = files.filter(({ isOwn }) => !isOwn);
  return Object.fromEntries(shared.map(({ path }) => [path, digestOf(resolve(path))]));
}

/** Returns why an agent in `folder` rejects this plan, or undefined if it accepts it. */
export function refusalOf(
  plan: LoadPlan,
  digests: Readonly<Record<string, string>>,
  folder: string,
): string | undefined {
  if (plan.sequentialIntStateDir !== undefined)
    return 'agents do not store files, so sequences cannot be resumed; remove sequentialIntStateDir';
  for (const { path, isOwn } of filesOfPlan(plan)) {
    const found = resolve(folder, path);
    if (!isBelow(folder, found))
      return `"${path}" is outside the agent's working directory ${folder}; move it there`;
    if (!existsSync(found)) return `there is no file "${path}" in ${folder}; copy it there`;
    if (!isOwn && digestOf(found) !== digests[path])
      return `${found} differs from the run's "${path}"; copy it there again`;
  }
  return undefined;
}

function isBelow(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way !== '' && !/^\.\.(?:[/\\]|$)/.test(way) && !isAbsolute(way);
}

function digestOf(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
