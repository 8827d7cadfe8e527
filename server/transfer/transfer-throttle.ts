/**
 * The transfer throttle decides when a transfer may send, how much, and how much of the node's time transfers
 * may use. This file also defines the handoff limits.
 *
 * An idle node sends and receives as fast as it can. A busy node gives transfers a share of its time at both
 * ends: the sender keeps a few small chunks in flight, and the receiver delays its acknowledgements. No
 * request therefore waits more than a few milliseconds behind a transfer, locally or on a link. The share
 * shrinks when nodes have to wait for a CPU.
 */

export interface HandoffLimits {
  /**
   * Maximum number of concurrent outgoing and incoming transfers; 0 stops that direction. Higher values
   * finish many small partitions sooner, but take more time from client requests.
   */
  readonly outgoingMax: number;
  readonly incomingMax: number;
  /** Record bytes per message. Larger chunks cost less per record, but delay requests on the same link. */
  readonly chunkBytes: number;
  /** Maximum unacknowledged bytes per transfer. A larger window hides a slow disk or network. */
  readonly windowBytes: number;
  /**
   * Maximum number of keys that were written during a partition's transfer and are waiting to be resent.
   * Above it, the whole partition is resent. Each takes about 100 bytes while the receiver is unavailable.
   */
  readonly changedKeysMax: number;
  /**
   * The share of a busy node's time that transfers get in both directions, and its `chunkBytes` and
   * `windowBytes`. Higher values finish transfers sooner but delay requests. The share shrinks when CPU is
   * scarce.
   */
  readonly busyShare: number;
  readonly busyChunkBytes: number;
  readonly busyWindowBytes: number;
  /** The combined send rate of this node's transfers, or 0 for no limit. */
  readonly bytesPerSecond: number;
  /**
   * The interval between background comparisons of one partition with its replicas, or 0 to disable them. A
   * shorter one finds differences sooner, at a few hundred bytes per comparison.
   */
  readonly treeExchangeMs: number;
  /**
   * The interval between scrubs of one vnode for corrupt records, or 0 to disable them, as for in-memory
   * storage. A shorter one finds corruption sooner but reads more.
   */
  readonly scrubMs: number;
  /**
   * Minimum time to keep a tombstone or expired value, or 0 to keep them forever. A longer time holds space
   * longer, and only adds a margin for clock skew.
   */
  readonly tombstoneGraceMs: number;
  /**
   * The time between the two checks that precede deleting a tombstone. It must outlast anything in flight at
   * the first check that could carry an older record: a request with its own timeout (up to 60 s), a read
   * repair (2 s), and a slow link until it is closed (10 s).
   */
  readonly reapQuarantineMs: number;
  /** A transfer fails if the other side is silent for this long. */
  readonly silenceMs: number;
  /**
   * The retry delay for a failed transfer doubles from `retryFirstMs` up to `retryLastMs`, with 50% jitter.
   */
  readonly retryFirstMs: number;
  readonly retryLastMs: number;
  /** The maximum interval between checks for pending transfers. */
  readonly checkMs: number;
}

/** The highest allowed transfer limit, which equals the partition count of the largest ring. */
export const transfersMax = 1024;

export const handoffLimitsDefault: HandoffLimits = {
  outgoingMax: 2,
  incomingMax: 2,
  chunkBytes: 64 * 1024,
  windowBytes: 1024 * 1024,
  busyShare: 0.1,
  busyChunkBytes: 16 * 1024,
  busyWindowBytes: 64 * 1024,
  changedKeysMax: 100_000,
  bytesPerSecond: 0,
  treeExchangeMs: 1000,
  scrubMs: 10_000,
  tombstoneGraceMs: 60_000,
  reapQuarantineMs: 75_000,
  silenceMs: 10_000,
  retryFirstMs: 50,
  retryLastMs: 5000,
  checkMs: 250,
};

/** Transfers keep at least this fraction of their share, however scarce CPU is. */
const scaleMin = 0.25;
/**
 * Non-urgent transfers start with a tenth of the share and ramp up over this time. Cold code is about ten
 * times slower at first, and the JIT compiler competes with it.
 */
const rampUpMs = 10_000;
/** After a pause this long, the ramp-up starts again. */
const restMs = 2000;
/** Limits on how much time may be saved up or owed, each about one tick. */
const savedMsMax = 5;
const owedMsMax = 50;
/** One chunk may be sent this often however much time is owed, so that transfers finish under any load. */
const sendAtLeastEveryMs = 50;

interface TransferThrottleOptions {
  nowMs(): number;
  /** Whether the node has recently been busy with requests. */
  isBusy(): boolean;
  /** Returns the fraction of the CPU time it needed that the node recently got, from 0 to 1. */
  cpuShare(): number;
  /** Whether the records being transferred are missing from their owner. */
  isUrgent(): boolean;
  limits(): HandoffLimits;
}

