// Whether a Redis server is a node of a cluster. Everything else that speaks RESP, a single server or a proxy, says no in its own
// way: by an error, another reply, silence, or the end of the connection.
import { askServer, NoAnswerError, type ServerAccess } from '../resp/ask-server.js';
import { ErrorReply } from '../resp/reply-value.js';
import { placeOf } from '../wire/connect-errors.js';
import { UnreachableError } from '../wire/connection.js';
import { type NodeEndpoint, type Shard, shardsOf } from './slot-map.js';

const questionTimeoutMs = 5000;

interface FoundCluster {
  readonly shards: readonly Shard[];
  /** The node that gave the map. */
  readonly from: NodeEndpoint;
}

/**
 * The cluster, from the first endpoint that can be reached; undefined if that is none. Rejects with an error of one sentence when no
 * endpoint can be reached, one refuses the login or is a Sentinel, or the cluster has no slots yet.
 */
export async function findCluster(
  endpoints: readonly NodeEndpoint[],
  access: ServerAccess,
): Promise<FoundCluster | undefined> {
  let unreachable: Error | undefined;
  for (const from of endpoints) {
    try {
      const [reply = null] = await askServer({
        ...from,
        ...access,
        timeoutMs: questionTimeoutMs,
        questions: [['CLUSTER', 'SLOTS']],
      });
      if (reply instanceof ErrorReply && /unknown command/i.test(reply.text))
        await refuseSentinel(from, access);
      const shards = shardsOf(reply, from);
      if (shards === undefined) return undefined;
      if (shards.length > 0) return { shards, from };
      throw new Error(
        `${placeOf(from)} is a node of a Redis Cluster that has no slots yet; create the cluster first (redis-cli --cluster create)`,
      );
    } catch (error) {
      if (error instanceof NoAnswerError) return undefined;
      if (!(error instanceof UnreachableError)) throw error;
      unreachable ??= error;
    }
  }
  throw unreachable ?? new Error('no endpoint was given');
}

/** A Sentinel knows neither CLUSTER nor any command of a load. */
async function refuseSentinel(endpoint: NodeEndpoint, access: ServerAccess): Promise<void> {
  const [role] = await askServer({
    ...endpoint,
    ...access,
    timeoutMs: questionTimeoutMs,
    questions: [['ROLE']],
  });
  if (Array.isArray(role) && role[0] === 'sentinel')
    throw new Error(
      `${placeOf(endpoint)} is a Redis Sentinel, which has no keys; name the master with --endpoint: SENTINEL GET-MASTER-ADDR-BY-NAME gives its address`,
    );
}
