import { expect, it } from 'vitest';
import { networkTimesDefault } from '../cluster/simulated-network.js';
import { CheckedCluster } from './checked-cluster.js';
import { settleMembership } from './come-to-rest.js';
import { drawSettings } from './settings.js';

// Found by npm run sim -- --seed 200116 --minutes 0.5: an uncommitted join blocked tombstone deletion.
it('a cluster is not settled while a join is in flight', () => {
  const drawn = drawSettings({ seed: 1, durationMs: 1000, nodes: 3 });
  const settings = { ...drawn, nodes: 4, members: 3, network: networkTimesDefault, syncTailShare: 0 };
  const checked = new CheckedCluster({ settings });
  const { cluster } = checked;
  cluster.runUntil('members see each other', () =>
    cluster.truth.members().every((member) => cluster.node(member).isReady),
  );
  expect(settleMembership(checked, true)).toBe(true);
  cluster.operate(3, ['RKV.JOIN', cluster.placeOf(0)]);
  expect(settleMembership(checked, true)).toBe(true);
  cluster.run(1000);
  expect(cluster.truth.members()).toEqual([0, 1, 2, 3]);
  expect(cluster.truth.statusOf(3)).toBe('valid');
});
