/**
 * The work of a node for its disk, if it has one: holds replies until their records are durable, keeps the clock from
 * issuing a version twice over restarts, notes the cluster and the ring, and counts failed reads.
 */
import type { Environment, LogEvent } from '../environment.js';
import { type HybridClock, maxSkewMsDefault, type NodeStore, type StorageError } from '../storage/index.js';
import { AckGate, type GatedReplies, type NodeVnodesOptions } from '../vnode/index.js';

interface NodeDiskOptions {
  environment: Environment;
  /** The cluster that the node is in at the start. */
  clusterId: string;
  /** Take the replies that were held. */
  replies: GatedReplies;
  /** The record of a key cannot be read here. The key is a view. */
  onReadFailed(key: Buffer): void;
}

export class NodeDisk {
  /** For the vnodes. */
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

  /** New versions are above this time. */
  get clockFloorMs(): number {
    return this.#environment.store?.clockFloorMs ?? 0;
  }

  /** From now on the clock issues only versions below the time that the store has reserved. */
  limitClock(clock: HybridClock, wallMs: number, hasOthers: boolean): void {
    const { store } = this.#environment;
    if (store === undefined) return;
    this.#clockReserve = new ClockReserve(clock, store);
    const { clockFloorMs: floorMs } = this;
    this.#clockCatchUp = new ClockCatchUp({ environment: this.#environment, floorMs, wallMs, hasOthers });
  }

  /** Whether writes of clients must wait, since the clock is behind the wall clock, or ahead of it. */
  writesWait(wallMs: number): boolean {
    return this.#clockReserve?.isBehind(wallMs) === true || this.#clockCatchUp?.isWaiting === true;
  }

  tick(nowMs: number, wallMs: number): void {
    this.#clockReserve?.tick(wallMs);
    this.#clockCatchUp?.tick(nowMs);
    this.#readFailures.tick(nowMs, (event) => this.#environment.log(event));
  }

  /** One sync for all replies that were held since the last. */
  flush(): void {
    this.#gate?.sync();
  }

  /** Notes the node's cluster and the epoch of its ring. */
  inCluster(clusterId: string, epoch: number): void {
    const { store, log } = this.#environment;
    const noted = (error?: Error) => {
      if (error !== undefined) log({ level: 'warn', event: 'cluster-not-stored', reason: error.message });
    };
    if (clusterId !== this.#clusterId) {
      this.#clusterId = clusterId;
      store?.setClusterId(clusterId, noted);
    }
    // An older ring means that a newer one was lost: the disk keeps the note that there was one.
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

/** How far ahead of the wall clock a reservation goes, and how much of it is left when the next one is made. */
const aheadMs = 1500;
const leftMsMin = 500;
/** A clock that is ahead of the wall clock hardly moves: it counts, a millisecond for 65,536 versions. */
const countedMs = 100;
/** Versions of others, and the counter, may take a clock above its ceiling: at most so far. */
const marginMs = maxSkewMsDefault + countedMs;

/**
 * The time to reserve next, by the times of the wall clock and of the clock. For a clock that is ahead of the wall
 * clock that is little further: a node that is started again and again must not get further ahead each time.
 */
export function clockReservation(wallMs: number, latestMs: number): number {
  return Math.ceil(Math.max(wallMs + aheadMs + marginMs, latestMs + countedMs));
}

/**
 * Reserves time for the clock: the store notes ahead, once a second, a time below which all issued versions stay. So a
 * node that is started again with its wall clock set back issues versions above all of its earlier ones. After a pause,
 * or with a slow disk, the wall clock may be above the reservation: then the clock stands still, and writes of clients
 * must wait, or they would count as older than what was written meanwhile.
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

  /** Whether the clock stands still. */
  isBehind(wallMs: number): boolean {
    return wallMs > this.#clock.ceilingMs;
  }

  /** To be called every few milliseconds. */
  tick(wallMs: number): void {
    const clock = this.#clock;
    if (this.#isReserving) return;
    const { ceilingMs, latestMs } = clock;
    if (ceilingMs - wallMs >= leftMsMin && ceilingMs + marginMs - latestMs >= countedMs / 2) return;
    const reservedMs = clockReservation(wallMs, latestMs);
    this.#isReserving = true;
    this.#store.reserveClock(reservedMs, () => {
      this.#isReserving = false;
      // Also when a disk that is full or hangs could not note it: other members have room, and new writes must be newer than what they
      // have. That the wall clock is set back before the next start is the smaller danger.
      clock.ceilingMs = reservedMs - marginMs;
    });
  }
}

/** Other members accept versions that are this far ahead of their clocks. */
const aheadMsMax = 250;
/** How far ahead a crash, or some in a row, may leave a node. */
const crashedMsMax = 2 * clockReservation(0, 0);

interface ClockCatchUpOptions {
  environment: Environment;
  /** New versions are above this time. */
  floorMs: number;
  wallMs: number;
  /** There are other members. */
  hasOthers: boolean;
}

/**
 * Waits until the wall clock has reached the versions that the node may have issued before its start. Versions above
 * them are ahead of the clocks of other members, who refuse them if that is too far: so until then writes of clients
 * wait, and all else goes on. It takes a second or two when a node is started again at once, and no time after an
 * orderly end. A clock that is further behind was set back: that is logged, and writes do not wait.
 */
class ClockCatchUp {
  /** Whether writes of clients must wait. */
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

  /** To be called every few milliseconds. */
  tick(nowMs: number): void {
    if (nowMs >= this.#untilMs) this.isWaiting = false;
  }
}

const logEveryMs = 1000;
/** Bytes of a key that are logged. */
const keyBytesLogged = 64;

/** Counts reads that failed at the storage, and logs them once a second at most, with an example. */
class ReadFailures {
  /** Reads of records that were damaged on the disk. */
  corrupt = 0;
  /** Other failed reads. */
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
