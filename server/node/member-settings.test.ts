/** Settings that must agree across members, at a join and at a restart. */
import { describe, expect, it } from 'vitest';
import { checkedService } from '../extensions/service-definition.js';
import { admin } from '../testing/simulation/cluster/operators.js';
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from '../testing/simulation/cluster/simulated-cluster.js';

type Settings = ReturnType<NonNullable<SimulatedClusterOptions['settingsOf']>>;

const vnodeCommands = new Map([['counter.add', { run: () => ({ reply: 1 }) }]]);

const services = [checkedService({ name: 'kv', commands: { ping: () => 'pong' } }, 'test')];

function joinWith(settings: Settings): string {
  const settingsOf = (node: number) => (node === 3 ? settings : {});
  const cluster = new SimulatedCluster({ nodes: 4, members: 3, seed: 1, settingsOf });
  cluster.form();
  return admin(cluster, 3, 'RKV.JOIN', cluster.placeOf(0));
}

describe('a node with other settings', () => {
  it.each<[Settings, string]>([
    [{ consistency: 'atomic' }, '--consistency sloppy, but this node with --consistency atomic'],
    [{ quorum: { n: 3, r: 3, w: 1 } }, '--w 2, but this node with --w 1'],
    [{ quorum: { n: 3, r: 1, w: 2 } }, '--r 2, but this node with --r 1'],
    [{ vnodeCommands }, 'no --vnode, but this node with a --vnode that defines COUNTER.ADD'],
    [{ services }, 'no --service, but this node with a --service that defines KV.PING (replicas: 1)'],
  ])('cannot join: %j', (settings, difference) => {
    expect(joinWith(settings)).toBe(
      `ERR Failed: 'node1@127.0.0.1' runs with ${difference}. Start this node with the same settings as the cluster`,
    );
  });

  it('can join with an r that keeps the guarantee of the others', () => {
    expect(joinWith({ quorum: { n: 3, r: 3, w: 2 } })).toMatch(/^Success/);
  });

  it.each([false, true])('is reported after a restart until all have changed (new disk: %s)', (isWiped) => {
    const changed = new Set<number>();
    const settingsOf = (node: number): Settings => (changed.has(node) ? { consistency: 'strict' } : {});
    const cluster = new SimulatedCluster({ nodes: 3, seed: 1, syncMs: () => 1, settingsOf });
    const warnings = (node: number) => admin(cluster, node, 'RKV.RING-STATUS').match(/^WARNING.*/gm) ?? [];
    const logged = () => cluster.logs.filter(({ event }) => event === 'settings-differ');
    const change = (node: number) => {
      changed.add(node);
      if (isWiped) cluster.wipe(node);
      else cluster.crash(node);
      cluster.restart(node);
      cluster.run(4000);
    };
    cluster.form();
    expect([warnings(0), logged()]).toEqual([[], []]);
    change(2);
    expect(cluster.node(2).unreadyBecause).toBeUndefined();
    expect(warnings(0)).toEqual([
      "WARNING: 'node3@127.0.0.1' runs with --consistency strict, but this node with --consistency sloppy. Restart members until all have the same settings.",
    ]);
    expect(
      logged()
        .map(({ node }) => node)
        .sort(),
    ).toEqual([0, 1, 2, 2]);
    change(1);
    change(0);
    expect([0, 1, 2].flatMap(warnings)).toEqual([]);
  });
});
