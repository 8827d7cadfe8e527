/**
 * Reads all keys of the cluster, or those from a cursor on, in the order of their points on the ring. Every member
 * that is up gets a request for each range (a responsible partition, or the rest of one), so that keys are found
 * wherever they are: at primaries, at fallbacks that wait to return them, at either end of a transfer. The replies
 * are merged by version.
 *
 * Invariant: a read is complete or fails. It waits for all members, so that one that came back empty hides no keys;
 * and a range is known when so many of its primaries have replied that one of them has any acknowledged write (n - w
 * + 1).
 *
 * A cursor is a point: it stays valid on every node, whatever happens to members and ring in between. A key that
 * exists all the time is returned exactly once.
 */
import type { RequestRef } from '../protocol/index.js';
import { pointMax } from '../ring/index.js';
import { isExpired } from '../storage/index.js';
import {
  type CoverageLimits,
  mergePages,
  type Page,
  type PageEntry,
  type RangeCount,
  type RangeReply,
  type RangeRequest,
} from './page.js';

export interface CoverageReadsOptions {
  readonly limits: CoverageLimits;
  readonly nowMs: () => number;
  /** The wall clock, by which keys expire. */
  readonly wallMs: () => number;
  readonly random: () => number;
  /** Changes whenever partitions change their owners. */
  readonly epoch: () => number;
  /** The partitions of the ring. */
  readonly ringSize: () => number;
  /** The last point of the partition that a point belongs to. */
  readonly lastPointOfPartition: (point: number) => number;
  /** The members that can be reached now, this one included. */
  readonly membersUp: () => number[];
  /** The primaries of the partition at a point, and how many of them must reply. */
  readonly primariesOf: (point: number) => { readonly members: ReadonlySet<number>; readonly needed: number };
  /** Sends a request to a member; its reply comes to `onReply`, now or later, or never. */
  readonly request: (member: number, ref: RequestRef, request: RangeRequest) => void;
}

/** Receives the keys of a read. Its methods are called one at a time, and none after `ended` or `failed`. */
export interface CoverageConsumer {
  /**
   * The live keys up to a point, each once, in the order of their points. Return `more` to get the next ones, `stop`
   * to end the read, or `wait` to get them after a call of the function that `begin` returned.
   */
  page(keys: readonly PageEntry[], covered: number, visited: number): 'more' | 'stop' | 'wait';
  /** The number of live keys in one more range; instead of pages, where members agree. */
  counted?(live: number): void;
  /** The read is complete. */
  ended(): void;
  /** The first word is a code, as in replies. The keys so far are right, but others are missing. */
  failed(text: string): void;
}

interface CoverageQuery {
  readonly from: number;
  readonly pattern: Buffer | undefined;
  /** The most keys to read for a page of a range. */
  readonly visitedMax: number;
  readonly counts: boolean;
  /** Ranges to begin with; more are read at once as they turn out to be small. */
  readonly rangesFirst: number;
}

/** A read that is under way. */
interface Read {
  readonly query: CoverageQuery;
  readonly consumer: CoverageConsumer;
  /** In the order of their points: the first is the next to be delivered. */
  readonly ranges: RangeRead[];
  /** Where the next range begins. */
  front: number;
  rangesMax: number;
  isWaiting: boolean;
  isAdvancing: boolean;
  isOver: boolean;
}

export class CoverageReads {
  readonly #options: CoverageReadsOptions;
  readonly #reads = new Set<Read>();
  readonly #bySlot = new Map<number, { readonly read: Read; readonly range: RangeRead }>();
  readonly #generation: number;
  #nextSlot = 0;

  constructor(options: CoverageReadsOptions) {
    this.#options = options;
    this.#generation = Math.floor(options.random() * 0x1_0000_0000);
  }

  /** Reads that are not over. */
  get count(): number {
    return this.#reads.size;
  }

  /** Begins a read; returns the function that continues it after `wait`. */
  begin(query: CoverageQuery, consumer: CoverageConsumer): () => void {
    const { readsMax } = this.#options.limits;
    if (this.#reads.size >= readsMax) {
      consumer.failed(
        `BUSY ${readsMax} keyspace scans are running, which is this node's limit. Retry later.`,
      );
      return () => {};
    }
    const read: Read = {
      query,
      consumer,
      ranges: [],
      front: query.from,
      rangesMax: query.rangesFirst,
      isWaiting: false,
      isAdvancing: false,
      isOver: false,
    };
    this.#reads.add(read);
    this.#advance(read);
    return () => {
      read.isWaiting = false;
      this.#advance(read);
    };
  }

