// Assembles results.json from a run's counters.

import { redactText } from '../../platform/redact.js';
import type {
  AgentReport,
  Annotation,
  FaultReport,
  GroupResults,
  LatencyStatistics,
  MachineLoad,
  Results,
  RunEnd,
  ScheduleOutcome,
  SteadyState,
  Verdict,
} from '../../results/schema.js';
import { formatEndpoint } from '../../results/text/formats.js';
import { type BenchPlan, startsStore } from '../config/bench-plan.js';
import { groupAnnotations, groupsOf, operationsOf, periodOf } from '../config/client-groups.js';
import type { GroupPlan, RunSettings } from '../config/plan-types.js';
import { configOf } from '../config/recorded-settings.js';
import { explainsSilence, faultAnnotations } from '../faults/fault-report.js';
import type { FaultOutcome } from '../faults/fault-runner.js';
import { verdictOfGroups } from '../judge/judge-groups.js';
import { isMostlyPaused } from '../judge/judge-pauses.js';
import { runningVerdictOf, type VerdictInput, verdictOf } from '../judge/verdict.js';
import { endsOfAll } from '../load/load-plan.js';
import type { ThreadEnd } from '../load/load-threads.js';
import { mergePauses } from '../load/merge-pauses.js';
import { machineFacts, type ResourceTotals } from '../load/resource-probe.js';
import { latencyStatistics, runIntervals, type Silence, steadyStateOf } from '../statistics/index.js';
import { capacities, type MachineReading, machineLoad } from '../stores/probes/machine-watch.js';
import { reportsOfFaults } from './fault-results.js';
import { besideOthers, groupSteadyState } from './group-results.js';
import type { GroupTally } from './group-tally.js';
import type { LoadTally } from './load-tally.js';
import type { RunCollector } from './run-collector.js';

interface ResultsInput {
  id: string;
  versions: Results['versions'];
  plan: BenchPlan;
  /** The workload hash. */
  hash: string;
  isInterrupted: boolean;
  strict: boolean;
  /** The store's description in the report. */
  description: string;
  store: Results['store'];
  /** Set only for a cluster that rkv started. */
  topology?: Results['topology'];
  serversLost: readonly string[];
  faultOutcomes: readonly FaultOutcome[];
  collector: RunCollector;
  ends: readonly ThreadEnd[];
  resources: ResourceTotals;
  /** Readings of this machine, oldest first. */
  machine: readonly MachineReading[];
  /** Set only when agents generated the load. */
  agents: AgentReport[] | undefined;
  /** Set only when several loads took turns in slices. */
  slicedSides?: number | undefined;
  startedAtMs: number;
  verification: Results['verification'];
  recorded: Results['recorded'];
  deliveries?: Results['deliveries'];
}

export function resultsOf(input: ResultsInput): Results {
  const { plan, description, collector, verification, recorded } = input;
  const { endMs } = collector;
  const run = runFacts(input);
  const { groups, ...measured } = factsWithGroups(input, run.end === 'completed');
  const faults = reportsOfFaults(input);
  const generator = generatorFacts(input);
  const isSteady =
    measured.steadyState.notTested === null && faults.length === 0 && input.slicedSides === undefined;
  const { opsPerSecond } = measured.total;
  const intervals =
    isSteady &&
    runIntervals({ ...collector.series.until(endMs), opsPerSecond, latencies: collector.totals.latencies });
  return {
    schemaVersion: 1,
    run,
    config: { ...configOf(plan), workloadHash: input.hash, ...(input.strict && { strict: true }) },
    target: { description, endpoints: plan.endpoints.map(formatEndpoint) },
    ...(input.store && { store: input.store }),
    ...(input.topology && { topology: input.topology }),
    versions: input.versions,
    machine: machineFacts(),
    verdict: judge(
      { ...verdictInput({ ...measured, generator, faults }, input), end: run.end },
      groups,
      input,
    ),
    ...measured,
    ...(groups.length > 0 && { groups: groups.map(groupResults) }),
    ...(input.deliveries?.length && { deliveries: input.deliveries }),
    ...(intervals && { intervals }),
    generator,
    ...inProcessFacts(input.ends),
    ...(verification === undefined ? {} : { verification }),
    ...(recorded === undefined ? {} : { recorded }),
    ...(faults.length > 0 ? { faults } : {}),
    annotations: [
      ...phaseAnnotations(plan, endMs / 1000),
      ...groupAnnotations(plan, endMs),
      ...faultAnnotations(faults, endMs / 1000),
    ],
  };
}

