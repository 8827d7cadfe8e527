/**
 * Tracks whether this node has received the records that other members stored for it while it was away.
 * `CatchUp` polls the other members until none has a pending hinted handoff for this node. Reads are correct
 * without those records as long as all other members are up. But if another member restarts before this node
 * has caught up, that member may hold the only up-to-date replica.
 *
 * A node counts as having been away when it has just started, or when it could not reach any other member.
 */
import { resultDataOf, type SendRequest } from '../admin/peer-requests.js';
import { transferReportsSchema } from '../admin/transfer-verbs.js';
import type { NodeName } from '../ring/index.js';

interface CatchUpOptions {
  self: NodeName;
  /** Returns the other members, except those marked as down. */
  others(): readonly NodeName[];
  isUp(name: NodeName): boolean;
  request: SendRequest;
}

/** A shorter interval finishes sooner, but each poll makes a member inspect its partitions. */
const askEveryMs = 100;
/**
 * How many polls in a row must find no pending handoff. One is not enough, because a request that was in
 * flight when this node returned may still write to a fallback.
 */
const cleanRoundsMin = 2;

export class CatchUp {
  readonly #options: CatchUpOptions;
  #cleanRounds = 0;
  #isAsking = false;
  #askAtMs = 0;

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  /** Why records may be missing from this node, or undefined if it has caught up. */
  get missingBecause(): string | undefined {
    const { others, isUp } = this.#options;
    if (this.#cleanRounds >= cleanRoundsMin || others().length === 0) return undefined;
    const unseen = others().find((name) => !isUp(name));
    return unseen === undefined
      ? 'other members are still handing off the writes they stored for this node'
      : `${unseen} may hold records for this node but cannot be reached; if it will not be back soon, mark it as down`;
  }

  tick(nowMs: number): void {
    const { others, isUp } = this.#options;
    const all = others();
    if (all.length > 0 && !all.some(isUp)) this.#cleanRounds = 0;
    if (this.#cleanRounds >= cleanRoundsMin || this.#isAsking || nowMs < this.#askAtMs) return;
    if (all.length === 0 || !all.every(isUp)) return;
    this.#askAtMs = nowMs + askEveryMs;
    this.#ask(all);
  }

  #ask(members: readonly NodeName[]): void {
    const { self, request } = this.#options;
    let left = members.length;
    let isClean = true;
    this.#isAsking = true;
    for (const member of members)
      request(member, JSON.stringify({ verb: 'transfers' }), (reply) => {
        const report = transferReportsSchema.safeParse(resultDataOf(reply)).data;
        const isFor = report?.transfers.some(({ kind, to }) => kind === 'hinted' && to === self);
        if (isFor !== false) isClean = false;
        if (--left > 0) return;
        this.#isAsking = false;
        this.#cleanRounds = isClean ? this.#cleanRounds + 1 : 0;
      });
  }
}
