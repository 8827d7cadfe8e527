/**
 * A link with growing latency is closed even if it is never silent, so no message takes effect long after it
 * was sent.
 */
import { describe, expect, it } from 'vitest';
import { Observation } from '../testing/simulation/cluster/observation.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const [suspectMs, lateMs] = [2000, 3000];

/** Two nodes exchange writes continuously while the latency in one direction keeps growing. */
function slowDown(seed: number) {
  const ages: number[] = [];
  const observation = new Observation({
    onStored: ({ node, version }) => {
      if (node === 1) ages.push(cluster.machines[1]!.wallMs - Number.parseInt(version.slice(0, 12), 16));
    },
    onRemoved: () => {},
  });
  const cluster: SimulatedCluster = new SimulatedCluster({
    nodes: 2,
    seed,
    linkTimes: { suspectMs, lateMs },
    network: { delayMinMs: 1, delaySpreadMs: 0 },
    wrapStorage: (storage, node, position) => observation.wrap(storage, node, position),
  });
  cluster.form();
  const client = cluster.client(0);
  for (let i = 0; i < 150; i++) {
    cluster.network.slow(0, 1, 1 + i * 40);
    client.send('SET', 'k', `${i}`);
    cluster.run(100);
  }
  return { cluster, ages };
}

describe('a delayed link', () => {
  it('is closed even if never silent, and delivers no message past the age limit', { tags: 'slow' }, () => {
    for (let seed = 1; seed <= 5; seed++) {
      const { cluster, ages } = slowDown(seed);
      const reasons = cluster.logs.filter(({ event }) => event === 'link-down').map(({ reason }) => reason);
      expect(reasons[0]).toBe(`its messages may have been sent more than ${lateMs} ms ago`);
      expect(Math.max(...ages)).toBeGreaterThan(suspectMs);
      expect(Math.max(...ages)).toBeLessThanOrEqual(lateMs);
      cluster.heal();
      cluster.form();
    }
  });

  it('stays open within the limit', () => {
    const cluster = new SimulatedCluster({
      nodes: 2,
      seed: 1,
      network: { delayMinMs: 900, delaySpreadMs: 0 },
    });
    cluster.form();
    const logged = cluster.logs.length;
    cluster.run(60_000);
    expect(cluster.logs.slice(logged)).toEqual([]);
  });
});
