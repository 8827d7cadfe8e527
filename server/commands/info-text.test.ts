/** INFO has the fields that redis-cli --stat, exporters and clients read. */
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

function info(cluster: SimulatedCluster, ...sections: string[]): Map<string, string> {
  const client = cluster.client(0);
  client.send('INFO', ...sections);
  const lines = client.replies[0]!.split('\r\n').filter((line) => line.includes(':'));
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]));
}

it('counts client activity under the Redis field names', () => {
  const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
  const client = cluster.client(0);
  client.send('MSET', 'a', '1', 'b', '2', 'c', '3');
  client.send('DEL', 'c');
  for (const key of ['a', 'b', 'c']) client.send('GET', key);
  const first = info(cluster);
  expect(Object.fromEntries(first)).toMatchObject({
    total_connections_received: '2',
    total_commands_processed: '6',
    keyspace_hits: '2',
    keyspace_misses: '1',
    blocked_clients: '0',
    cluster_enabled: '0',
    loading: '0',
    db0: 'keys=2,expires=0,avg_ttl=0',
  });
  expect(Number(first.get('total_net_input_bytes'))).toBeGreaterThan(100);
  expect(Number(first.get('total_net_output_bytes'))).toBeGreaterThan(20);
  for (const name of ['used_memory', 'uptime_in_seconds', 'connected_clients', 'used_cpu_user'])
    expect(first.get(name), name).toMatch(/^[0-9.]+$/);
});

it('reports zero expiring keys only when that is true', () => {
  const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
  const client = cluster.client(0);
  client.send('SET', 'a', '1');
  expect(info(cluster).get('db0')).toBe('keys=1,expires=0,avg_ttl=0');
  client.send('SET', 'b', '1', 'EX', '100');
  expect(info(cluster).get('db0')).toBe('keys=2,avg_ttl=0');
});

it('reports commands per second', () => {
  const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
  const client = cluster.client(0);
  cluster.run(3000);
  for (let tenth = 0; tenth < 30; tenth++) {
    for (let i = 0; i < 5; i++) client.send('PING');
    cluster.run(100);
  }
  expect(Number(info(cluster, 'stats').get('instantaneous_ops_per_sec'))).toBeCloseTo(50, -1);
  cluster.run(3000);
  expect(info(cluster, 'stats').get('instantaneous_ops_per_sec')).toBe('0');
});
