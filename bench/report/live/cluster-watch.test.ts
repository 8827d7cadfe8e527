import { expect, test } from 'vitest';
import { pageCluster } from './cluster-watch.js';

test('the ring of the page has owners, members that are down, and the progress of handoffs', () => {
  const half = String(2n ** 159n);
  const cluster = pageCluster({
    owners: ['node1@h', 'node10@h', 'node2@h', 'node1@h'],
    unreachable: ['node2@h'],
    transitions: [
      { partition: half, nextOwner: 'node3@h', isComplete: false },
      { partition: '0', nextOwner: 'node3@h', isComplete: true },
    ],
    transfers: [{ partition: half, to: 'node3@h', records: 30, recordsExpected: 40 }],
  });
  expect(cluster.members).toEqual([
    { name: 'node1', isUp: true },
    { name: 'node2', isUp: false },
    { name: 'node3', isUp: true },
    { name: 'node10', isUp: true },
  ]);
  expect(cluster.owners).toEqual([0, 3, 1, 0]);
  expect(cluster.moves).toEqual([{ partition: 2, to: 2, share: 0.75 }]);
});
