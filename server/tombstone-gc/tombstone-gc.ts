/**
 * Tombstone garbage collection on one node. The node votes on tombstones that other members want to delete,
 * coordinates the deletion of tombstones in the partitions it owns (`TombstoneReaper`), and turns expired
 * values into tombstones.
 */
import type { NodeName } from '../ring/index.js';
import { neverExpires } from '../storage/index.js';
import { type TransferMessage, transferMessageKind } from '../transfer/transfer-message.js';
import type { VnodeTable } from '../vnode/index.js';
import {
  type ReapReply,
  type ReapRequest,
  ReapVotes,
  type ReapVotesOptions,
  readReapReply,
  readReapRequest,
  reapReplyContent,
  reapRequestContent,
} from './reap-votes.js';
import { TombstoneReaper, type TombstoneReaperOptions } from './tombstone-reaper.js';

interface TombstoneGcOptions extends ReapVotesOptions, Omit<TombstoneReaperOptions, 'request' | 'isQuiet'> {
  send(to: NodeName, message: TransferMessage): void;
  /** Calls `done` once all changes so far are durable, or with an error. */
  sync(done: (error?: Error) => void): void;
}

export class TombstoneGc {
  readonly #options: TombstoneGcOptions;
  readonly #votes: ReapVotes;
  readonly #reaper: TombstoneReaper;
  readonly #expiredValues: ExpiredValues;

  constructor(options: TombstoneGcOptions) {
    this.#options = options;
    this.#votes = new ReapVotes(options);
    this.#reaper = new TombstoneReaper({
      request: (member, id, request) => this.#request(member, id, request),
      ...options,
      isQuiet: () => this.#votes.stamp() !== undefined,
    });
    this.#expiredValues = new ExpiredValues({ ringSize: options.ring.ringSize, ...options });
  }

  /** Returns name-value pairs for INFO. */
  counters(): readonly (readonly [name: string, value: number])[] {
    return [
      ['tombstones_reaped', this.#votes.reaped],
      ['ended_values_reclaimed', this.#expiredValues.reclaimed],
    ];
  }

  ringChanged(): void {
    this.#reaper.reset();
  }

  memberDown(): void {
    this.#votes.memberDown();
    this.#reaper.reset();
  }

  /** Handles another member's message. Returns false if it is not about tombstones. */
  onMessage(from: NodeName, fromIncarnation: number, message: TransferMessage): boolean {
    const { incarnation, send } = this.#options;
    if (message.kind === transferMessageKind.reapReply) {
      const reply = message.incarnation === incarnation ? readReapReply(message.content) : undefined;
      if (reply !== undefined) this.#reaper.onReply(from, message.id, reply);
      return true;
    }
    if (message.kind !== transferMessageKind.reapRequest) return false;
    const request = message.incarnation === fromIncarnation ? readReapRequest(message.content) : undefined;
    if (request?.reaps === true) this.#votes.reap(request.records, request.stamp);
    else if (request !== undefined)
      this.#check(request.records, (reply) =>
        send(from, { ...message, kind: transferMessageKind.reapReply, content: reapReplyContent(reply) }),
      );
    return true;
  }

  step(): void {
    this.#expiredValues.step();
    this.#reaper.step();
  }

  #request(member: NodeName, id: number, request: ReapRequest): void {
    const { self, incarnation, send } = this.#options;
    if (member !== self)
      send(member, {
        kind: transferMessageKind.reapRequest,
        position: 0,
        id,
        incarnation,
        content: reapRequestContent(request),
      });
    else if (request.reaps) this.#votes.reap(request.records, request.stamp);
    else this.#check(request.records, (reply) => this.#reaper.onReply(self, id, reply));
  }

  /**
   * Votes on the tombstones. The vote is sent only once all local changes are durable, because a power loss
   * could otherwise undo a delete and bring an older record back.
   */
  #check(records: Buffer, done: (reply: ReapReply) => void): void {
    const reply = this.#votes.check(records);
    if ('why' in reply) done(reply);
    else this.#options.sync((error) => done(error === undefined ? reply : { why: 'the disk has failed' }));
  }
}

/** Records read per tick. */
const scanRecords = 250;
/** The pause between two scans of all vnodes. A longer pause saves work when values expire constantly. */
const restMs = 5000;

interface ExpiredValuesOptions {
  readonly ringSize: number;
  readonly vnodes: VnodeTable;
  /** How long an expired value is kept before it becomes a tombstone. With 0, it is kept forever. */
  graceMs(): number;
  nowMs(): number;
  wallMs(): number;
}

/**
 * Frees the space of expired values. Each node replaces the expired values in its vnodes with tombstones of
 * the same version, even if other members are down. The tombstone hides older records just as the value did,
 * and is later deleted like any other tombstone.
 *
 * A value is only replaced after the grace period. By then it has expired on every member's clock, so it
 * makes no difference whether a member has the value or the tombstone. Each vnode tracks its earliest expiry
 * time, so the scan skips vnodes that have nothing to replace.
 */
export class ExpiredValues {
  /** Counts the values turned into tombstones. */
  reclaimed = 0;
  readonly #options: ExpiredValuesOptions;
  #scanAtMs = 0;
  /** The vnode being scanned, and the last key read from it, if any. */
  #position = 0;
  #after: Buffer | undefined;

  constructor(options: ExpiredValuesOptions) {
    this.#options = options;
  }

  step(): void {
    const { ringSize, vnodes, graceMs, nowMs, wallMs } = this.#options;
    if (graceMs() === 0 || nowMs() < this.#scanAtMs) return;
    const expiredMs = wallMs() - graceMs();
    for (; this.#position < ringSize; this.#position++) {
      const vnode = vnodes.existing(this.#position);
      const hasBegun = this.#after !== undefined;
      if (vnode === undefined || (!hasBegun && vnode.firstExpiryMs > expiredMs)) {
        this.#after = undefined;
        continue;
      }
      // The scan and any concurrent writes recompute the earliest expiry.
      if (!hasBegun) vnode.firstExpiryMs = Number.POSITIVE_INFINITY;
      this.#scanSome(this.#position, expiredMs);
      if (this.#after === undefined) this.#position++;
      return;
    }
    this.#position = 0;
    this.#scanAtMs = nowMs() + restMs;
  }

  #scanSome(position: number, expiredMs: number): void {
    const vnode = this.#options.vnodes.at(position);
    const expired: Buffer[] = [];
    let last: Buffer | undefined;
    const hasMore = vnode.storage.scan(this.#after, scanRecords, (key, { tombstone, expiresMs }) => {
      last = key;
      if (tombstone || expiresMs === neverExpires) return;
      if (expiresMs <= expiredMs) expired.push(Buffer.from(key));
      else vnode.firstExpiryMs = Math.min(vnode.firstExpiryMs, expiresMs);
    });
    // The key is a view into the storage, so copy it before a write can change it.
    this.#after = hasMore && last !== undefined ? Buffer.from(last) : undefined;
    const before = this.reclaimed;
    for (const key of expired) if (vnode.expire(key, expiredMs)) this.reclaimed++;
    if (this.reclaimed === before) return;
    // Sync the new tombstones, because only durable tombstones may be garbage collected.
    vnode.storage.sync((error) => {
      if (error !== undefined) vnode.firstExpiryMs = 0;
    });
  }
}