/** The data that is available while a run is in progress. */
type RunSoFar = Pick<
  ResultsInput,
  'plan' | 'collector' | 'machine' | 'serversLost' | 'faultOutcomes' | 'topology'
> & {
  /** A guess, until the threads have ended. */
  isInProcess?: boolean;
};

/** Returns the verdict of a run in progress, or null if it is too early to judge. */
export function verdictSoFar(run: RunSoFar): Verdict | null {
  const { groups, ...measured } = factsWithGroups(run, false);
  const generator = { ...threadHealth(run), machineCpuShare: measured.machineLoad?.cpuShare ?? null };
  const input = verdictInput({ ...measured, generator, faults: reportsOfFaults(run) }, run);
  return runningVerdictOf(input, (running) => judge(running, groups, run));
}

/** The whole run, or one of its groups. */
type Load = Omit<RunSoFar, 'collector' | 'plan'> & { plan: RunSettings; collector: LoadTally };

function threadHealth(load: Load) {
  const { loopDelays, busyShares } = load.collector.health;
  return {
    loadThreadUtilization: busyShares.max,
    scheduleLagMs: lagsOf(load.collector),
    eventLoopDelayMs: { p99: loopDelays.p99Ms },
  };
}

interface MeasuredGroup {
  load: Load;
  tally: GroupTally;
  facts: MeasuredFacts;
}

/** Each operation's rate is that of its group's period, and only the groups are tested for drift. */
function factsWithGroups(run: RunSoFar, isComplete: boolean): MeasuredFacts & { groups: MeasuredGroup[] } {
  const unstartedOf = (load: Load): number => (isComplete ? unstartedCount(load) : 0);
  const groups = run.collector.groups.map((tally): MeasuredGroup => {
    const load = { ...run, plan: tally.plan, collector: tally };
    const steadyState = groupSteadyState(tally, run.machine);
    return { load, tally, facts: { ...measuredFacts(load, unstartedOf(load)), steadyState } };
  });
  if (groups.length === 0) return { ...measuredFacts(run, unstartedOf(run)), groups };
  const sum = (count: (group: MeasuredGroup) => number): number =>
    groups.reduce((total, group) => total + count(group), 0);
  const whole = measuredFacts(
    run,
    sum(({ load }) => unstartedOf(load)),
  );
  const { test } = whole.steadyState;
  return {
    ...whole,
    operations: Object.assign({}, ...groups.map(({ facts }) => facts.operations)),
    schedule: whole.schedule && { ...whole.schedule, backlog: sum(({ tally }) => tally.health.backlog) },
    steadyState: {
      test,
      windows: 0,
      throughput: null,
      medianResponseTime: null,
      notTested: 'each group has its own',
    },
    groups,
  };
}

function groupResults({ load, tally, facts: { total, schedule, steadyState } }: MeasuredGroup): GroupResults {
  const { name, isPartTime, operations } = tally.group;
  const { fromMs, toMs } = periodOf(tally.group);
  const { scheduleLagMs, loadThreadUtilization } = threadHealth(load);
  return {
    name,
    fromSeconds: fromMs / 1000,
    toSeconds: toMs / 1000,
    isPartTime,
    measuredSeconds: tally.measuredMs / 1000,
    operations: [...operations],
    total,
    schedule,
    scheduleLagMs,
    loadThreadUtilization,
    steadyState,
    beside: tally.group.role.isIdle && !tally.group.plan.delivery ? [] : besideOthers(tally),
  };
}

