/** A member that lost its data and restarts with the same command, so it knows nothing about its cluster. */
import { describe, expect, it } from 'vitest';
import { admin, ask, commit, joinAll, names, settle } from '../testing/simulation/cluster/operators.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);

/** Creates three nodes that joined one by one, with keys. */
function joined(seed: number): SimulatedCluster {
  const cluster = new SimulatedCluster({ nodes: 3, seed, areAlone: true, syncMs: () => 1 });
  joinAll(cluster, 3);
  const client = cluster.client(0);
  for (const key of keys) client.send('SET', key, 'v');
  cluster.runUntil('all written', () => client.replies.length === keys.length);
  return cluster;
}

describe('a member that lost its data and starts standalone', () => {
  it('is readmitted and repaired by its cluster, whichever member it was', { tags: 'slow' }, () => {
    for (const lost of [0, 1, 2]) {
      const cluster = joined(lost + 1);
      cluster.wipe(lost);
      cluster.run(5000);
      cluster.restart(lost);
      settle(cluster, 3);
      cluster.runUntil('it is full again', () =>
        keys.every((key) => cluster.survey.primaries(key, 3).every(({ value }) => value === 'v')),
      );
      cluster.run(100);
      const client = cluster.client(lost);
      for (const key of keys) client.send('GET', key);
      cluster.runUntil('all read', () => client.replies.length === keys.length);
      expect(new Set(client.replies)).toEqual(new Set(['v']));
      const events = cluster.logs.filter(({ node }) => node === lost).map(({ event }) => event);
      expect(events).toContain('former-cluster-found');
      expect(events.at(-1)).not.toBe('link-refused');
    }
  });

  it("adopts the cluster's current ring size", () => {
    const cluster = joined(4);
    admin(cluster, 0, 'RKV.RESIZE', '32');
    commit(cluster, 0);
    cluster.runUntil('the ring is larger', () => cluster.ring.ringSize === 32, 60_000);
    cluster.wipe(2);
    cluster.run(1000);
    cluster.restart(2);
    settle(cluster, 3);
    expect(cluster.node(2).ring.ringSize).toBe(32);
    expect(admin(cluster, 2, 'GET', 'k7')).toBe('v');
  });

  it('keeps client writes made before its cluster reached it', () => {
    const cluster = joined(5);
    cluster.wipe(2);
    for (const other of [0, 1]) cluster.cut(other, 2);
    cluster.run(3000);
    cluster.restart(2);
    expect(ask(cluster, cluster.client(2), 'SET', 'meanwhile', 'w')).toBe('OK');
    cluster.heal();
    settle(cluster, 3);
    cluster.runUntil('it is everywhere', () => admin(cluster, 0, 'GET', 'meanwhile') === 'w');
  });

  it('stays standalone if it was removed', () => {
    const cluster = joined(6);
    cluster.wipe(2);
    cluster.run(100);
    admin(cluster, 0, 'RKV.FORCE-REMOVE', names[2]);
    commit(cluster, 0);
    cluster.restart(2);
    cluster.run(10_000);
    expect(admin(cluster, 2, 'SET', 'mine', 'w')).toBe('OK');
    expect(cluster.node(2).clusterState.members.size).toBe(1);
  });
});
