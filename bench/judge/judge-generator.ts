// Verdict rules about the load generator: it was saturated or late, it did not offer the planned load, or its
// agents started at different times. If a run stays within the limits below, the generator distorts no
// percentile by more than about 10%.

import { formatRate, percent } from '../../results/format.js';
import type { AgentReport } from '../../results/schema.js';
import { errorText, otherMachine, type Reason, type VerdictInput } from './verdict-input.js';

/**
 * If a load thread is busier than this, the results show the limit of the generator rather than of the store.
 */
export const busyShareMax = 0.9;
/** Operations may start late by this share of the p99 response time, or by `lagMsMin` if that is more. */
export const lagShareMax = 0.1;
export const lagMsMin = 1;
/** Event loop delay distorts latencies when its p99 exceeds both this limit and the p99 service time. */
export const loopDelayMsMax = 10;
/** The maximum share of time in which due operations may wait for a worker. */
export const limitedShareMax = 0.5;
/** Above this CPU usage, the generator is likely waiting for a core. */
const machineShareMax = 0.9;
/** The minimum share of the offered rate that must be achieved. */
const achievedShareMin = 0.98;
/** The maximum start skew between agents, as a share of a window. */
const startSkewShareMax = 0.1;
/** The maximum share of offered operations that may be dropped or skipped. */
const droppedShareMax = 0.001;

/**
 * Checks the load threads for delays. Each agent is checked separately, because totals would hide a slow one.
 */
export function generatorReasons(input: VerdictInput): Reason[] {
  if (input.agents.length === 0) return healthReasons(input);
  return input.agents.flatMap((agent) => {
    const {
      name,
      scheduleLagMs,
      loadThreadUtilization: busyShare,
      eventLoopDelayMs,
      machineCpuShare,
    } = agent;
    const own = { ...input, scheduleLagMs, busyShare, loopDelayP99Ms: eventLoopDelayMs.p99, machineCpuShare };
    const reasons = [...healthReasons(own), ...startReasons(agent, input)];
    return reasons.map(({ advice, found }) => ({ advice, found: `agent ${name}: ${found}` }));
  });
}

function healthReasons(input: VerdictInput): Reason[] {
  return [...busyReasons(input), ...proxyReasons(input), ...lagReasons(input)];
}

function busyReasons({ busyShare }: VerdictInput): Reason[] {
  if (busyShare <= busyShareMax) return [];
  const found = `a load thread was busy ${percent(busyShare)} of the time (limit ${percent(busyShareMax)}), so the store may be faster than shown`;
  return [{ advice: 'Use more --threads or fewer --workers', found }];
}

function proxyReasons({ proxyBusyShare = 0 }: VerdictInput): Reason[] {
  if (proxyBusyShare <= busyShareMax) return [];
  const found = `the proxy for delay and reset faults was up to ${percent(proxyBusyShare)} busy (limit ${percent(busyShareMax)}), so the store may be faster than shown`;
  return [{ advice: 'Use a lower --rate or fewer --workers', found }];
}

/**
 * Schedule lag is attributed to the machine if late thread wake-ups account for at least this share of the
 * lag.
 */
const explainedShareMin = 0.5;

function lagReasons({
  scheduleLagMs,
  wakeLateMs = 0,
  responseTimeMs,
  serviceTimeMs,
  loopDelayP99Ms,
  machineCpuShare,
}: VerdictInput): Reason[] {
  const found: string[] = [];
  const reasons: Reason[] = [];
  if (scheduleLagMs !== null && responseTimeMs !== null) {
    const bound = Math.max(lagMsMin, lagShareMax * responseTimeMs.p99);
    const late = `operations started late by ${scheduleLagMs.p99.toFixed(2)} ms (p99; limit ${bound.toFixed(2)} ms)`;
    if (scheduleLagMs.p99 > bound && wakeLateMs >= explainedShareMin * scheduleLagMs.p99)
      reasons.push({
        advice: 'Generate the load from a less busy machine',
        found: `${late}, since this machine wakes sleeping threads late by ${wakeLateMs.toFixed(2)} ms`,
      });
    else if (scheduleLagMs.p99 > bound) found.push(late);
  }
  const bound = Math.max(loopDelayMsMax, serviceTimeMs?.p99 ?? 0);
  if (loopDelayP99Ms > bound)
    found.push(
      `the load threads were late by ${loopDelayP99Ms.toFixed(1)} ms (p99; limit ${bound.toFixed(1)} ms)`,
    );
  const isBusy = machineCpuShare !== null && machineCpuShare > machineShareMax;
  const advice = isBusy ? otherMachine : 'Use more --threads, a lower rate or an idle machine';
  return [...reasons, ...found.map((one) => ({ advice, found: one }))];
}

