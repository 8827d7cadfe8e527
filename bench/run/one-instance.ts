// Decides whether the loads of a run must reach one instance of a driver module. Each thread imports the module for itself.
import type { BenchPlan } from '../config/bench-plan.js';
import { threadsOf } from '../config/client-groups.js';
import type { FoundDriver } from '../load/find-driver.js';
import { mayBeInProcess } from '../load/in-process.js';

interface Run {
  plan: BenchPlan;
  found: FoundDriver;
}

export function needsOneInstance({ plan, found }: Run): boolean {
  const hasPreload = plan.trace?.preload !== undefined || plan.loads.some(({ settings }) => settings.preload);
  return (
    'path' in found.reference &&
    mayBeInProcess(plan, found.driver) &&
    (hasPreload || plan.verify !== undefined)
  );
}

export function instanceNotes(run: Run): string[] {
  if (!needsOneInstance(run) || (threadsOf(run.plan) === 1 && run.plan.agents === undefined)) return [];
  return [
    "Load threads do not share the driver's memory, so reads miss preloaded or written records that it keeps there. Such a store needs one thread, one group and no agents.",
  ];
}
