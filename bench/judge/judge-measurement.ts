// Verdict rules about the measurement: the machine was disturbed, the run was too short to judge, or
// performance drifted because of the store or the machine.
import { counted, operationsNeeded, percent } from '../../results/format.js';
import type { Stretch, Trend } from '../../results/schema.js';
import { formatCount } from '../../results/text/formats.js';
import { windowsMin } from '../statistics/index.js';
import { otherMachine, type Reason, type VerdictInput } from './verdict-input.js';

/** Above this CPU usage, programs compete for cores. */
const machineBusyShare = 0.95;
/**
 * The generator and the servers that rkv started may saturate the machine, as long as other programs use at
 * most this share of the CPU.
 */
const othersShareMax = 0.1;
/** The maximum share of CPU time lost to steal time or container throttling. */
const stolenShareMax = 0.05;

/** Returns reasons why the results would differ on an idle machine. */
export function disturbedReasons({ machineLoad, agents }: VerdictInput): Reason[] {
  const busyAgents = agents.filter(({ machineCpuShare }) => (machineCpuShare ?? 0) > machineBusyShare);
  const reasons = busyAgents.map(({ name, machineCpuShare }) => ({
    advice: 'Use more agents, or stop other programs there',
    found: `the machine of agent ${name} was ${percent(machineCpuShare!)} busy`,
  }));
  if (machineLoad === undefined || agents.length > 0) return reasons;
  const { cpuShare, othersShare, stolenShare, throttledShare } = machineLoad;
  if (cpuShare > machineBusyShare && (othersShare ?? 0) > othersShareMax)
    reasons.push({
      advice: otherMachine,
      found: `CPU usage was ${percent(cpuShare)}, so throughput is understated`,
    });
  if ((stolenShare ?? 0) > stolenShareMax)
    reasons.push({
      advice: 'Measure later or on a dedicated machine',
      found: `CPU steal time was ${percent(stolenShare!)}`,
    });
  if ((throttledShare ?? 0) > stolenShareMax)
    reasons.push({
      advice: 'Raise the container’s CPU limit',
      found: `the container was throttled ${percent(throttledShare!)} of the time`,
    });
  return reasons;
}

/** Returns reasons why the run is too small to be repeatable. */
export function tooSmallReasons(input: VerdictInput): Reason[] {
  const { end, plannedSeconds, measuredSeconds, ok } = input;
  if (end === 'all-workers-stopped' && plannedSeconds !== null && hasEndedEarly(input))
    return [
      {
        advice: moreKeys,
        found: `the keys ran out after ${measuredSeconds.toFixed(1)} s of ${plannedSeconds.toFixed(1)} s`,
      },
    ];
  if (hasIdleWorkers(input))
    return [
      {
        advice: 'Use more keys or fewer --workers',
        found: `${formatCount(input.keylessWorkers)} of ${formatCount(input.workers)} workers ran out of keys while the others continued`,
      },
    ];
  const isUntested = input.isSteadyLoad && input.steadyState.notTested !== null;
  const isFew = ok < operationsNeeded('p99');
  if (!isUntested && !isFew) return [];
  const lacksKeys = end === 'all-workers-stopped' || input.keylessWorkers > 0;
  const advice = lacksKeys ? moreKeys : longerRun(input, isUntested);
  const { windows } = input.steadyState;
  return [
    ...(isUntested
      ? [{ advice, found: `${tooFew(windows, 'window')} to see whether the store is steady` }]
      : []),
    ...(isFew ? [{ advice, found: `${tooFew(ok, 'operation')} for a 99th percentile` }] : []),
  ];
}

function tooFew(count: number, noun: string): string {
  return `${counted(count, noun)} ${count === 1 ? 'is' : 'are'} too few`;
}

/** A run that lasted less than this share of its planned duration ended early. */
const endedEarlyShare = 0.9;
const moreKeys = 'Use more keys, or a generator that repeats them';

/** If a larger share of the workers runs out of keys, the load was lower than planned. */
const keylessShareMax = 0.1;

/**
 * Whether too many workers ran out of keys. This applies only to runs that end after their planned duration.
 * In a run that ends on its keys or operation count, some workers always finish before the rest.
 */
function hasIdleWorkers(input: VerdictInput): boolean {
  const { end, plannedSeconds, keylessWorkers, workers } = input;
  const isTimeUp = end === 'completed' && plannedSeconds !== null && !hasEndedEarly(input);
  return isTimeUp && keylessWorkers > keylessShareMax * workers;
}

function hasEndedEarly({ plannedSeconds, measuredSeconds }: VerdictInput): boolean {
  return plannedSeconds !== null && measuredSeconds < endedEarlyShare * plannedSeconds;
}

/**
 * Suggests a rounded duration or operation count that is comfortably enough for both the steady-state test
 * and a 99th percentile.
 */
