// Plans a run with client groups. Each group is resolved like a run of its own, with its settings as the last layers, so
// it is validated by the same rules. The run's plan then describes all groups together.

import { ConfigurationError, type ConfigurationProblem } from '../../platform/configuration-error.js';
import { formatDurationMs } from '../../results/text/formats.js';
import { needProxy } from '../faults/planned-fault.js';
import { isConstant, type LoadMode, startRate } from '../workload/schedule/index.js';
import { asideOf, groupsOf } from './client-groups.js';
import { readLayer } from './config-layer.js';
import type { Driver } from './driver.js';
import {
  asOrdinaryGroup,
  deliveryProblems,
  type GivenGroup,
  notInherited,
  withDeliveries,
} from './plan-delivery.js';
import { readThresholds } from './plan-thresholds.js';
import { type BenchPlan, groupFields, type PlannedGroup } from './plan-types.js';
import type { BenchConfig, BenchConfigInput } from './schema.js';
import { driverOfUrl } from './store-url.js';
import { workloadConfig } from './workloads.js';

type Layer = BenchConfigInput | undefined;
type ParsedGroup = NonNullable<BenchConfig['groups']>[string];

interface Planning {
  readonly driver: Driver;
  /** The layers without their groups. */
  readonly layers: readonly Layer[];
  /** The plan of the top level alone. */
  readonly run: BenchPlan;
  resolve(layers: readonly Layer[]): BenchPlan;
}

/** Every group has a thread of its own, and is compared with every other. */
export const groupsMax = 16;
/** These keys describe the group, and are not settings of a run. */
const ownKeys = ['start', 'duration', 'reconnectAfter', 'produce', 'topics', 'consume'];
/** Metrics and tables give these words a meaning of their own. */
const reservedNames = ['all', 'response', 'service'];
/** These settings are checked once, for the whole run. */
const ofWholeRun: BenchConfigInput = { thresholds: [], verify: false, record: false };

/** Throws a ConfigurationError that lists every problem. `resolve` plans a run without groups. */
export function planGroups(driver: Driver, given: readonly Layer[], resolve: Planning['resolve']): BenchPlan {
  const read = given.map((layer) => readLayer(layer ?? {}, ''));
  const problems = read.flatMap((layer) => layer.problems);
  if (problems.length > 0) throw new ConfigurationError(problems);
  const configs = read.map(({ config }) => config);
  const top: Partial<BenchConfig> = Object.assign({}, ...configs);
  const active = givenGroups(given, configs).filter(({ parsed }) => parsed.rate !== 0);
  const layers = given.map((layer) => layer && without(layer, ['groups']));
  problems.push(...unsupportedProblems(top), ...deliveryProblems(active, driver));
  if (problems.length > 0) throw new ConfigurationError(problems);
  const duration = `${top.duration ?? runDurationMs(active, top)}ms`;
  // The top level only supplies defaults, so its own workers need not suffice for its agents and connections.
  const unloaded = { preload: false, workers: 65_536, duration };
  const run = resolve([...layers, ofWholeRun, unloaded]);
  const planning = { driver, layers, run, resolve };
  const ordinary = active.map((group) => asOrdinaryGroup(group, active, driver));
  const planned = ordinary.flatMap((group) => planGroup(group, planning, problems) ?? []);
  const groups = withDeliveries(planned, active, problems);
  if (problems.length === 0) problems.push(...togetherProblems(groups, run, top));
  if (problems.length > 0) throw new ConfigurationError(problems);
  const plan = combined(run, groups);
  plan.thresholds = readThresholds(top.thresholds ?? [], plan, problems);
  if (problems.length > 0) throw new ConfigurationError(problems);
  return plan;
}

