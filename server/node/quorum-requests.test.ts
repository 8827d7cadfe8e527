import { describe, expect, it } from 'vitest';
import type { SimulatedClient } from '../testing/simulation/cluster/simulated-client.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const node = (number: number) => `node${number}@127.0.0.1`;

function answer(cluster: SimulatedCluster, client: SimulatedClient, ...words: string[]): string {
  const before = client.replies.length;
  client.send(...words);
  cluster.runUntil('an answer', () => client.replies.length > before);
  return client.replies[before]!;
}

describe('a request with a custom quorum', () => {
  it('is answered by three partitions of one node, as in the tutorial', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1, ringSize: 64 });
    const client = cluster.client(0);
    client.send('RKV.GET', 'k1', 'N', '3', 'R', '2');
    client.send('RKV.PUT', 'k1', 'v1', 'N', '3', 'W', '3', 'TIMEOUT', '1000');
    client.send('RKV.GET', 'k1', 'N', '3', 'R', '3');
    client.send('RKV.DEL', 'k1', 'N', '3', 'W', '3');
    client.send('RKV.GET', 'k1', 'R', '1');
    const vnode = (reply: string) => reply.replaceAll(/ node1@127\.0\.0\.1 \d+/g, ';');
    expect(client.replies.map(vnode)).toEqual([
      'finished error not_found; error not_found;',
      'finished ok; ok; ok;',
      'finished ok v1; ok v1; ok v1;',
      'finished ok; ok; ok;',
      'finished error not_found;',
    ]);
    const partitions = client.replies[1]!.match(/\d{20,}/g);
    expect(new Set(partitions).size).toBe(3);
  });

  it('reports invalid options in one line', () => {
    const client = new SimulatedCluster({ nodes: 1, seed: 1 }).client(0);
    for (const options of [
      'N',
      'N 9',
      'N x',
      'N 2 R 3',
      'R 0',
      'W 1',
      'N 1 N 1',
      'TIMEOUT 0',
      'Q 1',
      'PR 4',
      'NODES 4',
      'PW 1',
      'CONSISTENCY',
      'CONSISTENCY best',
      'CONSISTENCY atomic N 2',
      'CONSISTENCY atomic R 1',
    ])
      client.send('RKV.GET', 'k', ...options.split(' '));
    client.send('RKV.PUT', 'k', 'v', 'R', '1');
    expect(client.replies).toEqual([
      'ERR N needs a number',
      'ERR n must be an integer from 1 to 8, got 9.',
      "ERR N must be an integer, got 'x'",
      'ERR r must be an integer from 1 to n (2), got 3.',
      'ERR r must be an integer from 1 to n (3), got 0.',
      'ERR a get has no option W: use R for the vnodes that must reply',
      'ERR N is given twice',
      'ERR TIMEOUT must be from 1 to 60000 ms, got 0',
      "ERR unknown option 'Q': the options are N, R, PR, NODES, CONSISTENCY and TIMEOUT",
      'ERR pr must be at most n (3), got 4.',
      'ERR node confirms must be at most n (3), got 4.',
      'ERR a get has no option PW: use PR for the primaries that must reply',
      'ERR CONSISTENCY needs a name',
      "ERR CONSISTENCY must be one of sloppy, strict, atomic, got 'best'",
      "ERR N must equal the cluster's n (3) with atomic consistency, got 2.",
      'ERR R must be from 2 to 3 because atomic consistency needs a majority, got 1.',
      'ERR a write has no option R: use W for the vnodes that must reply',
    ]);
  });

  it('reaches the other members, and is seen by plain requests', { tags: 'slow' }, () => {
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new SimulatedCluster({ nodes: 3, seed });
      cluster.form();
      const [first, second] = [cluster.client(0), cluster.client(1)];
      expect(answer(cluster, first, 'RKV.PUT', 'k', 'v', 'N', '3', 'W', '3')).toMatch(
        /^finished( ok \S+ \d+){3}$/,
      );
      expect(answer(cluster, second, 'GET', 'k')).toBe('v');
      expect(answer(cluster, second, 'RKV.GET', 'k', 'N', '3', 'R', '3')).toMatch(
        /^finished( ok v \S+ \d+){3}$/,
      );
    }
  });

  it('never counts an error: down members make it insufficient, silent ones make it time out', () => {
    const cluster = new SimulatedCluster({ nodes: 3, seed: 4 });
    cluster.form();
    const client = cluster.client(0);
    cluster.freeze(1);
    cluster.freeze(2);
    const startMs = cluster.nowMs;
    expect(answer(cluster, client, 'RKV.PUT', 'k', 'v', 'N', '3', 'W', '2', 'TIMEOUT', '300')).toMatch(
      new RegExp(`^timeout( ok ${node(1)} \\d+){1}$`),
    );
    expect(cluster.nowMs - startMs).toBeLessThan(300 + 2 * 25);
    client.send('RKV.GET', 'k', 'N', '3', 'R', '3', 'TIMEOUT', '50000', 'CONSISTENCY', 'strict');
    cluster.crash(1);
    cluster.runUntil('an answer', () => client.replies.length === 2);
    expect(client.replies[1]).toMatch(new RegExp(`^insufficient .*error down ${node(2)} \\d+`));
    cluster.thaw(2);
    cluster.run(1000);
    expect(client.replies).toHaveLength(2);
  });

  it('returns BUSY at the pending limit, and fails when there is no space for values', () => {
    const limits = { quorumRequestsMax: 2, quorumValueBytesMax: 2000 };
    const cluster = new SimulatedCluster({ nodes: 3, seed: 5, limits });
    cluster.form();
    const client = cluster.client(0);
    for (let i = 0; i < 3; i++) client.send('RKV.PUT', `k${i}`, 'x'.repeat(800), 'N', '3', 'W', '3');
    cluster.runUntil('all answers', () => client.replies.length === 3);
    expect(client.replies.filter((reply) => reply.startsWith('BUSY 2 requests'))).toHaveLength(1);
    expect(answer(cluster, client, 'RKV.GET', 'k0', 'N', '3', 'R', '3')).toMatch(
      /^insufficient .*overloaded/,
    );
    expect(answer(cluster, client, 'RKV.GET', 'k0', 'N', '3', 'R', '1')).toMatch(/^finished ok x{800} /);
  });
});
