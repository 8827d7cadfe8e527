// The effect of a fault on the load: throughput before it and at the worst, errors, the longest latency, and the time to
// recover. Computed over spans of a second, in steps of a tenth: in shorter spans chance would decide. Pure.
import { type SliceTimeline, sliceMs } from './slice-timeline.js';

/**
 * The load has recovered at the first moment after the beginning of the fault from which every span of one second has a
 * throughput within 10 % of before, or within three standard deviations of as many independent events where that is more.
 * That must hold for two seconds, and until two seconds after the fault's end, since the return of a server may disturb
 * more than its failure; near the end of the run, or before another fault, for as long as there is. Higher throughput than
 * before is fine in a closed loop; in an open one it is a backlog being worked off.
 */
export const recoveryRule =
  'one-second throughput within 10 % of the last 3 s before, for 2 s and until 2 s after the fault’s end';

const spanSlices = 10;
const heldSpans = 20;
/** The fault is compared with three seconds before it, or with those since the last fault: earlier, servers may be cold. */
const beforeSlicesMax = 30;
const tolerance = 0.1;

export interface FaultSpan {
  /** When the fault began; when it was over, or null if it lasted to the end. */
  fromMs: number;
  toMs: number | null;
  /** End of the effect of earlier faults, or 0: operations that began before it were not delayed by this fault. */
  disturbedUntilMs: number;
  /** Start of the comparable load: the end of the warm-up, or of the effect of earlier faults. */
  comparableFromMs: number;
  /** Its end: the next fault, or the end of the run. */
  limitMs: number;
}

export interface FaultEffect {
  /** null without a whole second before the fault. */
  beforePerSecond: number | null;
  /** The lowest throughput of any second. */
  lowestPerSecond: number | null;
  /** lowest / before. */
  depth: number | null;
  errors: number;
  /** From the beginning of the fault; null without an error. */
  firstErrorSeconds: number | null;
  /** Longest response time of the successes that began during the fault or were in flight at its beginning. */
  worstLatencyMs: number | null;
  /** Time to recover, from the beginning of the fault; null if it was not seen. */
  backSeconds: number | null;
}

/** `isOpen`: the load followed a schedule. `isConstant`: its rate was planned to stay the same. */
export function faultEffect(
  timeline: SliceTimeline,
  span: FaultSpan,
  { isOpen, isConstant }: { isOpen: boolean; isConstant: boolean },
): FaultEffect {
  const from = Math.ceil(span.fromMs / sliceMs);
  const limit = Math.floor(span.limitMs / sliceMs);
  const before = isConstant ? beforePerSecond(timeline, span) : null;
  const over = Math.ceil((span.toMs ?? span.fromMs) / sliceMs);
  const found = before === null ? null : backSlice(timeline, { from, over, limit }, before, isOpen);
  const back = found === null ? null : firstServed(timeline, found);
  const end = back === null ? limit : Math.min(limit, Math.max(over, back) + 1);
  const firstUs = timeline.firstFailureUs(span.fromMs * 1000, end);
  const began = Math.floor(span.fromMs / sliceMs);
  const heldUs = timeline.worstUsAcross(Math.floor(span.disturbedUntilMs / sliceMs), began);
  const worstUs = Math.max(heldUs, timeline.worstUsBetween(began, end));
  // Every second that overlaps the fault counts. In an open loop, the backlog fills those that begin during a short standstill.
  const earliest = Math.max(from - spanSlices + 1, Math.ceil(span.comparableFromMs / sliceMs));
  const lowest = lowestPerSecond(timeline, Math.min(from, earliest), end, limit);
  return {
    beforePerSecond: before,
    lowestPerSecond: lowest,
    depth: before === null || lowest === null || before === 0 ? null : lowest / before,
    errors: timeline.failedBetween(Math.floor(span.fromMs / sliceMs), end),
    firstErrorSeconds: firstUs === Number.POSITIVE_INFINITY ? null : firstUs / 1e6 - span.fromMs / 1000,
    worstLatencyMs: worstUs > 0 ? worstUs / 1000 : null,
    backSeconds: back === null ? null : Math.max(0, (back * sliceMs - span.fromMs) / 1000),
  };
}

function beforePerSecond(timeline: SliceTimeline, { fromMs, comparableFromMs }: FaultSpan): number | null {
  const to = Math.floor(fromMs / sliceMs);
  const from = Math.max(to - beforeSlicesMax, Math.ceil(comparableFromMs / sliceMs));
  if (to - from < spanSlices) return null;
  return (timeline.okBetween(from, to) * 1000) / ((to - from) * sliceMs);
}

function backSlice(
  timeline: SliceTimeline,
  { from, over, limit }: { from: number; over: number; limit: number },
  before: number,
  isOpen: boolean,
): number | null {
  const allowed = Math.max(tolerance, 3 / Math.sqrt(Math.max(1, before)));
  const isWithin = (start: number): boolean => {
    const share = timeline.okBetween(start, start + spanSlices) / Math.max(before, Number.MIN_VALUE);
    return share >= 1 - allowed && (!isOpen || share <= 1 + allowed);
  };
  let first = -1;
  for (let start = from; start + spanSlices <= limit; start++) {
    if (!isWithin(start)) first = -1;
    else if (first < 0) first = start;
    if (first >= 0 && start - Math.max(first, over) >= heldSpans) return first;
  }
  return first < 0 ? null : first;
}

/** A span within the tolerance may begin while nothing succeeds yet: then recovery is at its first success. */
function firstServed(timeline: SliceTimeline, start: number): number {
  let slice = start;
  while (slice < start + spanSlices - 1 && timeline.okBetween(slice, slice + 1) === 0) slice++;
  return slice;
}

function lowestPerSecond(timeline: SliceTimeline, from: number, end: number, limit: number): number | null {
  let lowest: number | null = null;
  for (let start = from; start < end && start + spanSlices <= limit; start++) {
    const served = timeline.okBetween(start, start + spanSlices);
    if (lowest === null || served < lowest) lowest = served;
  }
  return lowest;
}
