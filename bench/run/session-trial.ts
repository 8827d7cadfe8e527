// Finds out what closing its sessions does to an in-process store. A run closes the sessions of each load before it opens
// those of the next, because a driver may flush its writes only then. The exception is a store that loses its records at
// that point, such as a database in memory. Nothing in a driver says which kind it is, so rkv tries it with one record.
import { nanoid } from 'nanoid';
import type { BenchPlan, GroupPlan } from '../config/bench-plan.js';
import { groupPlans } from '../config/client-groups.js';
import { writeOncePrefix, writeOnceRate } from '../config/plan-write-once.js';
import type { FoundDriver } from '../load/find-driver.js';
import type { LoadHost } from '../load/load-threads.js';
import { observedHost } from '../load/observed-host.js';
import { runUnmeasured } from '../load/unmeasured-load.js';
import { describeWrites } from './store-data/written-keys.js';

interface SessionFacts {
  /** Set if a record was gone after its session had closed. */
  readonly forgetsAtClose?: true;
  /** Set if a record reached other sessions only after its own had closed. */
  readonly sharesAtClose?: true;
}

export interface TrialContext {
  plan: BenchPlan;
  found: FoundDriver;
  host: LoadHost;
  signal: AbortSignal;
}

/** A series makes many runs with one driver and its options. */
const known = new WeakMap<FoundDriver, SessionFacts>();

/** Never rejects. If the driver fails, the load that follows reports its error. */
export async function trySessions(context: TrialContext): Promise<SessionFacts> {
  const facts = known.get(context.found) ?? (await runTrial(context).catch(() => ({})));
  known.set(context.found, facts);
  return facts;
}

async function runTrial({ plan: run, found, host, signal }: TrialContext): Promise<SessionFacts> {
  const { driver } = found;
  const supports = (name: string): boolean => driver.operations?.includes(name) ?? true;
  const plan = groupPlans(run).find((load) => describeWrites(load, '', driver) !== undefined);
  if (plan === undefined || driver.forgetsAtClose || !supports('get') || !supports('put')) return {};
  // The preload overwrites its first record anyway. A verified run needs a key that is not in its history.
  const preload = plan.verify === undefined ? plan.preload : undefined;
  const record: Partial<GroupPlan> = preload ?? {
    keyGenerator: ['constant', `${writeOncePrefix}${nanoid()}`],
  };
  const send = async (name: string, keepsSessions = false) => {
    const keeping = observedHost(host, { adjust: (load) => ({ ...load, keepsSessions }) });
    const once = { operationsMax: 1, concurrentWorkers: 1, threads: 1, verify: undefined, trace: undefined };
    const context = { plan, driver: found.reference, host: keeping, signal };
    return runUnmeasured(context, { ...record, ...once, operations: [{ name, weight: 1 }] });
  };
  const before = await send('get');
  if (before?.inProcess?.closes !== true || before.missing === 0) return {};
  // Write-once keys open a second set of sessions beside the load's. Unless the user asks for them, that must be safe.
  const overlaps =
    plan.verify !== undefined &&
    plan.verify.writeOnceRate === undefined &&
    typeof writeOnceRate(plan, driver) === 'number';
  if ((await send('put', overlaps))?.ok !== 1) return {};
  const isPrivate = overlaps && (await send('get', true).catch(() => undefined))?.missing === 1;
  if ((await send('get'))?.missing === 1) return { forgetsAtClose: true };
  if (preload === undefined && supports('delete')) await send('delete');
  return isPrivate ? { sharesAtClose: true } : {};
}
