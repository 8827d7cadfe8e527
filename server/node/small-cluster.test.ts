/** A cluster with fewer than n members keeps one copy per member and treats that as healthy. */
import { expect, it } from 'vitest';
import { admin, commit } from '../testing/simulation/cluster/operators.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

it.each([1, 2])(
  'a cluster of %i keeps as many copies of a key, however long replicas are compared',
  (nodes) => {
    const cluster = new SimulatedCluster({
      nodes,
      seed: 1,
      ringSize: 8,
      handoffLimits: { treeExchangeMs: 100 },
    });
    cluster.form();
    const client = cluster.client(0);
    const keys = 40;
    for (let i = 0; i < keys; i++) client.send('SET', `k${i}`, 'v');
    cluster.run(30_000);
    let records = 0;
    for (let node = 0; node < nodes; node++) {
      for (let position = 0; position < 8; position++)
        records += cluster.node(node).vnodeOf(8 + position)?.storage.count ?? 0;
    }
    expect(records).toBe(nodes * keys);
    expect(cluster.logs.map(({ event }) => event)).not.toContain('replicas-differ');
  },
);

it('a two-member cluster has each acknowledged write on both members, even while partitions move', () => {
  const cluster = new SimulatedCluster({ nodes: 3, seed: 1, ringSize: 8, handoffLimits: { outgoingMax: 0 } });
  cluster.form();
  admin(cluster, 0, 'RKV.FORCE-REMOVE', cluster.nameOf(1));
  commit(cluster, 0);
  const { transitions } = cluster.node(0).clusterState.decision;
  expect(transitions.length).toBeGreaterThan(0);
  const client = cluster.client(0);
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
  for (const key of keys) client.send('SET', key, 'v');
  cluster.runUntil('all replies', () => client.replies.length === keys.length);
  expect(new Set(client.replies)).toEqual(new Set(['OK']));
  const holders = (key: string) => new Set(cluster.survey.copies(key).map(({ node }) => node));
  expect(keys.filter((key) => !holders(key).has(0) || !holders(key).has(2))).toEqual([]);
});
