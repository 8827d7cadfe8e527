/**
 * All requests that a node coordinates: puts their parts together, and hands each reply of a vnode to the request
 * that waits for it. Plain requests are slots of RequestTable; those that are objects are OpenRequests, and their
 * slots on the wire lie above those of the table.
 */
import type { ByteRange } from '../byte-range.js';
import { flagDiskFull, flagExisted, flagFailed, flagUncertain, type RequestRef } from '../protocol/index.js';
import type { RecordView } from '../storage/index.js';
import { recordOf } from '../storage/record.js';
import { type AtomicOptions, AtomicRequests, QuorumReplyAdapter } from './atomic-requests.js';
import type { ConditionalUpdate, UpdateOutcome } from './conditional-update.js';
import { Coordinator, type CoordinatorOptions } from './coordinator.js';
import { FallbackRetries, RequestBytes } from './fallback-retries.js';
import { HeldBytes, OpenRequests } from './open-requests.js';
import { PendingRequests } from './pending-requests.js';
import type { Consistency, QuorumParameters } from './quorum.js';
import { QuorumRequests, type QuorumRequestsOptions } from './quorum-requests.js';
import { ReadRepair, type ReadRepairLimits, readRepairLimitsDefault } from './read-repair.js';
import { type ReplyReceiver, RequestReplies } from './request-outcome.js';
import { RequestTable } from './request-table.js';
import { UpdateCoordinator, type UpdateCoordinatorOptions } from './update-coordinator.js';
import { UpdateForwarder, type UpdateForwarderOptions } from './update-forwarder.js';

export interface RequestLimits {
  /**
   * Plain requests that may wait for other members at once; one more fails as BUSY. Each takes about 150 bytes, and a
   * get its value.
   */
  readonly requestsMax: number;
  /** A request that waits for other members fails after this time. */
  readonly requestTimeoutMs: number;
  /**
   * Requests with a quorum of their own, atomic requests and updates that may wait at once; one more fails as BUSY.
   */
  readonly quorumRequestsMax: number;
  /** The longest timeout that a request may have of its own. */
  readonly quorumTimeoutMsMax: number;
  /** Bytes of values that such requests and read repairs may hold together; beyond, a vnode's value is an error. */
  readonly quorumValueBytesMax: number;
  /**
   * A vnode that has not replied after this time is slow: if fallbacks count, one gets the request as well. A lower
   * delay gives faster replies while a member hangs; a higher one leaves fewer copies with fallbacks.
   */
  readonly hedgeMs: number;
  /**
   * Bytes of keys and values of recent plain requests, kept to retry them at fallbacks. More covers busier times. A
   * request of more than an eighth is not kept: if a member that it needs goes down, a write ends as UNCERTAIN.
   */
  readonly keptBytesMax: number;
  /**
   * Gets that may linger after their reply, to find replicas that differ; of plain gets at most an eighth of
   * `requestsMax`. Beyond, gets do not linger.
   */
  readonly lingeringMax: number;
  /** How long a get lingers. */
  readonly lingerMs: number;
  readonly repair: ReadRepairLimits;
}

export const requestLimitsDefault: RequestLimits = {
  requestsMax: 16 * 1024,
  requestTimeoutMs: 5000,
  quorumRequestsMax: 4096,
  quorumTimeoutMsMax: 60_000,
  quorumValueBytesMax: 64 * 1024 * 1024,
  hedgeMs: 100,
  keptBytesMax: 8 * 1024 * 1024,
  lingeringMax: 2048,
  lingerMs: 1000,
  repair: readRepairLimitsDefault,
};

