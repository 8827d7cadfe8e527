// What a verdict says about the measurement itself: that the machine was disturbed, that the run was too short or too small
// to be judged, or that something changed while it lasted, and whether that was the store or the machine.
import { counted, operationsNeeded } from '../../results/format.js';
import type { Stretch, Trend } from '../../results/schema.js';
import { formatCount } from '../formats.js';
import { windowsMin } from '../statistics/index.js';
import { otherMachine, percent, type Reason, type VerdictInput } from './verdict-input.js';

/** On a machine that is busier than this, programs wait for each other. */
const machineBusyShare = 0.95;
/** The load generator and its own servers may fill a machine; other programs may have this share of it meanwhile. */
const othersShareMax = 0.1;
/** Share of the processors' time that a host may give to others, or that a container's limit may take. */
const stolenShareMax = 0.05;

/** Reasons for which the same run would give other figures on a quiet machine. */
export function disturbedReasons({ machineLoad, agents }: VerdictInput): Reason[] {
  const busyAgents = agents.filter(({ machineCpuShare }) => (machineCpuShare ?? 0) > machineBusyShare);
  const reasons = busyAgents.map(({ name, machineCpuShare }) => ({
    mend: 'Use more agents, or stop other programs there',
    found: `the machine of agent ${name} was ${percent(machineCpuShare!)} busy`,
  }));
  if (machineLoad === undefined || agents.length > 0) return reasons;
  const { cpuShare, othersShare, stolenShare, throttledShare } = machineLoad;
  if (cpuShare > machineBusyShare && (othersShare ?? 0) > othersShareMax)
    reasons.push({
      mend: otherMachine,
      found: `this machine was ${percent(cpuShare)} busy, so these numbers are too low`,
    });
  if ((stolenShare ?? 0) > stolenShareMax)
    reasons.push({
      mend: 'Measure on a machine that is not shared, or later',
      found: `the host of this machine gave ${percent(stolenShare!)} of its processors to others`,
    });
  if ((throttledShare ?? 0) > stolenShareMax)
    reasons.push({
      mend: 'Give this container more processors',
      found: `it was held back by its limit ${percent(throttledShare!)} of the time`,
    });
  return reasons;
}

/** Reasons for which nobody can tell whether the figures would be the same again. */
export function smallReasons(input: VerdictInput): Reason[] {
  const { end, plannedSeconds, measuredSeconds, ok } = input;
  if (end === 'all-workers-stopped' && plannedSeconds !== null && hasEndedEarly(input))
    return [
      {
        mend: moreKeys,
        found: `they were used up after ${measuredSeconds.toFixed(1)} s of ${plannedSeconds.toFixed(1)} s`,
      },
    ];
  if (hasIdleWorkers(input))
    return [
      {
        mend: 'Use more keys or fewer --workers',
        found: `${formatCount(input.keylessWorkers)} of ${formatCount(input.workers)} workers had no key left while the others went on`,
      },
    ];
  const isUntested = input.isSteadyLoad && input.steadyState.notTested !== null;
  const isFew = ok < operationsNeeded('p99');
  if (!isUntested && !isFew) return [];
  const lacksKeys = end === 'all-workers-stopped' || input.keylessWorkers > 0;
  const mend = lacksKeys ? moreKeys : longerRun(input, isUntested);
  const { windows } = input.steadyState;
  return [
    ...(isUntested
      ? [{ mend, found: `${tooFew(windows, 'window')} to see whether the store is steady` }]
      : []),
    ...(isFew ? [{ mend, found: `${tooFew(ok, 'operation')} for a 99th percentile` }] : []),
  ];
}

function tooFew(count: number, noun: string): string {
  return `${counted(count, noun)} ${count === 1 ? 'is' : 'are'} too few`;
}

/** A run that ended before this share of its time did not end as planned. */
const endedEarlyShare = 0.9;
const moreKeys = 'Use keys that repeat, or more of them';

/** With a higher share of workers without keys, the load was lower than planned. */
const keylessShareMax = 0.1;

/** Only when the time was up: where the last key or operation ends a run, some workers always finish first. */
function hasIdleWorkers(input: VerdictInput): boolean {
  const { end, plannedSeconds, keylessWorkers, workers } = input;
  const isTimeUp = end === 'completed' && plannedSeconds !== null && !hasEndedEarly(input);
  return isTimeUp && keylessWorkers > keylessShareMax * workers;
}