export class TransferThrottle {
  readonly #options: TransferThrottleOptions;
  readonly #bandwidth: TokenBucket;
  #leftMs = savedMsMax;
  #atMs: number;
  #openedMs: number;
  #isRunning = false;
  /** When the current stretch of work started, and when it last ran. */
  #beganMs = Number.NEGATIVE_INFINITY;
  #workedMs = Number.NEGATIVE_INFINITY;

  constructor(options: TransferThrottleOptions) {
    this.#options = options;
    this.#atMs = options.nowMs();
    this.#openedMs = this.#atMs;
    this.#bandwidth = new TokenBucket(options.limits().bytesPerSecond, this.#atMs);
  }

  /** Call this when `limits` starts returning different values. */
  limitsChanged(): void {
    const { limits, nowMs } = this.#options;
    this.#bandwidth.setRate(limits().bytesPerSecond, nowMs());
  }

  get isBusy(): boolean {
    return this.#options.isBusy();
  }

  get chunkBytes(): number {
    const { chunkBytes, busyChunkBytes } = this.#options.limits();
    return this.isBusy ? Math.min(chunkBytes, busyChunkBytes) : chunkBytes;
  }

  get windowBytes(): number {
    const { windowBytes, busyWindowBytes } = this.#options.limits();
    return this.isBusy ? Math.min(windowBytes, busyWindowBytes) : windowBytes;
  }

  /** Scales down a number of small steps while the node is busy. */
  fewer(count: number): number {
    return this.isBusy ? Math.ceil(count * this.#options.limits().busyShare) : count;
  }

  /**
   * Whether a transfer may send a chunk now. A following transfer must keep up with writes, so only bandwidth
   * limits it.
   */
  maySend(isFollowing: boolean): boolean {
    return this.#bandwidth.isOpen(this.#options.nowMs()) && (isFollowing || this.isOpen());
  }

  /** Counts bytes that a transfer has sent. */
  sent(bytes: number): void {
    this.#bandwidth.spend(bytes);
  }

  /** Whether transfers may use CPU time now. */
  isOpen(): boolean {
    if (!this.isBusy) return true;
    this.#refill();
    if (this.#leftMs <= 0 && this.#atMs - this.#openedMs < sendAtLeastEveryMs) return false;
    this.#openedMs = this.#atMs;
    return true;
  }

  /** Runs a piece of transfer work and charges its time. Nested calls are charged once. */
  run<T>(work: () => T): T {
    if (this.#isRunning) return work();
    const beganMs = this.#options.nowMs();
    if (beganMs - this.#workedMs > restMs) this.#beganMs = beganMs;
    this.#workedMs = beganMs;
    this.#isRunning = true;
    try {
      return work();
    } finally {
      this.#isRunning = false;
      this.#refill();
      const spentMs = this.#options.nowMs() - beganMs;
      this.#leftMs = Math.max(-owedMsMax, this.#leftMs - spentMs);
    }
  }

  /**
   * The fraction of their share that transfers get. When CPU is scarce, transfers delay everything else, and
   * several nodes on one machine may transfer at once. A node that gets half or less of the CPU time it needs
   * therefore gives transfers a quarter of their share. CockroachDB limits its "elastic work" the same way
   * (Sharif, Rubbing control theory on the Go scheduler, 2022).
   */
  get #scale(): number {
    const { isUrgent, cpuShare } = this.#options;
    if (isUrgent()) return 1;
    const rampUp = Math.min(1, Math.max(0.1, (this.#atMs - this.#beganMs) / rampUpMs));
    return rampUp * Math.max(scaleMin, cpuShare() ** 2);
  }

  #refill(): void {
    const nowMs = this.#options.nowMs();
    const share = this.isBusy ? this.#options.limits().busyShare * this.#scale : 1;
    this.#leftMs = Math.min(savedMsMax, this.#leftMs + (nowMs - this.#atMs) * share);
    this.#atMs = nowMs;
  }
}

const holdSeconds = 0.1;

/**
 * A token bucket that limits bytes per second and holds a tenth of a second's worth. One message may overdraw
 * it, and is paid back before anything else is sent, so a chunk of any size gets through.
 */
class TokenBucket {
  #bytesPerSecond: number;
  #tokens: number;
  #atMs: number;

  /** A rate of 0 means no limit. */
  constructor(bytesPerSecond: number, nowMs: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#tokens = bytesPerSecond * holdSeconds;
    this.#atMs = nowMs;
  }

  setRate(bytesPerSecond: number, nowMs: number): void {
    this.#refill(nowMs);
    this.#bytesPerSecond = bytesPerSecond;
    this.#tokens = Math.min(this.#tokens, bytesPerSecond * holdSeconds);
  }

  isOpen(nowMs: number): boolean {
    if (this.#bytesPerSecond === 0) return true;
    this.#refill(nowMs);
    return this.#tokens > 0;
  }

  spend(bytes: number): void {
    if (this.#bytesPerSecond > 0) this.#tokens -= bytes;
  }

  #refill(nowMs: number): void {
    const rate = this.#bytesPerSecond;
    this.#tokens = Math.min(rate * holdSeconds, this.#tokens + ((nowMs - this.#atMs) / 1000) * rate);
    this.#atMs = nowMs;
  }
}
