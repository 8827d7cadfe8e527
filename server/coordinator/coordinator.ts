/**
 * Coordinates plain requests: finds the vnodes of a key, reads and writes the local ones directly and the others over
 * links. PendingRequests counts the replies. A request that cannot succeed is refused before anything is sent.
 *
 * Sloppy, fallbacks take the place of members whose links are down, and count; strict, only primaries do; atomic
 * requests go to AtomicRequests. Hinted handoff returns to the primaries the records that fallbacks took.
 *
 * A request for which local vnodes are enough ends at once, without a slot and without an allocation. Where writes
 * are durable only after a while, the replies of local vnodes come through the gate, as if from another member.
 */
import type { ByteRange } from '../byte-range.js';
import { flagExisted } from '../protocol/index.js';
import { PreferenceList } from '../ring/index.js';
import {
  emptyRecordView,
  type HybridClock,
  neverExpires,
  type RecordView,
  versionBytes,
} from '../storage/index.js';
import { recordOf } from '../storage/record.js';
import {
  appliedExisted,
  type NodeVnodes,
  readFailed,
  readFound,
  readNotDurable,
  readReplyFlags,
  refused,
} from '../vnode/index.js';
import { type AtomicRequests, PlainReplyAdapter } from './atomic-requests.js';
import type { FallbackRetries } from './fallback-retries.js';
import type { FullDisks } from './full-disks.js';
import type { PendingRequests } from './pending-requests.js';
import { replicasMax } from './quorum.js';
import type { ReplicaMessages } from './replica-round.js';
import { storageFull, storageRefused, tooFewReachable, tooManyRequests } from './request-failure.js';
import type { RequestOrigin, RequestReplies } from './request-outcome.js';
import type { RingHolder } from './request-ring.js';

export interface CoordinatorOptions<Client> {
  /** The number of this member. */
  self: number;
  rings: RingHolder;
  /** 1 for each member that can be reached now; kept up to date by the owner. */
  isUp: Uint8Array;
  fullDisks: FullDisks;
  /** Only primaries count. */
  isStrict: boolean;
  /** Takes all requests, if the cluster's consistency is atomic. */
  atomic: AtomicRequests | undefined;
  vnodes: NodeVnodes;
  clock: HybridClock;
  messages: ReplicaMessages;
  replies: RequestReplies<Client>;
  pending: PendingRequests<Client>;
  fallbackRetries: FallbackRetries;
}

export class Coordinator<Client> {
  readonly #options: CoordinatorOptions<Client>;
  readonly #list = new PreferenceList(replicasMax);
  /** How many partitions the list is for, some of which may have nobody. */
  #span = 0;
  /** The record being written, and the one found in a local vnode. */
  readonly #written = emptyRecordView();
  readonly #found: RecordView = emptyRecordView();

  constructor(options: CoordinatorOptions<Client>) {
    this.#options = options;
    this.#written.version = Buffer.alloc(versionBytes);
  }

  /** Gets the newest record of r members. */
  get(origin: RequestOrigin<Client>, key: ByteRange): void {
    const { rings, atomic, replies } = this.#options;
    const { n, r } = rings.current.quorum;
    if (atomic !== undefined) atomic.get(key, new PlainReplyAdapter(replies, origin));
    else this.#get(origin, key, n, r);
  }

  /** Gets the record of the key's first vnode. */
  getFirst(origin: RequestOrigin<Client>, key: ByteRange): void {
    this.#get(origin, key, 1, 1);
  }

  /** Stores a value under a new version. It expires at `expiresMs`, see storage/version.ts. */
  put(origin: RequestOrigin<Client>, key: ByteRange, value: ByteRange, expiresMs: number): void {
    const { atomic, replies } = this.#options;
    if (atomic !== undefined) {
      atomic.write(key, recordOf(value, expiresMs), new PlainReplyAdapter(replies, origin));
      return;
    }
    const record = this.#written;
    record.tombstone = false;
    record.value = value.bytes;
    record.valueStart = value.start;
    record.valueEnd = value.end;
    record.expiresMs = expiresMs;
    this.#write(origin, key);
  }

  /** Stores a tombstone under a new version. */
  delete(origin: RequestOrigin<Client>, key: ByteRange): void {
    const { atomic, replies } = this.#options;
    if (atomic !== undefined) {
      atomic.write(key, recordOf(undefined), new PlainReplyAdapter(replies, origin));
      return;
    }
    const record = this.#written;
    record.tombstone = true;
    record.value = nothing;
    record.valueStart = 0;
    record.valueEnd = 0;
    record.expiresMs = neverExpires;
    this.#write(origin, key);
  }