function judge(
  whole: VerdictInput,
  groups: readonly MeasuredGroup[],
  run: RunSoFar & Partial<Pick<ResultsInput, 'ends' | 'deliveries'>>,
): Verdict {
  if (groups.length === 0) return verdictOf(whole);
  const faults = reportsOfFaults(run);
  const all = groups.map(({ load, tally, facts }) => {
    const { name, firstThread, plan } = tally.group;
    const ends = run.ends?.slice(firstThread, firstThread + plan.threads) ?? [];
    const wakeLateMs = Math.max(0, ...ends.map((end) => end.wakeLateMs ?? 0));
    const generator = { ...threadHealth(load), wakeLateMs, machineCpuShare: whole.machineCpuShare };
    const input = verdictInput({ ...facts, generator, faults }, { ...load, ends });
    const own = {
      end: ends.length === 0 ? input.end : runEnd(ends, false),
      load: { operations: operationsOf(run.plan), preload: plan.preload },
      isSteadyLoad: input.isSteadyLoad && tally.stretches.every(({ isConstant }) => isConstant),
    };
    return { name, input: { ...input, ...own } };
  });
  const sending = all.filter((_, index) => !groups[index]!.tally.group.role.isIdle);
  const consumers = run.deliveries?.map((delivery) => {
    const at = all.findIndex(({ name }) => name === delivery.group);
    const [delivered] = Object.values(groups[at]!.facts.operations);
    return { delivery, input: all[at]!.input, medianMs: delivered?.responseTimeMs?.p50 };
  });
  return verdictOfGroups(whole, sending, consumers);
}

type MeasuredFacts = Pick<Results, 'total' | 'operations' | 'errors'> & {
  machineLoad: MachineLoad | undefined;
  schedule: ScheduleOutcome | null;
  steadyState: SteadyState;
};

function measuredFacts({ plan, collector, machine }: Load, unstarted = 0): MeasuredFacts {
  const { totals, series, measuredMs, endMs } = collector;
  return {
    ...totals.statistics({
      measuredSeconds: measuredMs / 1000,
      timeoutMs: collector.whole.timeoutMs,
      unstarted,
    }),
    schedule: scheduleOutcome({ plan, collector }),
    steadyState: steadyStateOf({
      ...series.until(endMs),
      isConstant: collector.whole.isConstant,
      // If rkv did not start the store, its CPU time cannot be told apart from that of other programs.
      machine: capacities(machine, { fromMs: plan.warmUpMs, countsOthers: startsStore(plan) }),
    }),
    machineLoad: machineLoad(machine, plan.warmUpMs, endMs),
    errors: totals.errors.map((error) => ({ ...error, example: redactText(error.example) })),
  };
}

/**
 * Counts the operations that were due but never started. Returns 0 once `--max-operations` is reached,
 * because operations beyond that limit were never meant to run.
 */
function unstartedCount({ plan, collector: { totals, health } }: Load): number {
  const { ok, failed, dropped, offered, outside } = totals;
  if (ok + failed + outside.ok + outside.failed >= plan.operationsMax) return 0;
  return Math.max(0, Math.min(health.backlog, offered - ok - failed - dropped));
}

function runFacts(input: ResultsInput): Results['run'] {
  const { id, plan, collector, ends, startedAtMs, isInterrupted, slicedSides } = input;
  const abortReason = ends.find(({ reason }) => reason !== undefined)?.reason;
  const hasOutside = plan.warmUpMs > 0 || plan.coolDownMs > 0;
  return {
    id,
    ...(plan.name === undefined ? {} : { name: plan.name }),
    ...(plan.tags === undefined ? {} : { tags: plan.tags }),
    ...(plan.note === undefined ? {} : { note: plan.note }),
    startedAt: new Date(startedAtMs).toISOString(),
    plannedSeconds: plannedSeconds(plan),
    measuredSeconds: collector.measuredMs / 1000,
    end: runEnd(ends, isInterrupted),
    ...(abortReason === undefined ? {} : { abortReason: redactText(abortReason) }),
    ...(hasOutside ? { outside: collector.totals.outside } : {}),
    ...(slicedSides === undefined ? {} : { slicedSides }),
  };
}