function givenGroups(given: readonly Layer[], configs: readonly Partial<BenchConfig>[]): GivenGroup[] {
  const names = new Set(configs.flatMap(({ groups = {} }) => Object.keys(groups)));
  const inLayers = <T>(
    layers: readonly ({ groups?: Record<string, T> | undefined } | undefined)[],
    name: string,
  ) => layers.flatMap((layer) => (Object.hasOwn(layer?.groups ?? {}, name) ? [layer!.groups![name]!] : []));
  return [...names].map((name) => ({
    name,
    written: inLayers(given, name),
    parsed: inLayers(configs, name).reduce((lower, upper) => ({
      ...(modeOf(upper) === undefined ? lower : without(lower, ['mode', 'rate', 'ratePerWorker', 'stages'])),
      ...upper,
    })),
  }));
}

function modeOf({ mode, rate, ratePerWorker, stages }: ParsedGroup) {
  return mode ?? rate ?? ratePerWorker ?? stages;
}

/** Like a run, a group without a duration lasts as long as its stages. */
function durationOf({ parsed }: GivenGroup): number | undefined {
  const mode = modeOf(parsed);
  return parsed.duration ?? (mode && mode.kind === 'rate' ? (mode.profileMs ?? undefined) : undefined);
}

function runDurationMs(groups: readonly GivenGroup[], { mode }: Partial<BenchConfig>): number {
  const otherwiseMs = (mode?.kind === 'rate' ? mode.profileMs : null) ?? 60_000;
  const endOf = (group: GivenGroup): number => {
    const durationMs = durationOf(group);
    return durationMs === undefined ? otherwiseMs : (group.parsed.start ?? 0) + durationMs;
  };
  return Math.max(1, ...groups.map(endOf));
}

function unsupportedProblems(top: Partial<BenchConfig>): ConfigurationProblem[] {
  const rules: [path: string, isSet: unknown, why: string][] = [
    ['verify', top.verify, 'verify each load in a run without groups'],
    ['record', top.record, 'the same configuration and seed generate the same operations again'],
    ['maxOperations', top.maxOperations, 'give the run or a group a duration'],
    ['duration', top.duration === Number.POSITIVE_INFINITY, 'give the run a finite duration'],
    ['sequentialIntStateDir', top.sequentialIntStateDir, 'remove it'],
  ];
  return rules
    .filter(([, isSet]) => isSet)
    .map(([path, , why]) => ({ path, message: `cannot be combined with groups; ${why}` }));
}

function planGroup(
  group: GivenGroup,
  planning: Planning,
  problems: ConfigurationProblem[],
): PlannedGroup | undefined {
  const { name, parsed } = group;
  const { start, reconnectAfter, randomSeed } = parsed;
  const durationMs = durationOf(group);
  const found = groupProblems(group, planning);
  let plan: BenchPlan | undefined;
  try {
    if (found.length === 0) plan = resolveGroup(group, planning);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    found.push(...error.problems);
  }
  if (plan?.operations.some((one) => asideOf(parsed).includes(one.name)))
    found.push({
      path: 'operations',
      message: `rkv itself reports "${asideOf(parsed)}"; rename the operation`,
    });
  problems.push(
    ...found.map((one) => ({ ...one, path: ['groups', name, one.path].filter(Boolean).join('.') })),
  );
  if (plan === undefined) return undefined;
  const load = Object.fromEntries(
    groupFields.flatMap((field) => (field in plan ? [[field, plan[field]]] : [])),
  );
  return {
    name,
    load: {
      ...(load as unknown as PlannedGroup['load']),
      threads: Math.min(plan.threads * (planning.run.agents?.count ?? 1), plan.concurrentWorkers),
      ...(isIdle(parsed) && { operations: [], mode: { kind: 'max', thinkTime: null } }),
      ...(endpointsOf(parsed) && { endpoints: plan.endpoints }),
      ...(randomSeed && { randomSeed }),
    },
    ...(start !== undefined && { startMs: start }),
    ...(durationMs !== undefined && { durationMs }),
    ...(reconnectAfter !== undefined && { reconnectAfter }),
  };
}

