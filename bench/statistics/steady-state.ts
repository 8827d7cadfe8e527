// Tests whether a run was in a steady state, by looking for a trend or an unusual period in its throughput
// and median latency. A finding must be both statistically significant and large: over hours even a tiny
// drift is significant, and in a short run noise can look large.
import type { SteadyState, Stretch, Trend } from '../../results/schema.js';
import { changeWithin, differentStretch } from './different-stretch.js';
import { mannKendall, mean } from './significance.js';

const steadyStateTest = 'Mann-Kendall trend test with the Theil-Sen slope';
const significance = 0.01;
/** The smallest changes over the measured phase that matter, relative to the median window. */
const throughputChangeMin = 0.1;
const latencyChangeMin = 0.5;
/** Changes in median latency below this value are ignored, because they occur on any machine. */
const latencyChangeMsMin = 0.1;
/** Smaller changes in machine speed are normal and never affect a verdict. */
const machineChangeMin = 0.05;
/** The number of complete windows that the test needs. */
export const windowsMin = 10;
/** Longer runs are sampled evenly down to this many windows, which also reduces autocorrelation. */
const windowsTestedMax = 200;

export interface WindowSample {
  opsPerSecond: number;
  /** null for a window without a success. */
  medianMs: number | null;
}

interface SteadyStateInput {
  /** Evenly spaced samples. */
  windows: readonly WindowSample[];
  windowSeconds: number;
  /** The offered load was constant. */
  isConstant: boolean;
  /** The CPU capacity available to the run in each window. Empty if unknown. */
  machine?: readonly number[];
}

export function steadyStateOf({
  windows,
  windowSeconds,
  isConstant,
  machine = [],
}: SteadyStateInput): SteadyState {
  const base = { test: steadyStateTest, windows: windows.length, throughput: null, medianResponseTime: null };
  if (!isConstant) return { ...base, notTested: 'the offered rate was not constant' };
  if (windows.length < windowsMin) {
    const notTested = `the test needs ${windowsMin} complete windows, and there are ${windows.length}`;
    return { ...base, notTested };
  }
  const tested = thinned(windows);
  const medians = tested.flatMap(({ medianMs }) => (medianMs === null ? [] : [medianMs]));
  return {
    ...base,
    throughput: trendOf(
      tested.map(({ opsPerSecond }) => opsPerSecond),
      throughputChangeMin,
      0,
    ),
    medianResponseTime:
      medians.length < windowsMin ? null : trendOf(medians, latencyChangeMin, latencyChangeMsMin),
    machine: machine.length < windowsMin ? null : trendOf(thinned(machine), machineChangeMin, 0),
    stretch: stretchAmong({ windows, windowSeconds, machine }),
    notTested: null,
  };
}

/**
 * `hasSettled` compares the last this many one-second windows with the same number of windows before them.
 */
export const settlingWindows = 5;
/**
 * Warm-up is over once the speed grows by no more than this fraction. The growth slows every second, so any
 * remaining speedup is about equally small.
 */
const gainMax = 0.03;

/** Whether the servers have stopped getting faster, given their speed in each window since they started. */
export function hasSettled(speeds: readonly number[]): boolean {
  if (speeds.length < 2 * settlingWindows) return false;
  const last = mean(speeds.slice(-settlingWindows));
  const before = mean(speeds.slice(-2 * settlingWindows, -settlingWindows));
  return before > 0 && last <= before * (1 + gainMax);
}

function trendOf(values: readonly number[], relativeMin: number, absoluteMin: number): Trend {
  const { pValue, slope } = mannKendall(values);
  const change = slope * (values.length - 1);
  const middle = [...values].sort((a, b) => a - b)[values.length >> 1]!;
  // The median is zero when most windows are empty; the mean still shows a change.
  const usual = middle === 0 ? mean(values) : middle;
  const relativeChange = usual === 0 ? 0 : change / usual;
  const isTrend =
    pValue < significance && Math.abs(relativeChange) > relativeMin && Math.abs(change) > absoluteMin;
  return { pValue, relativeChange, isTrend };
}

/**
 * Looks for an unusual period in throughput, and then in median latency. Latency is needed because an open
 * loop keeps throughput constant.
 */
function stretchAmong({
  windows,
  windowSeconds,
  machine,
}: Required<Pick<SteadyStateInput, 'windows' | 'windowSeconds' | 'machine'>>): Stretch | null {
  const medians = windows.flatMap(({ medianMs }) => medianMs ?? []);
  const rates = windows.map(({ opsPerSecond }) => opsPerSecond);
  // A linear trend shifts the mean by half of its total change, so use half of the trend limits.
  const inThroughput = differentStretch(rates, { relativeMin: throughputChangeMin / 2, absoluteMin: 0 });
  const found =
    inThroughput ??
    (medians.length < windows.length
      ? null
      : differentStretch(medians, {
          relativeMin: latencyChangeMin / 2,
          absoluteMin: latencyChangeMsMin / 2,
        }));
  if (found === null) return null;
  const seconds = windows.length * windowSeconds;
  return {
    of: found === inThroughput ? 'throughput' : 'medianResponseTime',
    fromSeconds: found.from * seconds,
    toSeconds: found.to * seconds,
    relativeChange: found.relativeChange,
    relativeEffect: found.relativeEffect,
    machineChange: machine.length < windowsMin ? null : changeWithin(machine, found),
  };
}

function thinned<T>(windows: readonly T[]): T[] {
  const count = Math.min(windows.length, windowsTestedMax);
  return Array.from({ length: count }, (_, i) => windows[Math.floor((i * windows.length) / count)]!);
}
