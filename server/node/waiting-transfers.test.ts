/** `transfers` says why a partition is waiting. */
import { expect, it } from 'vitest';
import { admin, commit } from '../testing/simulation/cluster/operators.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

/** Returns a cluster in which node1 has records, and node2 has joined with this limit for each node. */
function joining(limits: readonly [string, string]): SimulatedCluster {
  const cluster = new SimulatedCluster({ nodes: 2, members: 1, seed: 1, syncMs: () => 1 });
  const client = cluster.client(0);
  for (let i = 0; i < 200; i++) client.send('SET', `k${i}`, 'v');
  admin(cluster, 1, 'RKV.JOIN', cluster.placeOf(0));
  for (const [node, limit] of limits.entries())
    admin(cluster, 0, 'RKV.TRANSFER-LIMIT', cluster.nameOf(node), limit);
  commit(cluster, 0);
  cluster.run(1000);
  return cluster;
}

/** Waits for the text, because a transfer is not waiting during each new attempt. */
function expectReason(cluster: SimulatedCluster, reason: RegExp): void {
  let text = '';
  for (let attempt = 0; attempt < 20 && !reason.test(text); attempt++) {
    cluster.run(130);
    text = admin(cluster, 0, 'RKV.TRANSFERS');
  }
  expect(text).toMatch(reason);
}

it("names the sender's limit, and then a receiver that is down", () => {
  const cluster = joining(['0', '2']);
  expect(admin(cluster, 1, 'RKV.TRANSFERS')).toBe(
    "'node1@127.0.0.1' waiting to handoff 8 partitions\n  8 to 'node2@127.0.0.1': the sender's transfer-limit is 0",
  );
  expect(admin(cluster, 1, 'RKV.TRANSFERS', 'JSON')).toContain(`"reason":"the sender's transfer-limit is 0"`);
  cluster.crash(1);
  expectReason(cluster, /8 to 'node2@127.0.0.1': the receiver cannot be reached/);
});

it("names the receiver's limit", () => {
  expectReason(joining(['2', '0']), /to 'node2@127.0.0.1': node2@127.0.0.1 refused: .*limit/);
});

it('gives the error of the last attempt', () => {
  const cluster = joining(['0', '2']);
  cluster.disks[1]!.isFull = true;
  admin(cluster, 0, 'RKV.TRANSFER-LIMIT', '2');
  expectReason(cluster, /to 'node2@127.0.0.1': the last attempt failed: .*stor/);
});