function resolveGroup({ written, parsed }: GivenGroup, { layers, run, resolve }: Planning): BenchPlan {
  const { workload, keyPrefix = run.keyPrefix, start, preload } = parsed;
  const named = workload === undefined ? undefined : workloadConfig(workload, keyPrefix);
  const own = written.map((layer): Layer => {
    const unused = [...(layer.rate === 0 ? ['rate'] : []), ...(isIdle(parsed) ? ['operations'] : [])];
    return without(layer, [...ownKeys, ...unused]) as Layer;
  });
  const all: Layer[] = [
    // A group with few workers runs on only some of the agents.
    ...layers.map((layer) => layer && without(layer, ['agents', 'nats', ...notInherited(parsed)])),
    // The run's preload is meant for the run's store, and a group's own may be a replica.
    endpointsOf(parsed) || isIdle(parsed) ? { preload: false } : undefined,
    hasOwnConnections(parsed) ? { connections: 'per-worker' } : undefined,
    named,
    ...own,
    { ...ofWholeRun, faults: [], duration: `${run.durationMs}ms` },
    // A late group has no warm-up, so its rate profile begins when it does.
    start === undefined ? undefined : { warmUp: 0 },
  ];
  try {
    return resolve(all);
  } catch (error) {
    // The run's `preload` applies to the groups that have records to load.
    const isOfPreload =
      error instanceof ConfigurationError && error.problems.every(({ path }) => path === 'preload');
    if (!isOfPreload || preload !== undefined) throw error;
    return resolve([...all, { preload: false }]);
  }
}

function isIdle({ operations }: ParsedGroup): boolean {
  return operations !== undefined && Object.keys(operations).length === 0;
}

function hasOwnConnections(group: ParsedGroup): boolean {
  return isIdle(group) || group.reconnectAfter !== undefined;
}

function endpointsOf({ endpoint, endpoints }: ParsedGroup): string[] | undefined {
  return endpoints ?? endpoint;
}

function groupProblems(group: GivenGroup, { driver, run }: Planning): ConfigurationProblem[] {
  const { name, parsed } = group;
  const { start = 0, connections = 'per-worker', reconnectAfter } = parsed;
  const endpoints = endpointsOf(parsed);
  const endMs = start + (durationOf(group) ?? 0);
  const runLength = `the run lasts ${formatDurationMs(run.durationMs)}; use a longer duration for the run`;
  const isName = /^[A-Za-z][\w-]{0,39}$/.test(name) && !reservedNames.includes(name);
  const rules: [path: string, applies: unknown, message: string][] = [
    [
      '',
      !isName,
      `a name has up to 40 letters, digits, - and _, begins with a letter, and is none of ${reservedNames.join(', ')}`,
    ],
    ['start', start >= run.durationMs, `the group starts at ${formatDurationMs(start)}, but ${runLength}`],
    [
      'duration',
      start < run.durationMs && endMs > run.durationMs,
      `the group ends at ${formatDurationMs(endMs)}, but ${runLength}`,
    ],
    [
      'start',
      isIdle(parsed) && parsed.start !== undefined,
      'idle connections open before the run starts; remove it',
    ],
    [
      'reconnectAfter',
      isIdle(parsed) && reconnectAfter,
      'counts operations, and this group has none; remove it',
    ],
    [
      'connections',
      hasOwnConnections(parsed) && connections !== 'per-worker',
      'must be per-worker in a group that is idle or reconnects; set the number with workers',
    ],
    ['endpoint', endpoints?.length === 0, "is empty; name a server, or remove it to use the run's"],
    [
      'endpoint',
      endpoints && (run.cluster ?? run.store?.launch),
      'cannot be set when rkv starts the store; remove it, or give the run an endpoint too',
    ],
    [
      'endpoint',
      endpoints && needProxy(run.faults),
      "cannot be combined with delay and reset faults, whose proxy serves only the run's endpoint",
    ],
    [
      'endpoint',
      endpoints?.some((one) => (driverOfUrl(one) ?? driver.name) !== driver.name),
      `needs another driver than ${driver.name}; all groups use the run's driver`,
    ],
  ];
  return rules.filter(([, applies]) => applies).map(([path, , message]) => ({ path, message }));
}

