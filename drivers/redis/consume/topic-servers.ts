// Finds the server that has a topic: the master of its slot, the Sentinels' master, or the only endpoint.
import { placeOf } from '../../wire/connect-errors.js';
import { findCluster } from '../cluster/find-cluster.js';
import { slotOfText } from '../cluster/key-slot.js';
import type { NodeEndpoint } from '../cluster/slot-map.js';
import type { GroupAccess } from '../resp/address-map.js';
import { type SentinelSettings, Sentinels } from '../sentinel/sentinels.js';
import type { TopicServer } from './resp-consumer.js';

interface Settings extends GroupAccess {
  readonly database: number | undefined;
  readonly sentinel: SentinelSettings | undefined;
}

export async function topicServers(
  endpoints: readonly NodeEndpoint[],
  { database = 0, sentinel, login, secure, addressMap }: Settings,
): Promise<(topic: string) => TopicServer> {
  const at = ({ host, port }: NodeEndpoint): TopicServer => ({ host, port, login, secure, database });
  if (sentinel !== undefined) {
    const sentinels = new Sentinels({ login, secure, addressMap, sentinel, endpoints, onMove: () => {} });
    const master = await sentinels.master().finally(() => sentinels.close());
    return () => at(master);
  }
  const cluster = await findCluster(endpoints, { login, secure, addressMap });
  if (cluster === undefined) {
    if (new Set(endpoints.map(placeOf)).size > 1)
      throw new Error('the endpoints are separate servers, which share no messages; name only one');
    return () => at(endpoints[0]!);
  }
  return (topic) => {
    const slot = slotOfText(topic);
    const shard = cluster.shards.find(({ ranges }) =>
      ranges.some(([from, to]) => from <= slot && slot <= to),
    );
    return at(shard?.master ?? cluster.from);
  };
}
