/** VERSION reports which write a get saw or, for a deleted key, which delete. */
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

it.each([
  { name: 'one node', nodes: 1 },
  { name: 'three nodes', nodes: 3 },
  { name: 'three nodes, atomic', nodes: 3, consistency: 'atomic' as const },
])(
  'a write returns its version, and gets that see the write return the same one: $name',
  ({ nodes, consistency }) => {
    const cluster = new SimulatedCluster({ nodes, seed: 5, ...(consistency && { consistency }) });
    cluster.form();
    const clients = Array.from({ length: nodes }, (_, node) => cluster.client(node));
    const ask = (client: number, ...words: string[]): string => {
      const { replies } = clients[client % nodes]!;
      const before = replies.length;
      clients[client % nodes]!.send(...words);
      cluster.runUntil('an answer', () => replies.length > before);
      return replies[before]!;
    };
    for (let i = 0; i < 20; i++) {
      const key = `k${i}`;
      expect(ask(0, 'RKV.GET', key, 'VERSION')).toBe('nil nil');
      const put = ask(1, 'RKV.PUT', key, 'v', 'version');
      expect(put).toMatch(/^\d+\.\d+@[0-9a-f]{8}#\d+$/);
      expect(ask(2, 'RKV.GET', key, 'VERSION')).toBe(`v ${put}`);
      const first = ask(0, 'RKV.DEL', key, 'VERSION');
      expect(ask(1, 'RKV.GET', key, 'VERSION')).toBe(`nil ${first}`);
      const second = ask(2, 'RKV.DEL', key, 'VERSION');
      expect(second).not.toBe(first);
      expect(ask(0, 'RKV.GET', key, 'VERSION')).toBe(`nil ${second}`);
      expect(ask(0, 'GET', key)).toBe('nil');
    }
  },
);