function longerRun(input: VerdictInput, needsWindows: boolean): string {
  const { ok, plannedSeconds, measuredSeconds, reportIntervalMs } = input;
  const perSecond = Math.max(1, ok) / Math.max(measuredSeconds, 0.001);
  const forWindows = needsWindows ? (2 * windowsMin * reportIntervalMs) / 1000 : 0;
  const seconds = Math.max(forWindows, (1.2 * operationsNeeded('p99')) / perSecond);
  const operations = `${formatCount(roundedUp(seconds * perSecond))} operations`;
  if (plannedSeconds === null) return `Run ${operations} or more`;
  if (!hasEndedEarly(input)) return `Run ${roundedSpan(seconds)} or more`;
  // If both limits are set, raising only the operation count may not help, because the duration would end the
  // run first.
  return `Run ${operations} or more${plannedSeconds < seconds ? `, and ${roundedSpan(seconds)} or more` : ''}`;
}

function roundedSpan(seconds: number): string {
  if (seconds > 60) return `${Math.ceil(seconds / 60)} min`;
  const step = seconds <= 5 ? 1 : 10;
  return `${step * Math.ceil(seconds / step - 1e-9)} s`;
}

/** Rounds up to two significant digits: 12345 becomes 13000. */
function roundedUp(value: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(value)) - 1);
  return step * Math.ceil(value / step);
}

const steadyMachine = 'Measure again when the machine is idle';

/**
 * Explains drift during the run. If the machine's speed changed in the same direction, the machine is
 * reported as the cause. If other programs disturbed the machine, the store is not blamed either, because
 * those programs also affect CPU caches and thread wake-ups in ways that rkv cannot measure.
 */
export function trendReasons({ steadyState, warmUpSeconds }: VerdictInput, isDisturbed: boolean): Reason[] {
  const { throughput, medianResponseTime, machine, stretch } = steadyState;
  const changes = [
    ...(throughput?.isTrend === true ? [`throughput ${changeOf(throughput)}`] : []),
    ...(medianResponseTime?.isTrend === true
      ? [`the median response time ${changeOf(medianResponseTime)}`]
      : []),
  ];
  if (changes.length === 0) return stretch == null ? [] : [stretchReason(stretch, warmUpSeconds)];
  const change =
    throughput?.isTrend === true ? throughput.relativeChange : -medianResponseTime!.relativeChange;
  const direction = change > 0 ? 'faster' : 'slower';
  const what = changes.join(' and ');
  if (explains(machine, change))
    return [
      {
        advice: steadyMachine,
        found: `this machine became ${percent(Math.abs(machine!.relativeChange))} ${direction} during the run, and ${what} with it`,
      },
    ];
  if (isDisturbed)
    return [{ advice: steadyMachine, found: `${what} during the run, and this machine may be the cause` }];
  const steady = machine == null ? '' : `, and this machine ${machinePart(machine, change)}`;
  return [
    {
      advice: warmUpSeconds > 0 ? 'Use a longer --warm-up or a longer run' : 'Use --warm-up or a longer run',
      found: `the store became ${direction} during the run${steady}: ${what}`,
    },
  ];
}

/**
 * Advises a warm-up if the unusual period is at the start of the run. For a later period, it advises the user
 * to investigate.
 */
function stretchReason(stretch: Stretch, warmUpSeconds: number): Reason {
  const { of, fromSeconds, toSeconds, relativeChange, relativeEffect, machineChange } = stretch;
  const isFirst = fromSeconds === 0;
  const when =
    isFirst && warmUpSeconds === 0
      ? `in the first ${seconds(toSeconds)}`
      : `from ${seconds(warmUpSeconds + fromSeconds)} to ${seconds(warmUpSeconds + toSeconds)}`;
  const what = of === 'throughput' ? 'throughput' : 'the median response time';
  const size = `${percent(Math.abs(relativeChange))} ${relativeChange > 0 ? 'higher' : 'lower'}`;
  const effect = `${percent(Math.abs(relativeEffect))} too ${relativeEffect > 0 ? 'high' : 'low'}`;
  const found = `${when} ${what} was ${size} than in the rest of the run, which makes the result ${effect}`;
  // A faster machine has higher throughput and lower response times.
  const sign = of === 'throughput' ? 1 : -1;
  if (machineChange !== null && (sign * machineChange) / relativeChange >= 0.5)
    return {
      advice: steadyMachine,
      found: `${found}, and this machine changed with it`,
    };
  const enoughSeconds = 5 * Math.ceil((warmUpSeconds + 1.5 * toSeconds) / 5);
  return {
    advice: isFirst ? `Use --warm-up ${enoughSeconds}s` : 'Investigate that period or measure again',
    found,
  };
}

function seconds(value: number): string {
  return `${value < 10 ? Number(value.toPrecision(2)) : Math.round(value)} s`;
}

/** The machine explains a change if it changed in the same direction by at least half as much. */
function explains(machine: Trend | null | undefined, change: number): boolean {
  return machine?.isTrend === true && machine.relativeChange / change >= 0.5;
}

/** Describes a change in the machine that is too small to explain the change in the store. */
function machinePart({ isTrend, relativeChange }: Trend, change: number): string {
  return isTrend && relativeChange / change > 0 ? `only by ${percent(Math.abs(relativeChange))}` : 'did not';
}

function changeOf({ relativeChange }: Trend): string {
  if (relativeChange > 0) return `rose by ${percent(relativeChange)}`;
  // `relativeChange` is relative to the median. Convert it to a drop from the starting value, which lies
  // above the median by half of the change.
  const fall = Math.abs(relativeChange);
  return `fell by ${percent(Math.min(1, fall / (1 + fall / 2)))}`;
}
