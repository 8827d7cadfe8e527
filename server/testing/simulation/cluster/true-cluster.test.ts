import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from './simulated-cluster.js';

describe('the actual cluster state', () => {
  // Found by npm run sim -- --seed 8606492508691 --minutes 0.5, which reported agreeing members as diverged.
  it('drops a decision that every member has lost', () => {
    const cluster = new SimulatedCluster({ nodes: 3, seed: 1 });
    cluster.form();
    cluster.crash(0);
    cluster.runUntil('another claimant', () => cluster.truth.state.decision.term === 2);
    cluster.crash(1);
    expect(cluster.truth.state.decision.term).toBe(2);
    cluster.crash(2);
    for (const number of [0, 1, 2]) cluster.restart(number);
    cluster.form();
    expect(cluster.truth.state.decision.term).toBe(1);
  });
});
