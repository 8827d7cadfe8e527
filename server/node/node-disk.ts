/**
 * The parts of a node that only apply with durable storage. `NodeDisk` holds replies until their records are
 * durable, stops the clock from repeating a version across restarts, records the cluster ID and ring epoch,
 * and counts failed reads.
 */
import type { Environment, LogEvent } from '../environment.js';
import { type HybridClock, maxSkewMsDefault, type NodeStore, type StorageError } from '../storage/index.js';
import { AckGate, type GatedReplies, type NodeVnodesOptions } from '../vnode/index.js';

interface NodeDiskOptions {
  environment: Environment;
  /** The cluster that the node belongs to at startup. */
  clusterId: string;
  /** Receives held replies when they are released. */
  replies: GatedReplies;
  /** Called when a key's record cannot be read. The key is only valid during the call. */
  onReadFailed(key: Buffer): void;
}

export class NodeDisk {
  readonly vnodeOptions: NodeVnodesOptions;
  readonly #environment: Environment;
  readonly #gate: AckGate | undefined;
  readonly #readFailures = new ReadFailures();
  #clockReserve: ClockReserve | undefined;
  #clockCatchUp: ClockCatchUp | undefined;
  #clusterId: string;

  constructor({ environment, clusterId, replies, onReadFailed }: NodeDiskOptions) {
    const { store } = environment;
    this.#environment = environment;
    this.#clusterId = clusterId;
    this.#gate = store && new AckGate({ store, replies, requestSync: () => environment.requestFlush() });
    this.vnodeOptions = {
      ...(this.#gate !== undefined && { gate: this.#gate }),
      ...(store !== undefined && { partitions: store.positions() }),
      onReadFailed: (position, key, error) => {
        this.#readFailures.note(position, key, error);
        onReadFailed(key);
      },
    };
  }

  get isFull(): boolean {
    return this.#environment.store?.isFull === true;
  }

  /** All new versions must be above this time. */
  get clockFloorMs(): number {
    return this.#environment.store?.clockFloorMs ?? 0;
  }

  /** Keeps the clock below the upper bound that the store has persisted (see `ClockReserve`). */
  limitClock(clock: HybridClock, wallMs: number, hasOthers: boolean): void {
    const { store } = this.#environment;
    if (store === undefined) return;
    this.#clockReserve = new ClockReserve(clock, store);
    const { clockFloorMs: floorMs } = this;
    this.#clockCatchUp = new ClockCatchUp({ environment: this.#environment, floorMs, wallMs, hasOthers });
  }

  /** Whether client writes must wait because the hybrid clock is behind or ahead of the wall clock. */
  writesWait(wallMs: number): boolean {
    return this.#clockReserve?.isBehind(wallMs) === true || this.#clockCatchUp?.isWaiting === true;
  }

  tick(nowMs: number, wallMs: number): void {
    this.#clockReserve?.tick(wallMs);
    this.#clockCatchUp?.tick(nowMs);
    this.#readFailures.tick(nowMs, (event) => this.#environment.log(event));
  }

  /** Starts one disk sync for all replies held since the previous sync. */
  flush(): void {
    this.#gate?.sync();
  }

  /** Persists the node's cluster ID and ring epoch. */
  inCluster(clusterId: string, epoch: number): void {
    const { store, log } = this.#environment;
    const noted = (error?: Error) => {
      if (error !== undefined) log({ level: 'warn', event: 'cluster-not-stored', reason: error.message });
    };
    if (clusterId !== this.#clusterId) {
      this.#clusterId = clusterId;
      store?.setClusterId(clusterId, noted);
    }
    // Never lower the saved epoch. If the ring is older than the saved epoch, a newer ring was lost, and the
    // saved epoch is needed to detect that.
    if (store !== undefined && epoch > store.ringEpoch) store.saveRingEpoch(epoch, noted);
  }

  counters(): readonly (readonly [string, string | number])[] {
    return [
      ['answers_held', this.#gate?.count ?? 0],
      ['disk_full', this.isFull ? 1 : 0],
      ['corrupt_reads', this.#readFailures.corrupt],
      ['failed_reads', this.#readFailures.failed],
    ];
  }
}

/**
 * The clock's ceiling (the latest time it may use) is set `aheadMs` ahead of the wall clock, and is raised
 * when less than `leftMsMin` remains.
 */
const aheadMs = 1500;
const leftMsMin = 500;
/**
 * The headroom for a hybrid clock that is ahead of the wall clock. Such a clock only advances through its
 * counter, by one millisecond per 65,536 versions.
 */
const countedMs = 100;
/** The most that other nodes' versions and the counter can push the clock past its ceiling. */
const marginMs = maxSkewMsDefault + countedMs;

/**
 * Returns the next upper bound on version times for the store to persist. If the hybrid clock is far ahead of
 * the wall clock, the bound is only `countedMs` past the hybrid clock, so that repeated restarts do not push
 * the clock further and further ahead.
 */
export function clockReservation(wallMs: number, latestMs: number): number {
  return Math.ceil(Math.max(wallMs + aheadMs + marginMs, latestMs + countedMs));
}

/**
 * About once a second, makes the store persist an upper bound on the times of all issued versions. A node
 * that restarts with its wall clock set back starts above that bound, and so still issues higher versions.
 * After a pause or on a slow disk, the wall clock may pass the bound. The hybrid clock then stalls, and
 * client writes must wait, because their versions would be older than those of earlier writes through other
 * nodes.
 */
export class ClockReserve {
  readonly #clock: HybridClock;
  readonly #store: NodeStore;
  #isReserving = false;

  constructor(clock: HybridClock, store: NodeStore) {
    this.#clock = clock;
    this.#store = store;
    clock.ceilingMs = store.clockCeilingMs - marginMs;
  }

  /** Whether the clock is stalled at its ceiling. */
  isBehind(wallMs: number): boolean {
    return wallMs > this.#clock.ceilingMs;
  }

  /** Call this every few milliseconds. */
  tick(wallMs: number): void {
    const clock = this.#clock;
    if (this.#isReserving) return;
    const { ceilingMs, latestMs } = clock;
    if (ceilingMs - wallMs >= leftMsMin && ceilingMs + marginMs - latestMs >= countedMs / 2) return;
    const reservedMs = clockReservation(wallMs, latestMs);
    this.#isReserving = true;
    this.#store.reserveClock(reservedMs, () => {
      this.#isReserving = false;
      // Raise the ceiling even if a full or hanging disk could not persist it. Other members can still store
      // this node's writes, and those writes need newer versions than the existing records. This risks
      // repeating versions if the wall clock is set back before the next start, which is less harmful.
      clock.ceilingMs = reservedMs - marginMs;
    });
  }
}

/** Other members accept versions that are this far ahead of their clocks. */
const aheadMsMax = 250;
/** How far ahead of the wall clock the hybrid clock can be after one or more consecutive crashes. */
const crashedMsMax = 2 * clockReservation(0, 0);

interface ClockCatchUpOptions {
  environment: Environment;
  /** All new versions must be above this time. */
  floorMs: number;
  wallMs: number;
  /** Whether the cluster has other members. */
  hasOthers: boolean;
}

/**
 * After a restart, holds client writes until the wall clock has caught up with the versions that the node may
 * already have issued. New versions must exceed the old ones, so other members would otherwise reject them as
 * too far in the future. Everything else keeps running. The wait is a second or two after a crash and
 * immediate restart, and zero after a clean shutdown. A gap above `crashedMsMax` means that the wall clock
 * was set back. In that case the node logs a warning, and writes do not wait.
 */
class ClockCatchUp {
  /** Whether client writes must wait. */
  isWaiting = false;
  readonly #untilMs: number;

  constructor({ environment, floorMs, wallMs, hasOthers }: ClockCatchUpOptions) {
    const aheadMs = floorMs - wallMs;
    this.#untilMs = environment.nowMs() + aheadMs - aheadMsMax;
    if (!hasOthers || aheadMs <= aheadMsMax) return;
    this.isWaiting = aheadMs <= crashedMsMax;
    if (!this.isWaiting) environment.log({ level: 'warn', event: 'clock-set-back', aheadMs });
    else environment.log({ level: 'info', event: 'writes-wait-for-clock', ms: aheadMs - aheadMsMax });
  }

  /** Call this every few milliseconds. */
  tick(nowMs: number): void {
    if (nowMs >= this.#untilMs) this.isWaiting = false;
  }
}

const logEveryMs = 1000;
/** Maximum number of bytes of a key to log. */
const keyBytesLogged = 64;

/** Counts failed storage reads, and logs an example at most once a second. */
class ReadFailures {
  /** Counts reads of corrupt records. */
  corrupt = 0;
  /** Counts all other failed reads. */
  failed = 0;
  #example: { position: number; key: string; reason: string } | undefined;
  #loggedMs = Number.NEGATIVE_INFINITY;

  note(position: number, key: Buffer, error: StorageError): void {
    if (error.code === 'corrupt') this.corrupt++;
    else this.failed++;
    this.#example ??= {
      position,
      key: key.toString('latin1', 0, keyBytesLogged),
      reason: error.message,
    };
  }

  tick(nowMs: number, log: (event: LogEvent) => void): void {
    if (this.#example === undefined || nowMs - this.#loggedMs < logEveryMs) return;
    const { corrupt, failed } = this;
    log({ level: 'warn', event: 'reads-failed', ...this.#example, corrupt, failed });
    this.#example = undefined;
    this.#loggedMs = nowMs;
  }
}
