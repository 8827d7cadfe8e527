// What a verdict says about the load generator: that it was busy or late itself, did not offer the planned load, or began at
// different times on different machines. The bounds are such that what passes them changes no percentile by more than
// about a tenth.

import { formatRate } from '../../results/format.js';
import type { AgentReport } from '../../results/schema.js';
import { errorText, otherMachine, percent, type Reason, type VerdictInput } from './verdict-input.js';

/** A load thread that is busy for more than this share of the time measures itself rather than the store. */
export const busyShareMax = 0.9;
/** The generator may start operations late by this share of the response time's 99th percentile, or by this long. */
export const lagShareMax = 0.1;
export const lagMsMin = 1;
/** A delay of the event loops adds to latencies if 1 % of the time it is above this and the service time's p99. */
export const loopDelayMsMax = 10;
/** Share of the time in which due operations may wait for a worker. */
export const limitedShareMax = 0.5;
/** On a machine that is busier than this, the generator waits for a processor. */
const machineShareMax = 0.9;
/** With a lower share of the offered operations achieved, the load was not the planned one. */
const achievedShareMin = 0.98;
/** Agents may begin at different times, by this share of a window. */
const startSkewShareMax = 0.1;
/** Operations dropped or skipped, as a share of the offered ones. */
const droppedShareMax = 0.001;

/** Delays in the load threads of this machine, or of each agent: a slow one would not show in the sums. */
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
    return reasons.map(({ mend, found }) => ({ mend, found: `agent ${name}: ${found}` }));
  });
}

function healthReasons(input: VerdictInput): Reason[] {
  return [...busyReasons(input), ...lagReasons(input)];
}

function busyReasons({ busyShare }: VerdictInput): Reason[] {
  if (busyShare <= busyShareMax) return [];
  const found = `a load thread was busy ${percent(busyShare)} of the time (limit ${percent(busyShareMax)}), so the store may be faster than shown`;
  return [{ mend: 'Use more --threads or fewer --workers', found }];
}

/** The machine explains a lag of which it causes at least this share. */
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
        mend: 'Let the load come from a machine with less to do',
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
  const mend = isBusy ? otherMachine : 'Use more --threads, a lower rate or an idle machine';
  return [...reasons, ...found.map((one) => ({ mend, found: one }))];
}

/** Windows of all agents are added up as if they began at one time. */
function startReasons(
  { startLateMs, clockUncertaintyMs }: AgentReport,
  { reportIntervalMs }: VerdictInput,
): Reason[] {
  const skewMs = startLateMs + clockUncertaintyMs;
  const boundMs = startSkewShareMax * reportIntervalMs;
  if (skewMs <= boundMs) return [];
  const found = `it began up to ${skewMs.toFixed(1)} ms later than the others (limit ${boundMs.toFixed(1)} ms; clock known to ±${clockUncertaintyMs.toFixed(1)} ms)`;
  return [{ mend: 'Use a faster network or a longer --report-interval', found }];
}

/**
 * Whether failures kept the workers busy: successes took less than half of the time in which all workers were. With 10
 * workers, busy for 6 s, 654 successes of 0.3 ms took 0.2 s of 60.
 */
export function holdWorkers({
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

/** The offered load was not the one that the store got. `areHeld`: workers were busy with failures. */
export function limitReasons(input: VerdictInput, areHeld: boolean): Reason[] {
  const { schedule, ok, failed, measuredSeconds } = input;
  if (schedule === null || schedule.offered === 0) return [];
  const { offered, dropped, backlog, offeredPerSecond, achievedPerSecond, limitedShare } = schedule;
  const reason = (found: string): Reason[] => [workersReason(input, areHeld, found)];
  if (dropped / offered > droppedShareMax)
    return reason(`${dropped} of ${offered} operations (${percent(dropped / offered)}) never started`);
  // These had their turn: the driver ended them as silent, or there was no key left for them.
  const uncounted = Math.max(0, offered - dropped - backlog - ok - failed);
  if (achievedPerSecond + uncounted / measuredSeconds < achievedShareMin * offeredPerSecond) {
    const left = backlog > 0 ? `, with ${backlog} operations still waiting at the end` : '';
    const found = `only ${formatRate(achievedPerSecond)}/s of ${formatRate(offeredPerSecond)}/s offered were achieved${left}`;
    if (limitedShare > 0) return reason(found);
    return [{ mend: 'Use more --threads or a lower rate', found: `${found}, since the generator was late` }];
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
    return { mend: 'Check the store before you add workers', found: `${found}: ${why}` };
  }
  const meanMs = serviceTimeMs?.mean ?? 0;
  const needed = Math.ceil((meanMs / 1000) * schedule!.offeredPerSecond);
  const why = `all ${workers} workers were busy, and ${needed} are needed at a mean service time of ${meanMs.toFixed(2)} ms`;
  return { mend: 'Add --workers to see whether the store is the limit', found: `${found}: ${why}` };
}
