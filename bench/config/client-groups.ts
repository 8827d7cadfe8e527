// The client groups of a plan. A group stores only the settings that it owns, and `groupsOf` combines them with the
// run's into an ordinary plan. A command that changes the run's duration or store therefore changes every group's.

import { createHash } from 'node:crypto';
import type { Annotation } from '../../results/schema.js';
import { deliverOperation, isConsumer } from './delivery.js';
import { type BenchPlan, groupFields, type PlannedGroup } from './plan-types.js';

/** What a group's threads do differently from those of an ordinary run. */
export interface GroupRole {
  /** The workers wait until this time on the run's clock. */
  startMs?: number;
  /** The workers connect and send nothing. */
  isIdle?: true;
  reconnectAfter?: number;
}

export interface ClientGroup {
  /** Empty for the only group of a run without `groups`. */
  readonly name: string;
  /** The time before the group starts is this plan's warm-up. */
  readonly plan: BenchPlan;
  readonly role: GroupRole;
  /** The names of the group's operations in the results, and the position of the first in the run's list. */
  readonly operations: readonly string[];
  readonly firstOperation: number;
  readonly firstThread: number;
  /** Whether the group misses a part of the run's measured phase. */
  readonly isPartTime: boolean;
}

const connectOperation = 'connect';

/** A driver cannot be opened without operations, so a plan that sends nothing has this one. It never runs. */
export const unsentOperations = [{ name: 'get', weight: 1 }];

/** Returns the operations that a group's threads report after those of its mix. Only their failures count in totals. */
export function asideOf(group: {
  reconnectAfter?: number | undefined;
  load?: PlannedGroup['load'];
}): string[] {
  const { reconnectAfter, load } = group;
  if (isConsumer(load?.delivery)) return [deliverOperation];
  return reconnectAfter === undefined ? [] : [connectOperation];
}

/** Returns the names in the results of all operations that `asideOf` lists. */
export function asideNames({ groups = [] }: BenchPlan): string[] {
  return groups.flatMap((group) => asideOf(group).map((name) => `${group.name}.${name}`));
}

export function groupsOf(plan: BenchPlan): ClientGroup[] {
  let [firstOperation, firstThread] = [0, 0];
  if (plan.groups === undefined) {
    const operations = plan.operations.map(({ name }) => name);
    return [{ name: '', plan, role: {}, operations, firstOperation, firstThread, isPartTime: false }];
  }
  return plan.groups.map((group) => {
    const { name, load, startMs = 0, durationMs = plan.durationMs - startMs } = group;
    const own = [...load.operations.map((one) => one.name), ...asideOf(group)];
    const found: ClientGroup = {
      name,
      plan: planOf(group, plan),
      role: roleOf(group, plan),
      operations: own.map((operation) => `${name}.${operation}`),
      firstOperation,
      firstThread,
      isPartTime: durationMs < plan.durationMs,
    };
    firstOperation += own.length;
    firstThread += load.threads;
    return found;
  });
}

function planOf({ name, load, startMs, durationMs }: PlannedGroup, run: BenchPlan): BenchPlan {
  const { groups: _, setup: _setup, teardown: _teardown, ...inherited } = run;
  for (const field of groupFields) delete (inherited as Partial<BenchPlan>)[field];
  return {
    ...inherited,
    randomSeed: seedOf(name, run.randomSeed),
    ...load,
    warmUpMs: run.warmUpMs + (startMs ?? 0),
    durationMs: durationMs ?? run.durationMs - (startMs ?? 0),
    coolDownMs: durationMs === undefined ? run.coolDownMs : 0,
    thresholds: [],
  };
}

function roleOf({ load, startMs, reconnectAfter }: PlannedGroup, run: BenchPlan): GroupRole {
  return {
    ...(startMs !== undefined && { startMs: run.warmUpMs + startMs }),
    ...(load.operations.length === 0 && { isIdle: true }),
    ...(reconnectAfter !== undefined && { reconnectAfter }),
  };
}

/** The seed depends on the name and not on the position, so adding a group leaves the others' operations unchanged. */
function seedOf(name: string, [a, b, c]: BenchPlan['randomSeed']): BenchPlan['randomSeed'] {
  const digest = createHash('sha256').update(name).digest();
  return [a + digest.readUInt32BE(0), b + digest.readUInt32BE(4), c + digest.readUInt32BE(8)];
}

/** Returns a group's measured phase on the run's clock. */
export function periodOf({ plan }: ClientGroup): { fromMs: number; toMs: number } {
  return { fromMs: plan.warmUpMs, toMs: plan.warmUpMs + plan.durationMs };
}

/** Whether the response times of any group can differ from its service times. */
export function hasServiceTimes(run: BenchPlan): boolean {
  return groupsOf(run).some(({ plan }) => plan.mode.kind === 'rate' || plan.retries.max > 0);
}

/** Returns the periods that charts shade, as far as they lie before `endMs`. */
export function groupAnnotations(plan: BenchPlan, endMs = Number.POSITIVE_INFINITY): Annotation[] {
  return groupsOf(plan).flatMap((group): Annotation[] => {
    const { fromMs, toMs } = periodOf(group);
    if (!group.isPartTime || fromMs >= endMs) return [];
    const seconds = { fromSeconds: fromMs / 1000, toSeconds: Math.min(toMs, endMs) / 1000 };
    return [{ kind: 'group', label: `group ${group.name}`, ...seconds }];
  });
}

/** Returns the plan as it runs on a store. `resolve` fills in a driver's defaults. */
export async function withDriverOptions(
  plan: BenchPlan,
  resolve: (load: Pick<BenchPlan, 'driverOptions' | 'endpoints'>) => Promise<BenchPlan['driverOptions']>,
): Promise<BenchPlan> {
  const groups = await Promise.all(
    (plan.groups ?? []).map(async (group) => ({
      ...group,
      load: { ...group.load, driverOptions: await resolve({ ...plan, ...group.load }) },
    })),
  );
  return { ...plan, driverOptions: await resolve(plan), ...(plan.groups && { groups }) };
}
