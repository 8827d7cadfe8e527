/** A cluster in which some members have a full disk. */
import { describe, expect, it } from 'vitest';
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from '../testing/simulation/cluster/simulated-cluster.js';

const keys = Array.from({ length: 200 }, (_, i) => `key${i}`);

function clusterOf(options: Partial<SimulatedClusterOptions>): SimulatedCluster {
  // 16 partitions do not divide evenly among 3 members, so some keys have two of their primaries on one member.
  const cluster = new SimulatedCluster({ nodes: 3, ringSize: 16, seed: 3, syncMs: () => 2, ...options });
  cluster.form();
  return cluster;
}

function repliesTo(cluster: SimulatedCluster, node: number, commands: readonly string[][]): string[] {
  const client = cluster.client(node);
  for (const command of commands) client.send(...command);
  cluster.run(1000);
  expect(client.replies).toHaveLength(commands.length);
  return client.replies;
}

const setAll = (value: string, ...options: string[]) => keys.map((key) => ['SET', key, value, ...options]);
const getAll = keys.map((key) => ['GET', key]);

describe('a cluster with a full member', () => {
  it.each([0, 1, 2])(
    'takes every write through every node while member %i is full',
    { tags: 'slow' },
    (full) => {
      const cluster = clusterOf({});
      repliesTo(cluster, 0, setAll('old'));
      cluster.disks[full]!.isFull = true;
      for (const node of [0, 1, 2])
        for (const options of [[], ['XX']]) {
          const value = `via${node}${options}`;
          expect(new Set(repliesTo(cluster, node, setAll(value, ...options)))).toEqual(new Set(['OK']));
          expect(new Set(repliesTo(cluster, full, getAll))).toEqual(new Set([value]));
        }
    },
  );

  it.each([
    { quorum: { n: 1, r: 1, w: 1 }, full: [1] },
    { quorum: { n: 3, r: 1, w: 3 }, full: [1] },
    { quorum: { n: 3, r: 2, w: 2 }, full: [1, 2] },
  ])('acknowledges no write that a read could miss: %j', { tags: 'slow' }, ({ quorum, full }) => {
    for (const options of [[], ['XX']]) {
      const cluster = clusterOf({ nodes: 5, quorum });
      repliesTo(cluster, 0, setAll('old'));
      for (const node of full) cluster.disks[node]!.isFull = true;
      const replies = repliesTo(cluster, 0, setAll('new', ...options));
      const failures = replies.filter((reply) => reply !== 'OK');
      expect(failures.length).toBeGreaterThan(0);
      for (const failure of failures) expect(failure).toContain('disk full on node');
      const read = repliesTo(cluster, 1, getAll);
      expect(keys.filter((_, i) => replies[i] === 'OK' && read[i] !== 'new')).toEqual([]);
    }
  });

  it.each(['strict', 'atomic'] as const)(
    'counts no fallback for %s writes, and names the disk',
    (consistency) => {
      const cluster = clusterOf({ consistency });
      cluster.disks[2]!.isFull = true;
      const failures = repliesTo(cluster, 0, setAll('v')).filter((reply) => reply !== 'OK');
      expect(failures.length).toBeGreaterThan(0);
      for (const failure of failures) expect(failure).toMatch(/^UNCERTAIN .*disk full on node3@/);
    },
  );

  it('reports the disk in ring-status, the health check and a metric until there is space again', () => {
    const cluster = clusterOf({});
    const report = () => {
      cluster.run(1000);
      return {
        status: JSON.parse(repliesTo(cluster, 0, [['RKV.RING-STATUS', 'JSON']])[0]!).diskFull,
        unready: cluster.node(2).unreadyBecause,
        metric: new Map(cluster.node(2).counters()).get('disk_full'),
      };
    };
    cluster.disks[2]!.isFull = true;
    expect(report()).toEqual({ status: [cluster.node(2).name], unready: 'the disk is full', metric: 1 });
    cluster.disks[2]!.isFull = false;
    expect(report()).toEqual({ status: [], unready: undefined, metric: 0 });
  });
});
