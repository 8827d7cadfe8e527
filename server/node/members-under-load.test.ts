import { describe, expect, it } from 'vitest';
import {
  admin,
  commit,
  joinAll,
  names,
  ring,
  settle,
  statuses,
  untilStatuses,
} from '../testing/simulation/cluster/operators.js';
import type { SimulatedClient } from '../testing/simulation/cluster/simulated-client.js';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const seeds = [1, 2, 3];

/** Writes keys continuously through some node and tracks the acknowledged writes. */
class Load {
  readonly #cluster: SimulatedCluster;
  readonly #client: SimulatedClient;
  readonly acknowledged = new Set<number>();
  #sent = 0;
  #seen = 0;

  constructor(cluster: SimulatedCluster, number: number) {
    this.#cluster = cluster;
    this.#client = cluster.client(number);
  }

  write(count: number): void {
    for (let i = 0; i < count; i++) {
      this.#client.send('SET', `load${this.#sent}`, `v${this.#sent}`);
      this.#sent++;
      this.#cluster.run(1);
    }
    for (; this.#seen < this.#client.replies.length; this.#seen++)
      if (this.#client.replies[this.#seen] === 'OK') this.acknowledged.add(this.#seen);
  }

  /** Checks that a node returns every acknowledged write. */
  check(number: number): void {
    this.#cluster.runUntil('all answers', () => this.#client.replies.length === this.#sent);
    this.write(0);
    const reader = this.#cluster.client(number);
    for (const i of this.acknowledged) reader.send('GET', `load${i}`);
    this.#cluster.runUntil('all values', () => reader.replies.length === this.acknowledged.size);
    expect(reader.replies).toEqual([...this.acknowledged].map((i) => `v${i}`));
  }
}

describe('a formed cluster under load', () => {
  it('adds and removes a member without losing an acknowledged write', { tags: 'slow' }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 3, seed, areAlone: true });
      admin(cluster, 1, 'RKV.JOIN', '127.0.0.1:7001');
      commit(cluster, 1);
      settle(cluster, 2);
      const load = new Load(cluster, 0);
      load.write(60);
      admin(cluster, 2, 'RKV.JOIN', '127.0.0.1:7002');
      load.write(20);
      commit(cluster, 2);
      load.write(100);
      settle(cluster, 3);
      load.check(2);
      expect(admin(cluster, 0, 'RKV.LEAVE', names[1])).toBe(
        `Success: staged leave request for '${names[1]}'`,
      );
      commit(cluster, 2);
      load.write(100);
      untilStatuses(cluster, [0, 2], '1:valid 3:valid');
      untilStatuses(cluster, [1], '2:joining');
      load.check(0);
      load.check(2);
      // The node that left is standalone, and its vnodes hold nothing they should have handed off.
      expect(cluster.node(1).ring.members).toEqual([names[1]]);
    }
  });

  it('removes a member that stopped after handing everything off, even if it missed later changes', {
    tags: 'slow',
  }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 4, seed });
      cluster.form();
      admin(cluster, 0, 'RKV.LEAVE', names[3]);
      commit(cluster, 0);
      cluster.runUntil('it has handed over', () => statuses(cluster, 3).includes('4:exiting'));
      // The claimant would remove it within milliseconds.
      cluster.freeze(0);
      cluster.runUntil('others have heard of it', () => statuses(cluster, 1).includes('4:exiting'));
      cluster.crash(3);
      expect(admin(cluster, 1, 'RKV.LEAVE', names[1])).toContain('Success');
      cluster.thaw(0);
      untilStatuses(cluster, [0, 1, 2], '1:valid 2:valid 3:valid');
    }
  });

  it('replaces a crashed claimant, keeps the staged changes, and readmits the old claimant', {
    tags: 'slow',
  }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 4, seed });
      cluster.form();
      cluster.run(500);
      const load = new Load(cluster, 1);
      expect(cluster.node(1).clusterState.decision.claimant).toBe(names[0]);
      admin(cluster, 2, 'RKV.LEAVE', names[3]);
      cluster.crash(0);
      load.write(20);
      cluster.runUntil('another claimant', () =>
        [1, 2, 3].every((number) => cluster.node(number).clusterState.decision.claimant === names[1]),
      );
      expect(admin(cluster, 2, 'RKV.RING-STATUS')).toContain(`Claimant:  '${names[1]}'`);
      cluster.restart(0);
      cluster.form();
      load.write(20);
      cluster.run(1000);
      commit(cluster, 0);
      load.write(50);
      untilStatuses(cluster, [0, 1, 2], '1:valid 2:valid 3:valid');
      load.check(2);
    }
  });

  it('proceeds without a member that is marked down, and readmits it automatically', () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 3, seed });
      cluster.form();
      expect(admin(cluster, 0, 'RKV.DOWN', names[2])).toBe(`ERR Failed: '${names[2]}' is up`);
      const load = new Load(cluster, 0);
      cluster.freeze(2);
      load.write(20);
      cluster.runUntil('its silence is noticed', () => !cluster.node(0).isReady);
      expect(admin(cluster, 0, 'RKV.RINGREADY')).toContain('FALSE');
      expect(admin(cluster, 0, 'RKV.DOWN', names[2])).toBe(`Success: '${names[2]}' marked as down`);
      untilStatuses(cluster, [0, 1], '1:valid 2:valid 3:down');
      load.write(20);
      cluster.thaw(2);
      untilStatuses(cluster, [0, 1, 2], '1:valid 2:valid 3:valid');
      expect(new Set(cluster.node(2).clusterState.decision.owners).size).toBe(3);
      load.check(2);
    }
  });

  it('readmits and repairs a member that lost its state and rejoins', { tags: 'slow' }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 3, seed, areAlone: true });
      joinAll(cluster, 3);
      const load = new Load(cluster, 0);
      load.write(100);
      cluster.run(100);
      const records = () => new Map(cluster.node(2).counters()).get('records');
      const before = records();
      cluster.crash(2);
      cluster.restart(2);
      expect(cluster.node(2).ring.members).toEqual([names[2]]);
      cluster.runUntil('its end is noticed', () => !cluster.node(0).isReady);
      expect(admin(cluster, 2, 'RKV.JOIN', '127.0.0.1:7001')).toBe(
        `Success: '${names[2]}' has rejoined the cluster of '${names[0]}' and is receiving its data`,
      );
      // No commit or anti-entropy round is needed: it requests a repair immediately.
      untilStatuses(cluster, [0, 1, 2], '1:valid 2:valid 3:valid');
      cluster.runUntil('it has everything', () =>
        cluster.logs.some(({ node, event }) => node === 2 && event === 'refill-done'),
      );
      expect(records()).toBe(before);
      load.check(2);
    }
  });

  it('force-removes a dead member, and informs it when it returns', { tags: 'slow' }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 4, seed });
      cluster.form();
      const load = new Load(cluster, 0);
      load.write(50);
      cluster.crash(3);
      cluster.runUntil('its death is noticed', () => !cluster.node(0).isReady);
      admin(cluster, 1, 'RKV.DOWN', names[3]);
      expect(admin(cluster, 1, 'RKV.FORCE-REMOVE', names[3])).toBe(
        `Success: staged remove request for '${names[3]}'`,
      );
      commit(cluster, 1);
      untilStatuses(cluster, [0, 1, 2], '1:valid 2:valid 3:valid');
      load.write(50);
      load.check(1);
      cluster.restart(3);
      untilStatuses(cluster, [3], '4:joining');
      expect(statuses(cluster, 0)).toBe('1:valid 2:valid 3:valid');
      // And it may join again.
      admin(cluster, 3, 'RKV.JOIN', '127.0.0.1:7001');
      commit(cluster, 3);
      settle(cluster, 4);
      load.check(3);
    }
  });

  it('moves all data of a member to its replacement', { tags: 'slow' }, () => {
    for (const seed of seeds) {
      const cluster = new SimulatedCluster({ nodes: 4, seed, areAlone: true });
      joinAll(cluster, 3);
      const load = new Load(cluster, 0);
      load.write(60);
      admin(cluster, 3, 'RKV.JOIN', '127.0.0.1:7001');
      expect(admin(cluster, 0, 'RKV.REPLACE', names[1], names[3])).toBe(
        `Success: staged replacement of '${names[1]}' with '${names[3]}'`,
      );
      commit(cluster, 2);
      load.write(60);
      untilStatuses(cluster, [0, 2, 3], '1:valid 3:valid 4:valid');
      load.check(3);
      expect(ring(cluster, 3)).toBe('acba|cbac|bacb|acba|');
    }
  });
});
