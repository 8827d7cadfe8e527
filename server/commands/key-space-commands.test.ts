// Tests SCAN over deleted keys, which remain as tombstones for a while.
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

it.each([1, 3])('SCAN on %i nodes returns the few remaining keys in one call', (nodes) => {
  const cluster = new SimulatedCluster({ nodes, seed: 1 });
  cluster.run(1000);
  const client = cluster.client(0);
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`);
  const ask = (...words: string[]) => {
    client.send(...words);
    cluster.run(1000);
    return client.replies.at(-1);
  };
  expect(ask('MSET', ...keys.flatMap((key) => [key, 'v']))).toBe('OK');
  expect(ask('SCAN', '0')).toMatch(/^[1-9]\d*( k\d+){10}$/);
  ask('DEL', ...keys.slice(3));
  expect(ask('SCAN', '0')?.split(' ').sort()).toEqual(['0', 'k0', 'k1', 'k2']);
  ask('FLUSHALL');
  expect(ask('SCAN', '0')).toBe('0 ');
});
