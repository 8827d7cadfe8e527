// Notices a cluster node that has stopped replying without closing its connections, such as a frozen process.
// Nothing else would make the client reload the slot map before its requests time out.
import type { RespConnection } from '../resp/connection.js';

/** The interval at which `StallWatch.check` is to be called. */
export const stallCheckMs = 250;
/**
 * During a manual failover, the old master holds its requests and is briefly missing from the map. It then
 * redirects them, so they must not be given up at the first check.
 */
const unlistedChecksMax = 2;

type Connection = Pick<RespConnection, 'awaitsReply' | 'readCount'>;

export class StallWatch {
  /** Whether the node has owed a reply, and sent nothing, between the last two checks. */
  isStalled = false;
  readonly #connections: readonly Connection[];
  /** The total `readCount` at the last check, or -1 if no reply was due then. */
  #readCount = -1;
  #unlistedChecks = 0;

  constructor(connections: readonly Connection[]) {
    this.#connections = connections;
  }

  /** `isListed` says whether the slot map has the node. Returns true if its requests should be given up. */
  check(isListed: boolean): boolean {
    const connections = this.#connections;
    const readCount = connections.some(({ awaitsReply }) => awaitsReply)
      ? connections.reduce((sum, connection) => sum + connection.readCount, 0)
      : -1;
    this.isStalled = readCount >= 0 && readCount === this.#readCount;
    this.#readCount = readCount;
    this.#unlistedChecks = this.isStalled && !isListed ? this.#unlistedChecks + 1 : 0;
    return this.#unlistedChecks >= unlistedChecksMax;
  }
}