function runEnd(ends: readonly ThreadEnd[], isInterrupted: boolean): RunEnd {
  if (isInterrupted) return 'interrupted';
  for (const end of endsOfAll) if (ends.some((one) => one.end === end)) return end;
  return ends.every((one) => one.end === 'all-workers-stopped') ? 'all-workers-stopped' : 'completed';
}

function scheduleOutcome({ plan, collector }: Pick<Load, 'plan' | 'collector'>): ScheduleOutcome | null {
  if (!collector.whole.isOpen) return null;
  const { totals, health, measuredMs } = collector;
  // The offered rate covers the planned phase, not the extra time that its last operations took.
  const offeredMs = Math.min(measuredMs, plan.durationMs);
  const perSecond = (count: number, ms: number): number => (ms > 0 ? (count * 1000) / ms : 0);
  return {
    offered: totals.offered,
    dropped: totals.dropped,
    backlog: health.backlog,
    offeredPerSecond: perSecond(totals.offered, offeredMs),
    achievedPerSecond: perSecond(totals.ok + totals.failed, measuredMs),
    limitedShare: measuredMs > 0 ? Math.min(1, health.limitedMs / measuredMs) : 0,
  };
}

function generatorFacts({ plan, collector, ends, resources, agents }: ResultsInput) {
  const { totals, health } = collector;
  // CPU time covers the whole run, so the operation count must include warm-up and cool-down too.
  const ended = totals.ok + totals.failed + totals.outside.ok + totals.outside.failed;
  const wakes = ends.flatMap(({ wakeLateMs }) => wakeLateMs ?? []);
  return {
    cpuUsPerOp: ended > 0 ? resources.cpuUs / ended : 0,
    cpuCores: resources.cpuCores,
    machineCpuShare: resources.machineCpuShare,
    loadThreadUtilization: health.busyShares.max,
    ...(resources.proxyUtilization === undefined ? {} : { proxyUtilization: resources.proxyUtilization }),
    scheduleLagMs: lagsOf(collector),
    ...(wakes.length === 0 ? {} : { wakeLateMs: Math.max(...wakes) }),
    ...(collector.whole.isOpen && { pacing: ends.every((end) => end.hasPolled) ? 'busy-poll' : 'sleep' }),
    rehearsals: groupsOf(plan).map(({ firstThread }) => ends[firstThread]?.rehearsal ?? 'none'),
    pauses: mergePauses(ends),
    eventLoopDelayMs: { p99: health.loopDelays.p99Ms, max: health.loopDelays.maxMs },
    gcPauses: { count: health.gcPauses, totalMs: health.gcMs, maxMs: health.gcMaxMs },
    rssBytesMax: resources.rssBytesMax,
    rssBytesEarly: resources.rssBytesEarly,
    rssBytesEnd: resources.rssBytesEnd,
    ...(agents === undefined ? {} : { agents }),
  } satisfies Results['generator'];
}

function inProcessFacts(ends: readonly ThreadEnd[]): Pick<Results, 'inProcess'> {
  if (!ends.every(({ inProcess }) => inProcess)) return {};
  const costsNs = ends.flatMap(({ inProcess }) => inProcess!.ownNsPerOp ?? []);
  const ownNsPerOp = costsNs.reduce((sum, ns) => sum + ns, 0) / ends.length;
  return { inProcess: costsNs.length === ends.length ? { ownNsPerOp } : {} };
}

function lagsOf(collector: LoadTally): LatencyStatistics | null {
  return collector.whole.isOpen ? latencyStatistics(collector.totals.lags) : null;
}

interface JudgedFacts extends MeasuredFacts {
  generator: Pick<
    ReturnType<typeof generatorFacts>,
    'loadThreadUtilization' | 'scheduleLagMs' | 'machineCpuShare'
  > & {
    eventLoopDelayMs: { p99: number };
    wakeLateMs?: number;
    proxyUtilization?: number;
  };
  faults: readonly FaultReport[];
}

