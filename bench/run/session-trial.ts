// Finds out what closing its sessions does to an in-process store. One driver flushes its writes only then, another closes a
// database that its module cannot open again, and a third discards its records. Nothing in a driver says which kind it is,
// so rkv tries it with one record.
import { nanoid } from 'nanoid';
import type { BenchPlan, GroupPlan } from '../config/bench-plan.js';
import { groupPlans } from '../config/client-groups.js';
import { supports, writeOncePrefix, writeOnceRate } from '../config/plan-write-once.js';
import type { FoundDriver } from '../load/find-driver.js';
import type { LoadHost } from '../load/load-threads.js';
import { observedHost } from '../load/observed-host.js';
import { type LoadOutcome, runUnmeasured } from '../load/unmeasured-load.js';
import { getOrPut } from '../workload/custom-commands/get-or-put.js';
import { describeWrites } from './store-data/written-keys.js';

interface SessionFacts {
  /** Where a record can be read after its session has closed. It is undefined if the trial could not tell. */
  readonly survivesIn?: 'same instance' | 'new instance' | 'nothing';
  /** Whether another session can read the record before that. It is tried only if the run has write-once keys. */
  readonly isShared?: boolean | undefined;
}

export interface TrialContext {
  plan: BenchPlan;
  found: FoundDriver;
  host: LoadHost;
  signal: AbortSignal;
  /** Ends the host's threads, so that its next load gets a new instance of the driver's module. */
  restart(): Promise<void>;
}

/** A series makes many runs with one driver and its options. */
const known = new WeakMap<FoundDriver, SessionFacts>();

/** Never rejects. If the driver fails, the load that follows reports its error. */
export async function trySessions(context: TrialContext): Promise<SessionFacts> {
  const { plan: run, found } = context;
  const plan = groupPlans(run).find((load) => describeWrites(load, '', found.driver) !== undefined);
  if (plan === undefined || found.driver.forgetsAtClose || !supports(found.driver, 'put')) return {};
  const facts = known.get(found) ?? (await runTrial(context, plan));
  known.set(found, facts);
  return facts;
}

async function runTrial(
  { found, host, signal, restart }: TrialContext,
  plan: GroupPlan,
): Promise<SessionFacts> {
  // The preload overwrites its first record anyway. Without one, the key must not be in the verified history.
  const record = plan.preload ?? { keyGenerator: ['constant', `${writeOncePrefix}${nanoid()}`] as const };
  const send = (name: string, keepsSessions: boolean): Promise<LoadOutcome | undefined> => {
    const trying = observedHost(host, { adjust: (load) => ({ ...load, keepsSessions, needsClose: true }) });
    const once = { operationsMax: 1, concurrentWorkers: 1, threads: 1, verify: undefined, trace: undefined };
    const load = { ...record, ...once, operations: [{ name, weight: 1 }] };
    return runUnmeasured({ plan, driver: found.reference, host: trying, signal }, load).catch(
      () => undefined,
    );
  };
  // Without `get`, a second put at least shows whether the instance still works.
  const [write, read] = supports(found.driver, 'get') ? [getOrPut, 'get'] : ['put', 'put'];
  const finds = async (keepsSessions: boolean): Promise<boolean> => {
    const outcome = await send(read, keepsSessions);
    return outcome?.ok === 1 && outcome.missing === 0;
  };
  const remove = async (keepsSessions: boolean): Promise<void> => {
    if (plan.preload === undefined && supports(found.driver, 'delete')) await send('delete', keepsSessions);
  };
  // Write-once keys open a second set of sessions beside the load's. Unless the user asks for them, that must be safe.
  const overlaps =
    plan.verify !== undefined &&
    plan.verify.writeOnceRate === undefined &&
    typeof writeOnceRate(plan, found.driver) === 'number';
  const written = await send(write, overlaps);
  // There is nothing to find out about a driver that uses a server, or whose sessions have no `close`.
  if (written !== undefined && written.inProcess?.closes !== true) {
    if (written.ok === 1) await remove(false);
    return {};
  }
  const isWritten = written?.ok === 1;
  const isShared = isWritten && overlaps ? await finds(true) : undefined;
  if (isWritten && (await finds(false))) {
    await remove(false);
    return { survivesIn: 'same instance', isShared };
  }
  await restart();
  if (!isWritten) return {};
  const isStored = await finds(true);
  if (isStored) await remove(true);
  await restart();
  return { survivesIn: isStored ? 'new instance' : 'nothing', isShared };
}