/** Agents' windows are merged as if they started together, so their start skew must be small. */
function startReasons(
  { startLateMs, clockUncertaintyMs }: AgentReport,
  { reportIntervalMs }: VerdictInput,
): Reason[] {
  const skewMs = startLateMs + clockUncertaintyMs;
  const boundMs = startSkewShareMax * reportIntervalMs;
  if (skewMs <= boundMs) return [];
  const found = `the agent started up to ${skewMs.toFixed(1)} ms later than the others (limit ${boundMs.toFixed(1)} ms; clock known to ±${clockUncertaintyMs.toFixed(1)} ms)`;
  return [{ advice: 'Use a faster network or a longer --report-interval', found }];
}

/**
 * Whether the workers were mainly busy with operations that failed. This is true if successful operations
 * took less than half of the workers' busy time.
 */
export function failuresHeldWorkers({
  ok,
  failed,
  schedule,
  workers,
  measuredSeconds,
  serviceTimeMs,
}: VerdictInput): boolean {
  if (schedule === null || failed === 0) return false;
  const busySeconds = schedule.limitedShare * measuredSeconds * workers;
  return (ok * (serviceTimeMs?.mean ?? 0)) / 1000 < busySeconds / 2;
}

/**
 * Checks that the store received the offered load. `areHeld` means that the workers were busy with failures.
 */
export function limitReasons(input: VerdictInput, areHeld: boolean): Reason[] {
  const { schedule, ok, failed, measuredSeconds } = input;
  if (schedule === null || schedule.offered === 0) return [];
  const { offered, dropped, backlog, offeredPerSecond, achievedPerSecond, limitedShare } = schedule;
  const reason = (found: string): Reason[] => [workersReason(input, areHeld, found)];
  if (dropped / offered > droppedShareMax)
    return reason(`${dropped} of ${offered} operations (${percent(dropped / offered)}) never started`);
  // These operations started but were not counted, because the driver returned the outcome `silent` or the
  // keys had run out.
  const uncounted = Math.max(0, offered - dropped - backlog - ok - failed);
  if (achievedPerSecond + uncounted / measuredSeconds < achievedShareMin * offeredPerSecond) {
    const left = backlog > 0 ? `, with ${backlog} operations still waiting at the end` : '';
    const found = `only ${formatRate(achievedPerSecond)}/s of ${formatRate(offeredPerSecond)}/s offered were achieved${left}`;
    if (limitedShare > 0) return reason(found);
    return [
      { advice: 'Use more --threads or a lower rate', found: `${found}, since the generator was late` },
    ];
  }
  if (limitedShare > limitedShareMax)
    return reason(`operations waited for a worker ${percent(limitedShare)} of the time`);
  return [];
}

function workersReason(
  { schedule, workers, serviceTimeMs, errors }: VerdictInput,
  areHeld: boolean,
  found: string,
) {
  if (areHeld) {
    const why = `failing operations kept all ${workers} workers busy (${errorText(errors)})`;
    return { advice: 'Check the store before you add workers', found: `${found}: ${why}` };
  }
  const meanMs = serviceTimeMs?.mean ?? 0;
  const needed = Math.ceil((meanMs / 1000) * schedule!.offeredPerSecond);
  const why = `all ${workers} workers were busy, and ${needed} are needed at a mean service time of ${meanMs.toFixed(2)} ms`;
  return { advice: 'Add --workers to see whether the store is the limit', found: `${found}: ${why}` };
}