/** Builds the verdict's input, assuming that the run ends normally. */
function verdictInput(
  { total, operations, errors, generator, schedule, steadyState, machineLoad, faults }: JudgedFacts,
  {
    plan,
    collector,
    serversLost,
    agents = [],
    ends = [],
    verification,
    slicedSides,
    isInProcess = false,
  }: Load & Partial<Pick<ResultsInput, 'agents' | 'ends' | 'verification' | 'slicedSides'>>,
): VerdictInput {
  const { responseTimeMs, serviceTimeMs } = total;
  const pauses = mergePauses(ends);
  return {
    ok: total.ok,
    failed: total.failed,
    unmeasured: collector.totals.outside.ok + collector.totals.outside.failed,
    operations,
    load: collector.loads[0]!,
    errors,
    end: 'completed',
    plannedSeconds: plannedSeconds(plan),
    measuredSeconds: collector.measuredMs / 1000,
    warmUpSeconds: plan.warmUpMs / 1000,
    busyShare: generator.loadThreadUtilization,
    isInProcess: ends.length === 0 ? isInProcess : ends.every(({ inProcess }) => inProcess),
    proxyBusyShare: generator.proxyUtilization,
    serversLost,
    workers: collector.whole.concurrentWorkers,
    keylessWorkers: ends.reduce((sum, { keylessWorkers = 0 }) => sum + keylessWorkers, 0),
    responseTimeMs,
    serviceTimeMs,
    scheduleLagMs: generator.scheduleLagMs,
    wakeLateMs: generator.wakeLateMs ?? 0,
    schedule,
    loopDelayP99Ms: generator.eventLoopDelayMs.p99,
    machineCpuShare: generator.machineCpuShare,
    machineLoad,
    reportIntervalMs: plan.reportIntervalMs,
    agents,
    // Drift reaches all sides of a run in slices alike, so such a run need not be long enough to test for it.
    isSteadyLoad:
      collector.whole.isConstant && plan.faults.length + faults.length === 0 && slicedSides === undefined,
    steadyState:
      slicedSides === undefined
        ? steadyState
        : { ...steadyState, throughput: null, medianResponseTime: null, stretch: null },
    silences: unexplainedSilences(collector, { faults, serviceP99Ms: serviceTimeMs?.p99 ?? 0 }).filter(
      (silence) => !isMostlyPaused(silence, pauses),
    ),
    pauses,
    verification,
  };
}

function plannedSeconds({ durationMs }: RunSettings): number | null {
  return Number.isFinite(durationMs) ? durationMs / 1000 : null;
}

/** Returns the periods without a successful operation that no fault explains. */
function unexplainedSilences(
  { silences, totals, measuredMs, plan, whole, loads }: LoadTally,
  { faults, serviceP99Ms }: { faults: readonly FaultReport[]; serviceP99Ms: number },
): Silence[] {
  const telling = silences.significant({
    ok: totals.ok,
    measuredMs: Math.min(measuredMs, plan.durationMs),
    offered: whole.isOpen ? totals.offered : null,
    pauseMs: serviceP99Ms + Math.max(...loads.map(thinkTimeMs)),
  });
  return telling.filter(
    (silence) => !faults.some((fault) => explainsSilence(fault, silence, plan.reportIntervalMs)),
  );
}

function thinkTimeMs({ mode, operations }: GroupPlan): number {
  const ofAll = mode.kind === 'max' ? (mode.thinkTime?.meanMs ?? 0) : 0;
  return Math.max(ofAll, ...operations.map(({ thinkTime }) => thinkTime?.meanMs ?? 0));
}

/** Returns annotations for the parts of the warm-up and cool-down that actually ran. */
function phaseAnnotations(plan: BenchPlan, endSeconds: number): Annotation[] {
  const warmUpSeconds = plan.warmUpMs / 1000;
  const coolDownFrom = warmUpSeconds + plan.durationMs / 1000;
  const annotations: Annotation[] = [];
  if (warmUpSeconds > 0) {
    const toSeconds = Math.min(warmUpSeconds, endSeconds);
    annotations.push({ kind: 'warm-up', label: 'warm-up', fromSeconds: 0, toSeconds });
  }
  if (plan.coolDownMs > 0 && coolDownFrom < endSeconds)
    annotations.push({
      kind: 'cool-down',
      label: 'cool-down',
      fromSeconds: coolDownFrom,
      toSeconds: endSeconds,
    });
  return annotations;
}