interface RequestsOptions<Client>
  extends Pick<
    CoordinatorOptions<Client>,
    'self' | 'rings' | 'isUp' | 'fullDisks' | 'vnodes' | 'clock' | 'messages'
  > {
  /** Of plain requests. */
  consistency: Consistency;
  limits: RequestLimits;
  /** A monotonic clock. */
  nowMs: () => number;
  /** The wall clock, by which records expire. */
  wallMs: () => number;
  /** When the last message of a member came. */
  receivedMsOf(member: number): number;
  random: () => number;
  /** Receives the outcomes of plain requests. */
  replies: ReplyReceiver<Client>;
  /** Receives the outcomes of requests that name their own quorum. */
  finishQuorumRequest: QuorumRequestsOptions<Client>['finish'];
  framesTo: UpdateForwarderOptions['framesTo'];
  writesWait: UpdateCoordinatorOptions['writesWait'];
  vnodeCommands: UpdateCoordinatorOptions['vnodeCommands'];
}

export class Requests<Client> {
  readonly coordinator: Coordinator<Client>;
  /** Takes the messages of other members about conditional updates. */
  readonly updateForwarder: UpdateForwarder;
  readonly #options: RequestsOptions<Client>;
  readonly #fallbackRetries: FallbackRetries;
  readonly #pending: PendingRequests<Client>;
  readonly #open: OpenRequests;
  readonly #repair: ReadRepair;
  readonly #quorumRequests: QuorumRequests<Client>;
  readonly #atomic: AtomicRequests;
  readonly #updates: UpdateCoordinator;
  /** Slots from here on are those of OpenRequests. */
  readonly #firstOpenSlot: number;

