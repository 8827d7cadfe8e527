/** Members are restarted one at a time, each as soon as the previous one reports ready. */
import { expect, it } from 'vitest';
import { admin } from '../testing/simulation/cluster/operators.js';
import type { SimulatedClient } from '../testing/simulation/cluster/simulated-client.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);

function replies(cluster: SimulatedCluster, client: SimulatedClient, words: (key: string) => string[]) {
  const before = client.replies.length;
  for (const key of keys) client.send(...words(key));
  cluster.runUntil('all replies', () => client.replies.length === before + keys.length);
  return client.replies.slice(before);
}

const becauseOf = (cluster: SimulatedCluster, node: number) => cluster.machines[node]!.node?.unreadyBecause;

it('a rolling restart causes no stale reads or errors if each member waits until the previous one is ready', {
  tags: 'slow',
}, () => {
  for (const seed of [1, 2]) {
    const cluster = new SimulatedCluster({ nodes: 3, seed, syncMs: () => 1 });
    cluster.runUntil('all are ready', () =>
      [0, 1, 2].every((node) => becauseOf(cluster, node) === undefined),
    );
    replies(cluster, cluster.client(0), (key) => ['SET', key, 'first']);
    for (let round = 0; round < 3; round++) {
      const [restarted, next, other] = [round % 3, (round + 1) % 3, (round + 2) % 3] as const;
      cluster.crash(restarted);
      cluster.run(50);
      const writer = cluster.client(next);
      expect(new Set(replies(cluster, writer, (key) => ['SET', key, `${round}`]))).toEqual(new Set(['OK']));
      // The others hold their data and can reply.
      expect([becauseOf(cluster, next), becauseOf(cluster, other)]).toEqual([undefined, undefined]);
      cluster.restart(restarted);
      expect(becauseOf(cluster, restarted)).toBeDefined();
      cluster.runUntil('it is ready', () => becauseOf(cluster, restarted) === undefined);
      cluster.crash(next);
      // Only until that is detected, since no other member could hand anything off.
      cluster.run(5);
      const read = replies(cluster, cluster.client(restarted), (key) => ['GET', key]);
      expect(new Set(read)).toEqual(new Set([`${round}`]));
      cluster.restart(next);
      cluster.runUntil('all are ready', () =>
        [0, 1, 2].every((node) => becauseOf(cluster, node) === undefined),
      );
    }
  }
});

it('reports when the next member can be restarted', () => {
  const cluster = new SimulatedCluster({ nodes: 3, seed: 5, syncMs: () => 1 });
  cluster.form();
  const isYes = () => admin(cluster, 0, 'RKV.MAY-RESTART').startsWith('Yes: all members are up');
  cluster.runUntil('it may', isYes);
  cluster.crash(2);
  cluster.run(10);
  replies(cluster, cluster.client(0), (key) => ['SET', key, 'new']);
  expect(admin(cluster, 0, 'RKV.MAY-RESTART')).toBe("ERR Not yet: 'node3@127.0.0.1' cannot be reached.");
  cluster.restart(2);
  cluster.runUntil('it may again', isYes);
  expect(keys.filter((key) => cluster.survey.primaries(key, 3).some(({ value }) => value !== 'new'))).toEqual(
    [],
  );
});

it('an isolated member is not ready until it has received its hinted writes', () => {
  const cluster = new SimulatedCluster({ nodes: 3, seed: 4 });
  cluster.form();
  cluster.runUntil('it is ready', () => becauseOf(cluster, 2) === undefined);
  for (const other of [0, 1]) cluster.cut(2, other);
  cluster.runUntil('it knows', () => becauseOf(cluster, 2) !== undefined);
  expect(becauseOf(cluster, 2)).toBe('only 1 of the 2 members required for a quorum can be reached');
  replies(cluster, cluster.client(0), (key) => ['SET', key, 'new']);
  cluster.heal();
  cluster.runUntil('it is ready again', () => becauseOf(cluster, 2) === undefined);
  expect(keys.filter((key) => cluster.survey.primaries(key, 3).some(({ value }) => value !== 'new'))).toEqual(
    [],
  );
});