function hasEndedEarly({ plannedSeconds, measuredSeconds }: VerdictInput): boolean {
  return plannedSeconds !== null && measuredSeconds < endedEarlyShare * plannedSeconds;
}

/** Enough for both tests with room to spare, in round numbers. A run that operations end is told their number. */
function longerRun(input: VerdictInput, needsWindows: boolean): string {
  const { ok, plannedSeconds, measuredSeconds, reportIntervalMs } = input;
  const perSecond = Math.max(1, ok) / Math.max(measuredSeconds, 0.001);
  const forWindows = needsWindows ? (2 * windowsMin * reportIntervalMs) / 1000 : 0;
  const seconds = Math.max(forWindows, (1.2 * operationsNeeded('p99')) / perSecond);
  const operations = `${formatCount(roundedUp(seconds * perSecond))} operations`;
  if (plannedSeconds === null) return `Run ${operations} or more`;
  if (!hasEndedEarly(input)) return `Run ${roundedSpan(seconds)} or more`;
  // With both limits, more operations alone may only bring the run to the end of its time.
  return `Run ${operations} or more${plannedSeconds < seconds ? `, and ${roundedSpan(seconds)} or more` : ''}`;
}

function roundedSpan(seconds: number): string {
  if (seconds > 60) return `${Math.ceil(seconds / 60)} min`;
  const step = seconds <= 5 ? 1 : 10;
  return `${step * Math.ceil(seconds / step - 1e-9)} s`;
}

/** 12345 is 13000. */
function roundedUp(value: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(value)) - 1);
  return step * Math.ceil(value / step);
}

const steadyMachine = 'Measure again when this machine is steady';

/**
 * What changed while the run lasted. A machine that changed in the same direction explains what the store did. On one that
 * was disturbed, the store is not blamed: other programs also cost it caches and wake-ups, which no reading shows.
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
        mend: steadyMachine,
        found: `this machine became ${percent(Math.abs(machine!.relativeChange))} ${direction} during the run, and ${what} with it`,
      },
    ];
  if (isDisturbed)
    return [{ mend: steadyMachine, found: `${what} during the run, and this machine may be the cause` }];
  const steady = machine == null ? '' : `, and this machine ${machinePart(machine, change)}`;
  return [
    {
      mend: warmUpSeconds > 0 ? 'Use a longer --warm-up or a longer run' : 'Use --warm-up or a longer run',
      found: `the store became ${direction} during the run${steady}: ${what}`,
    },
  ];
}

/** A stretch at the beginning is best left out; what happened in the middle is for the user to find out. */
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
  const found = `${when} ${what} was ${size} than in the rest, which makes the result ${effect}`;
  // A faster machine has higher throughput and lower response times.
  const sign = of === 'throughput' ? 1 : -1;
  if (machineChange !== null && (sign * machineChange) / relativeChange >= 0.5)
    return {
      mend: steadyMachine,
      found: `${found}, and this machine changed with it`,
    };
  const enoughSeconds = 5 * Math.ceil((warmUpSeconds + 1.5 * toSeconds) / 5);
  return {
    mend: isFirst ? `Use --warm-up ${enoughSeconds}s` : 'Find out what happened then, or measure again',
    found,
  };
}

function seconds(value: number): string {
  return `${value < 10 ? Number(value.toPrecision(2)) : Math.round(value)} s`;
}

/** A machine explains a change if it had at least half of it, in the same direction. */
function explains(machine: Trend | null | undefined, change: number): boolean {
  return machine?.isTrend === true && machine.relativeChange / change >= 0.5;
}

/** How much the machine changed, where that does not explain the change of the store. */
function machinePart({ isTrend, relativeChange }: Trend, change: number): string {
  return isTrend && relativeChange / change > 0 ? `only by ${percent(Math.abs(relativeChange))}` : 'did not';
}

function changeOf({ relativeChange }: Trend): string {
  if (relativeChange > 0) return `rose by ${percent(relativeChange)}`;
  // Relative to the beginning of the trend, which is half of the change above the median.
  const fall = Math.abs(relativeChange);
  return `fell by ${percent(Math.min(1, fall / (1 + fall / 2)))}`;
}
