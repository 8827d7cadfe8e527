/**
 * Whether this node has what it should serve: the records that other members took for it while it was away. It asks each
 * of them for the transfers that wait there, until none is for this node. Reads need no such wait while all others are
 * up; but if the next member is restarted before, its copy may have been the newest.
 *
 * A node was away when it has just begun, and when it has reached no other member.
 */
import { resultDataOf, type SendRequest } from '../admin/peer-requests.js';
import { transferReportsSchema } from '../admin/transfer-verbs.js';
import type { NodeName } from '../ring/index.js';

interface CatchUpOptions {
  self: NodeName;
  /** The other members, without those that are marked as down. */
  others(): readonly NodeName[];
  isUp(name: NodeName): boolean;
  request: SendRequest;
}

/** Lower finds the end sooner, and costs each member a look at its partitions. */
const askEveryMs = 100;
/** A request that was under way when a member saw this node again may still leave a record at a fallback. */
const cleanRoundsMin = 2;

export class CatchUp {
  readonly #options: CatchUpOptions;
  #cleanRounds = 0;
  #isAsking = false;
  #askAtMs = 0;

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  /** Why records may be missing here; undefined if none are. */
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