  #get(origin: RequestOrigin<Client>, key: ByteRange, n: number, r: number): void {
    const { self, pending, fallbackRetries } = this.#options;
    const list = this.#list;
    const needed = this.#select(key, n, r);
    if (needed === 1) {
      // One reply is enough, so the first local vnode gives it, wherever it stands in the list. Primaries come first,
      // and a fallback does not know what they have.
      for (let i = 0; i < list.count; i++) {
        if (list.members[i] !== self) continue;
        if (list.isPrimary[i] !== list.isPrimary[0]) break;
        if (this.#getLocal(origin, key, list.partitions[i]!)) return;
        break;
      }
    }
    if (this.#isRefused(origin, needed)) return;
    const slot = pending.begin(origin, needed, false);
    fallbackRetries.keep(slot, this.#span, key, undefined);
    this.#sendGets(slot, key);
    pending.check(slot);
  }

  /** Replies from a local vnode; false if it cannot read the key, or not yet. */
  #getLocal(origin: RequestOrigin<Client>, key: ByteRange, partition: number): boolean {
    const { self, vnodes, replies } = this.#options;
    const record = this.#found;
    const outcome = vnodes.at(partition).read(key.bytes, key.start, key.end, record);
    if (outcome > readFound) return false;
    replies.read(origin, outcome === readFound, record, self, partition);
    return true;
  }

  #sendGets(slot: number, key: ByteRange): void {
    const { self, messages, vnodes, pending } = this.#options;
    const list = this.#list;
    const record = this.#found;
    const ref = pending.refOf(slot);
    for (let i = 0; i < list.count; i++) {
      const member = list.members[i]!;
      const partition = list.partitions[i]!;
      const entry = pending.expect(slot, member, partition, list.isPrimary[i]!);
      if (member !== self) {
        messages.sendGet(member, ref, partition, key, 0);
        continue;
      }
      const outcome = vnodes.at(partition).read(key.bytes, key.start, key.end, record);
      if (outcome === readFailed) pending.noteUnreadable(slot, entry);
      else if (outcome < readNotDurable) pending.keepRead(slot, entry, outcome === readFound, record);
      else vnodes.gate!.holdGetReply(self, ref, partition, readReplyFlags(outcome, record), record);
    }
  }

  #write(origin: RequestOrigin<Client>, key: ByteRange): void {
    const { self, rings, clock, pending, vnodes, fallbackRetries } = this.#options;
    const { quorum } = rings.current;
    const list = this.#list;
    const needed = this.#select(key, quorum.n, quorum.w);
    if (vnodes.gate === undefined && needed === 1 && list.count === 1 && list.members[0] === self) {
      clock.next(this.#written.version, 0);
      this.#writeLocal(origin, key, list.partitions[0]!);
      return;
    }
    if (this.#isRefused(origin, needed)) return;
    clock.next(this.#written.version, 0);
    const slot = pending.begin(origin, needed, true);
    fallbackRetries.keep(slot, this.#span, key, this.#written);
    this.#sendPuts(slot, key);
    pending.check(slot);
  }

  #writeLocal(origin: RequestOrigin<Client>, key: ByteRange, partition: number): void {
    const { self, vnodes, replies } = this.#options;
    const vnode = vnodes.at(partition);
    const result = vnode.apply(key.bytes, key.start, key.end, this.#written);
    if (result === refused) replies.failed(origin, vnode.wasFull ? storageFull : storageRefused);
    else replies.stored(origin, this.#written, result === appliedExisted, self, partition);
  }

  #sendPuts(slot: number, key: ByteRange): void {
    const { self, messages, vnodes, pending } = this.#options;
    const list = this.#list;
    const ref = pending.refOf(slot);
    for (let i = 0; i < list.count; i++) {
      const member = list.members[i]!;
      const partition = list.partitions[i]!;
      const entry = pending.expect(slot, member, partition, list.isPrimary[i]!);
      if (member !== self) {
        messages.sendPut(member, ref, partition, key, this.#written);
        continue;
      }
      const vnode = vnodes.at(partition);
      const result = vnode.apply(key.bytes, key.start, key.end, this.#written);
      if (result === refused) {
        if (vnode.wasFull && vnodes.gate !== undefined) this.#options.fullDisks.add(self);
        pending.noteFailed(entry);
      } else if (vnodes.gate === undefined) pending.noteStored(slot, entry, result === appliedExisted);
      else vnodes.gate.holdPutAck(self, ref, partition, result === appliedExisted ? flagExisted : 0);
    }
  }

  /** Fills the preference list, and returns how many distinct members must reply. */
  #select(key: ByteRange, n: number, needed: number): number {
    const { rings, isUp, isStrict } = this.#options;
    const { placement, lists, spans, distinctOwners, quorum } = rings.current;
    const list = this.#list;
    const position = placement.position(key.bytes, key.start, key.end);
    this.#span = n < quorum.n ? n : spans[position]!;
    lists.select(position, this.#span, isUp, list);
    // Primaries come first.
    if (isStrict) while (list.count > 0 && list.isPrimary[list.count - 1] === 0) list.count--;
    const possible = distinctOwners[position]!;
    return needed < possible ? needed : possible;
  }

  /** Fails a request that cannot succeed now. */
  #isRefused(origin: RequestOrigin<Client>, needed: number): boolean {
    const { pending, replies } = this.#options;
    const members = distinctMembers(this.#list);
    if (members < needed) {
      replies.failed(origin, tooFewReachable(members, needed, 'members'));
      return true;
    }
    if (pending.isFull) {
      replies.failed(origin, tooManyRequests(pending.capacity));
      return true;
    }
    return false;
  }
}

function distinctMembers(list: PreferenceList): number {
  let members = 0;
  for (let i = 0; i < list.count; i++) {
    let isFirst = true;
    for (let before = 0; before < i; before++) if (list.members[before] === list.members[i]) isFirst = false;
    if (isFirst) members++;
  }
  return members;
}

const nothing = Buffer.alloc(0);
