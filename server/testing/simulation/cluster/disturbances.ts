/**
 * Tracks disturbances: conditions that suspend a guarantee, such as an unreachable member. For each one, it
 * records the last time at which the condition was true. Checkers do not apply the guarantee to operations
 * that began before that time. Times are `Observation.tick` values, and 0 means never.
 */
import type { SimulatedCluster } from './simulated-cluster.js';

/** The time value of a condition that is still true. */
export const still = Number.POSITIVE_INFINITY;

export interface LastDisturbed {
  /** A node lost acknowledged data. */
  readonly loss: number;
  /** A member was removed without handoff, and some members still use a ring that includes it. */
  readonly removal: number;
  /** Members use different rings because partitions are changing owners. */
  readonly move: number;
  /** A member is unreachable or slow, or fallbacks hold records that their primaries may be missing. */
  readonly absence: number;
  /** When a member last became unreachable or came back. */
  readonly lastAbsence: number;
}

export class Disturbances implements LastDisturbed {
  loss = 0;
  removal = 0;
  move = 0;
  absence = 0;
  lastAbsence = 0;
  readonly #tick: () => number;
  #owners: readonly string[] | undefined;

  constructor(tick: () => number) {
    this.#tick = tick;
  }

  lost(): void {
    this.loss = this.#tick();
  }

  removed(): void {
    this.removal = still;
  }

  absent(): void {
    this.absence = still;
    this.lastAbsence = this.#tick();
  }

  /**
   * Records that a member is reachable again. This is also a disturbance, because the member serves requests
   * before it has received the writes that it missed.
   */
  returned(): void {
    this.lastAbsence = this.#tick();
  }

  /**
   * Updates the recorded times. Call this after any event that may start a disturbance, and also
   * periodically, to notice when one ends.
   */
  look(cluster: SimulatedCluster): void {
    const { owners } = cluster.truth.state.decision;
    if (this.#owners !== undefined && !areEqual(owners, this.#owners)) this.move = still;
    this.#owners = owners;
    if (!goByOneRing(cluster)) this.move = still;
    else {
      if (this.move === still) this.move = this.#tick();
      if (this.removal === still) this.removal = this.#tick();
    }
    if (this.absence === still && areAllPresent(cluster)) this.absence = this.#tick();
  }
}

/**
 * Whether all members use the same ring. This includes members that are down, because they restart with their
 * last known ring.
 */
function goByOneRing({ truth, machines }: SimulatedCluster): boolean {
  const { owners } = truth.state.decision;
  return machines.every(
    ({ number }) => !truth.isIn(number) || areEqual(truth.stateOf(number).decision.owners, owners),
  );
}

function areAllPresent({ truth, machines, disks, network, survey }: SimulatedCluster): boolean {
  const isWell = (number: number) => {
    const { node, isFrozen, slowMs, slowSyncMs } = machines[number]!;
    const disk = disks[number];
    const isDiskWell = disk === undefined || (!disk.isFull && !disk.hasFailed);
    return node?.isReady === true && !isFrozen && slowMs === 0 && slowSyncMs === 0 && isDiskWell;
  };
  return !network.isHindered && truth.members().every(isWell) && survey.strays().length === 0;
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((name, position) => name === b[position]));
}