  constructor(options: RequestsOptions<Client>) {
    this.#options = options;
    this.#firstOpenSlot = options.limits.requestsMax;
    const { limits, consistency, random } = options;
    const isStrict = consistency === 'strict';
    const table = new RequestTable<Client>(limits.requestsMax, random);
    this.#open = new OpenRequests({
      firstSlot: this.#firstOpenSlot,
      random,
      lingeringMax: limits.lingeringMax,
      lingerMs: limits.lingerMs,
    });
    const held = new HeldBytes(limits.quorumValueBytesMax);
    this.#repair = new ReadRepair({ open: this.#open, held, ...options, limits: limits.repair });

    const parts = {
      open: this.#open,
      held,
      repair: this.#repair,
      isStrict,
      timeoutMs: limits.requestTimeoutMs,
      hedgeMs: limits.hedgeMs,
      requestsMax: limits.quorumRequestsMax,
      updatesMax: limits.quorumRequestsMax,
      ...options,
    };
    this.#atomic = new AtomicRequests(parts);
    this.#quorumRequests = new QuorumRequests({ finish: options.finishQuorumRequest, ...parts });
    this.#updates = new UpdateCoordinator(parts);
    this.updateForwarder = new UpdateForwarder({
      run: (...update) => this.#updates.run(...update),
      ...parts,
    });

    const replies = new RequestReplies(options.replies, options.wallMs);
    const bytes = new RequestBytes(limits.keptBytesMax);
    this.#fallbackRetries = new FallbackRetries({ table, bytes, ...parts });
    this.#pending = new PendingRequests({
      table,
      replies,
      nowMs: options.nowMs,
      timeoutMs: limits.requestTimeoutMs,
      fallbackRetries: this.#fallbackRetries,
      fullDisks: options.fullDisks,
      lingeringMax: Math.min(limits.lingeringMax, limits.requestsMax >> 3),
      lingerMs: limits.lingerMs,
    });
    this.coordinator = new Coordinator({
      isStrict,
      ...options,
      fallbackRetries: this.#fallbackRetries,
      atomic: consistency === 'atomic' ? this.#atomic : undefined,
      replies,
      pending: this.#pending,
    });
  }

  /** A get that names its own quorum. */
  get(client: Client, ticket: number, key: ByteRange, quorum: QuorumParameters): void {
    if (quorum.consistency !== 'atomic') this.#quorumRequests.get(client, ticket, key, quorum);
    else this.#atomic.get(key, this.#replyAdapter(client, ticket), atomicOptions(quorum));
  }

  /** A put that names its own quorum; without a value, a delete. */
  write(
    client: Client,
    ticket: number,
    key: ByteRange,
    quorum: QuorumParameters,
    value: ByteRange | undefined,
  ): void {
    if (quorum.consistency !== 'atomic') this.#quorumRequests.write(client, ticket, key, quorum, value);
    else this.#atomic.write(key, recordOf(value), this.#replyAdapter(client, ticket), atomicOptions(quorum));
  }

  #replyAdapter(client: Client, ticket: number): QuorumReplyAdapter {
    const { wallMs, finishQuorumRequest } = this.#options;
    return new QuorumReplyAdapter(wallMs, (outcome) => finishQuorumRequest(client, ticket, outcome));
  }

  /**
   * Runs a conditional update at the member that coordinates the key. Not for clusters whose plain requests are
   * atomic.
   */
  update(key: ByteRange, update: ConditionalUpdate, done: (outcome: UpdateOutcome) => void): void {
    const { self } = this.#options;
    const member = this.#updates.coordinatorOf(key) ?? self;
    if (member === self) this.#updates.run(key, update, done);
    else this.updateForwarder.forward(member, key, update, done);
  }

  /** Notes a key for read repair: its replicas differ, or one of them is damaged. */
  repair(key: ByteRange): void {
    this.#repair.note(key);
  }

  /** A vnode has stored a write or refused it, as the message's flags say. */
  onPutAck(member: number, ref: RequestRef, partition: number, flags: number): void {
    if ((flags & flagDiskFull) !== 0) this.#options.fullDisks.add(member);
    const isOk = (flags & flagFailed) === 0;
    const existed = (flags & flagExisted) !== 0;
    if (ref.slot >= this.#firstOpenSlot) this.#open.onPutAck(member, ref, partition, isOk, existed);
    else this.#pending.onPutAck(member, ref, partition, isOk, existed, (flags & flagUncertain) !== 0);
  }

  /** A vnode has replied to a get; `record` is undefined if it could not read the key. */
  onGetReply(
    member: number,
    ref: RequestRef,
    partition: number,
    isFound: boolean,
    record: RecordView | undefined,
  ): void {
    const requests = ref.slot >= this.#firstOpenSlot ? this.#open : this.#pending;
    requests.onGetReply(member, ref, partition, isFound, record);
  }

  memberDown(member: number): void {
    this.#pending.memberDown(member);
    this.#open.memberDown(member);
    this.updateForwarder.memberDown(member);
  }

  memberUp(member: number): void {
    this.#open.memberUp(member);
  }

  tick(nowMs: number): void {
    this.#pending.tick(nowMs);
    this.#open.tick(nowMs);
    this.#updates.tick(nowMs);
    this.updateForwarder.tick(nowMs);
    this.#repair.tick(nowMs);
  }

  /** Requests that wait for replies. */
  get waiting(): number {
    return this.#pending.waiting + this.#open.waiting + this.updateForwarder.waiting;
  }

  /** For INFO and metrics, as name and value. */
  counters(): readonly (readonly [name: string, value: number])[] {
    return [
      ['requests_waiting', this.waiting],
      ['late_replies', this.#pending.lateReplies + this.#open.lateReplies],
      ['requests_redirected_total', this.#fallbackRetries.retried],
      ['read_repairs_total', this.#repair.repaired],
      ['read_repairs_queued', this.#repair.queued],
      ['read_repairs_dropped_total', this.#repair.dropped],
    ];
  }
}

/** The replicas that reply to an atomic request are distinct members and primaries: the highest number covers all. */
function atomicOptions({
  needed,
  isNeededNamed,
  primaries,
  nodes,
  timeoutMs,
}: QuorumParameters): AtomicOptions {
  return { needed: Math.max(isNeededNamed ? needed : 0, primaries, nodes), timeoutMs };
}
