/**
 * Generates the faults of a chaos run from a seed. The same seed gives the same faults at the same times,
 * although the processes may react differently.
 */

import type { RandomStream } from '../simulation/cluster/random-stream.js';

export const chaosKinds = [
  'kill',
  'kill-many',
  'power',
  'blackout',
  'terminate',
  'pause',
  'disk-full',
  'isolate',
  'one-way',
  'halves',
  'slow-link',
  'join',
  'leave',
  'resize',
] as const;
export type ChaosKind = (typeof chaosKinds)[number];

export interface ChaosFault {
  readonly kind: ChaosKind;
  /** Time since the start of the load. */
  readonly atMs: number;
  /** Time until the fault is ended, or a resize is cancelled; 0 for joins and leaves. */
  readonly lastsMs: number;
  /** A number from 0 to 1 that selects the first affected node. */
  readonly target: number;
  /** A number from 0 to 1 that selects the number of affected nodes or the variant of the fault. */
  readonly extent: number;
}

/** The relative frequency and the duration range of each kind of fault. */
const draws: Record<ChaosKind, readonly [weight: number, leastMs: number, mostMs: number]> = {
  kill: [8, 100, 3000],
  'kill-many': [1, 100, 2000],
  power: [6, 100, 2000],
  blackout: [1, 100, 1000],
  terminate: [2, 100, 2000],
  pause: [4, 100, 6000],
  'disk-full': [2, 500, 4000],
  isolate: [3, 200, 6000],
  'one-way': [3, 200, 6000],
  halves: [1, 200, 5000],
  'slow-link': [2, 500, 6000],
  join: [1, 0, 0],
  leave: [1, 0, 0],
  resize: [1, 50, 3000],
};

interface ScheduleOptions {
  readonly durationMs: number;
  readonly kinds: readonly ChaosKind[];
  /** Mean time between two faults. */
  readonly paceMs: number;
  readonly random: RandomStream;
}

/**
 * Returns faults sorted by start time; they may overlap. Every kind occurs at least once if the run is long
 * enough.
 */
export function drawSchedule({ durationMs, kinds, paceMs, random }: ScheduleOptions): ChaosFault[] {
  const faults: ChaosFault[] = [];
  const due = random.shuffled(kinds);
  for (let atMs = paceMs; atMs < durationMs; atMs += paceMs * (0.5 + random.fraction())) {
    const kind = due.pop() ?? drawKind(kinds, random);
    const [, leastMs, mostMs] = draws[kind];
    // Durations are log-uniform, because many bugs appear only with short outages.
    const lastsMs = leastMs === 0 ? 0 : Math.round(leastMs * (mostMs / leastMs) ** random.fraction());
    faults.push({
      kind,
      atMs: Math.round(atMs),
      lastsMs,
      target: random.fraction(),
      extent: random.fraction(),
    });
  }
  return faults;
}

function drawKind(kinds: readonly ChaosKind[], random: RandomStream): ChaosKind {
  const sum = kinds.reduce((total, kind) => total + draws[kind][0], 0);
  let left = random.fraction() * sum;
  for (const kind of kinds) {
    left -= draws[kind][0];
    if (left < 0) return kind;
  }
  return kinds.at(-1)!;
}