  /** Late and unexpected replies are dropped. */
  onReply(member: number, ref: RequestRef, reply: RangeReply): void {
    const found = ref.generation === this.#generation ? this.#bySlot.get(ref.slot) : undefined;
    if (found?.range.onReply(member, reply) === true) this.#onProgress(found.read, found.range);
  }

  memberDown(member: number): void {
    for (const { read, range } of [...this.#bySlot.values()])
      if (range.memberDown(member)) this.#onProgress(read, range);
  }

  /** Stops waiting for members that have not replied in time. */
  tick(nowMs: number): void {
    if (this.#bySlot.size === 0) return;
    for (const { read, range } of [...this.#bySlot.values()])
      if (range.expire(nowMs)) this.#onProgress(read, range);
  }

  /** A member has replied or failed: the next batch of members may get the request, or the range may be complete. */
  #onProgress(read: Read, range: RangeRead): void {
    this.#requestBatch(range);
    if (range.isDone) this.#advance(read);
  }

  /** Delivers keys and requests ranges, until there is something to wait for. */
  #advance(read: Read): void {
    if (read.isAdvancing) return;
    read.isAdvancing = true;
    while (!read.isOver && !read.isWaiting && this.#step(read));
    read.isAdvancing = false;
  }

  /** Does one thing; false if there is nothing to do now. */
  #step(read: Read): boolean {
    // Several at once, since they share messages.
    if (read.ranges.length <= read.rangesMax / 2 && read.front < pointMax) {
      while (read.ranges.length < read.rangesMax && read.front < pointMax)
        this.#request(read, read.ranges.length, read.front, read.query.counts);
      return true;
    }
    const [first] = read.ranges;
    if (first === undefined) {
      this.#end(read);
      read.consumer.ended();
      return true;
    }
    if (!first.isDone) return false;
    this.#drop(read, first);
    const failure = first.failure;
    if (first.epoch !== this.#options.epoch()) {
      // Keys may have moved from a member that replied later to one that replied before, and ranges may have changed.
      for (const range of [...read.ranges]) this.#drop(read, range);
      read.front = first.request.from;
    } else if (failure !== undefined) {
      this.#end(read);
      read.consumer.failed(failure);
    } else if (first.request.counts) this.#counted(read, first);
    else this.#deliver(read, first, mergePages(first.pages));
    return true;
  }

  /** If members have the same live keys, their count is right; otherwise the keys have to be merged. */
  #counted(read: Read, range: RangeRead): void {
    const live = range.agreedCount;
    if (live === undefined) {
      this.#request(read, 0, range.request.from, false);
      return;
    }
    this.#widen(read);
    read.consumer.counted?.(live);
  }

  /** Small ranges cost a round each: more of them are read at once. */
  #widen(read: Read): void {
    read.rangesMax = Math.min(read.rangesMax * 2, this.#options.limits.rangesMax);
  }

  #deliver(read: Read, range: RangeRead, page: Page): void {
    if (page.covered < range.request.to) {
      this.#request(read, 0, page.covered + 1, false);
      read.rangesMax = read.query.rangesFirst;
    } else this.#widen(read);
    const nowMs = this.#options.wallMs();
    const keys = page.entries.filter(
      ({ tombstone, expiresMs }) => !tombstone && !isExpired(expiresMs, nowMs),
    );
    const next = read.consumer.page(keys, page.covered, page.visited);
    if (next === 'stop') this.#end(read);
    else read.isWaiting = next === 'wait';
  }

  /** Begins with the range at a point; its place among the ranges is `at`. */
  #request(read: Read, at: number, from: number, counts: boolean): void {
    const { lastPointOfPartition, primariesOf, epoch, ringSize } = this.#options;
    const to = lastPointOfPartition(from);
    const { visitedMax, pattern } = read.query;
    const range = new RangeRead({
      request: { from, to, ringSize: ringSize(), visitedMax, pattern, counts },
      slot: this.#nextSlot,
      epoch: epoch(),
      primaries: primariesOf(from),
    });
    // 31 bits: LinkMessage reads slots as signed numbers.
    this.#nextSlot = (this.#nextSlot + 1) & 0x7fff_ffff;
    read.ranges.splice(at, 0, range);
    read.front = Math.max(read.front, to + 1);
    this.#bySlot.set(range.slot, { read, range });
    this.#requestBatch(range);
  }