function togetherProblems(
  groups: PlannedGroup[],
  run: BenchPlan,
  { preload }: Partial<BenchConfig>,
): ConfigurationProblem[] {
  const sending = groupsOf({ ...run, groups }).filter(({ role }) => !role.isIdle);
  const rules: [path: string, applies: unknown, message: string][] = [
    ['groups', groups.length > groupsMax, `has ${groups.length} groups, and the limit is ${groupsMax}`],
    ['groups', sending.length === 0, 'no group sends operations; give one operations and a rate above 0'],
    [
      'faults',
      run.faults.length > 0 && sending.every(({ isPartTime }) => isPartTime),
      'need a group that sends operations for the whole run, to measure their effect',
    ],
    [
      'preload',
      preload && sending.every(({ plan }) => plan.preload === undefined),
      'applies to no group; set it in the group whose records it should write',
    ],
  ];
  return rules.filter(([, applies]) => applies).map(([path, , message]) => ({ path, message }));
}

/** Returns the plan of the whole run: all workers and operations, and the longest timeout. */
function combined(run: BenchPlan, groups: PlannedGroup[]): BenchPlan {
  const loads = groups.map(({ load }) => load);
  const sum = (count: (load: PlannedGroup['load']) => number): number =>
    loads.reduce((total, load) => total + count(load), 0);
  return {
    ...run,
    concurrentWorkers: sum((load) => load.concurrentWorkers),
    threads: sum((load) => load.threads),
    mode: combinedMode(loads.filter(({ operations }) => operations.length > 0)),
    timeoutMs: Math.max(...loads.map(({ timeoutMs }) => timeoutMs)),
    retries: { ...run.retries, max: Math.max(...loads.map(({ retries }) => retries.max)) },
    operations: groups.flatMap((group) => [
      ...group.load.operations.map((one) => ({
        ...one,
        name: `${group.name}.${one.name}`,
        ...(!one.command && !one.steps && { operation: one.operation ?? one.name }),
        ...(group.load.outcomes && { outcomes: { ...group.load.outcomes, ...one.outcomes } }),
      })),
      ...asideOf(group).map((name) => ({ name: `${group.name}.${name}`, weight: 0 })),
    ]),
    groups,
  };
}

/**
 * The run is an open loop if every group is one. No thread follows this schedule. It only says whether the load is
 * constant, so it is the schedule of a group that varies, or else the sum of the rates.
 */
function combinedMode(loads: readonly PlannedGroup['load'][]): LoadMode {
  const schedules = loads.flatMap(({ mode }) => (mode.kind === 'rate' ? [mode.schedule] : []));
  if (schedules.length < loads.length) return { kind: 'max', thinkTime: null };
  const varying = schedules.find(({ profile }) => !isConstant(profile));
  if (varying !== undefined) return { kind: 'rate', schedule: varying };
  const rate = schedules.reduce(
    (total, { profile, per }, index) =>
      total + startRate(profile.spans[0]!) * (per === 'worker' ? loads[index]!.concurrentWorkers : 1),
    0,
  );
  const spans = [{ kind: 'hold', seconds: Number.MAX_SAFE_INTEGER, rate } as const];
  return {
    kind: 'rate',
    schedule: { ...schedules[0]!, per: 'run', profile: { lead: [], spans, repeats: true } },
  };
}

function without<T extends object>(layer: T, keys: readonly string[]): T {
  return Object.fromEntries(Object.entries(layer).filter(([key]) => !keys.includes(key))) as T;
}