  #requestBatch(range: RangeRead): void {
    const { membersUp, nowMs, limits, request } = this.#options;
    if (range.isDone) return;
    const ref = { slot: range.slot, generation: this.#generation };
    for (const member of range.nextBatch(membersUp(), nowMs() + limits.rangeTimeoutMs))
      request(member, ref, range.request);
  }

  #drop(read: Read, range: RangeRead): void {
    read.ranges.splice(read.ranges.indexOf(range), 1);
    this.#bySlot.delete(range.slot);
  }

  #end(read: Read): void {
    read.isOver = true;
    for (const range of [...read.ranges]) this.#drop(read, range);
    this.#reads.delete(read);
  }
}

interface RangeReadOptions {
  readonly request: RangeRequest;
  readonly slot: number;
  /** The ring's epoch at the beginning. */
  readonly epoch: number;
  readonly primaries: { readonly members: ReadonlySet<number>; readonly needed: number };
}

/** One range that is being read: the replies of members, and whether they are enough. */
export class RangeRead {
  readonly request: RangeRequest;
  readonly slot: number;
  readonly epoch: number;
  readonly pages: Page[] = [];
  readonly #counts: RangeCount[] = [];
  readonly #primaries: RangeReadOptions['primaries'];
  readonly #waiting = new Set<number>();
  #batches = 0;
  #deadlineMs = 0;
  #primariesReplied = 0;
  #reason: (RangeReply & { kind: 'failed' })['reason'] | 'down' = 'down';

  constructor({ request, slot, epoch, primaries }: RangeReadOptions) {
    this.request = request;
    this.slot = slot;
    this.epoch = epoch;
    this.#primaries = primaries;
  }

  /**
   * The members that get the request now, of those that are up. Those that are no primaries come first, and primaries
   * when these have replied: keys move from the former to the latter, and must not be missed in between.
   */
  nextBatch(membersUp: readonly number[], deadlineMs: number): number[] {
    if (this.#waiting.size > 0) return [];
    while (this.#batches < 2) {
      const isForPrimaries = ++this.#batches === 2;
      const batch = membersUp.filter((member) => this.#primaries.members.has(member) === isForPrimaries);
      for (const member of batch) this.#waiting.add(member);
      this.#deadlineMs = deadlineMs;
      if (batch.length > 0) return batch;
    }
    return [];
  }

  /** Whether all members have replied or failed. */
  get isDone(): boolean {
    return this.#waiting.size === 0 && this.#batches === 2;
  }

  /** Returns whether the reply was awaited. */
  onReply(member: number, reply: RangeReply): boolean {
    if (!this.#waiting.delete(member)) return false;
    if (reply.kind === 'failed') {
      this.#reason = reply.reason;
      return true;
    }
    // A page that ends before or behind the range would hide keys, or repeat them for ever.
    if (
      reply.kind === 'page' &&
      !(reply.page.covered >= this.request.from && reply.page.covered <= this.request.to)
    )
      return true;
    if (this.#primaries.members.has(member)) this.#primariesReplied++;
    if (reply.kind === 'page') this.pages.push(reply.page);
    else this.#counts.push(reply);
    return true;
  }

  /** Returns whether a reply of the member was awaited. */
  memberDown(member: number): boolean {
    return this.#waiting.delete(member);
  }

  /** Stops waiting at the deadline; returns whether any reply was awaited. */
  expire(nowMs: number): boolean {
    if (nowMs < this.#deadlineMs || this.#waiting.size === 0) return false;
    this.#waiting.clear();
    return true;
  }

  /** Once done: the error, if too few members have replied. */
  get failure(): string | undefined {
    const { needed } = this.#primaries;
    if (this.#reason === 'pattern') return 'ERR the pattern is too expensive to match; use fewer wildcards';
    if (this.#primariesReplied >= needed && this.pages.length + this.#counts.length > 0) return undefined;
    const cause = `only ${this.#primariesReplied} of the ${needed} required primaries returned the keys of a partition`;
    return this.#reason === 'busy'
      ? `BUSY ${cause}, because the others are busy with other scans. Retry later.`
      : `UNAVAILABLE ${cause}, so keys would be missing. Retry when more members are up.`;
  }

  /** Once done: the number of live keys, if all members that have any agree; else undefined. */
  get agreedCount(): number | undefined {
    const holding = this.#counts.filter(({ records }) => records > 0);
    const [first = { live: 0, digest: 0 }] = holding;
    const agrees = holding.every(
      ({ live, digest, isMixed }) => !isMixed && live === first.live && digest === first.digest,
    );
    return agrees ? first.live : undefined;
  }
}
