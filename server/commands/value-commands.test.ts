/** The commands that compute a key's new value or expiry from the old one, on simulated clusters. */
import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

function three(seed: number, consistency: 'sloppy' | 'atomic' = 'sloppy'): SimulatedCluster {
  const cluster = new SimulatedCluster({ nodes: 3, seed, quorum: { n: 3, r: 2, w: 2 }, consistency });
  cluster.form();
  return cluster;
}

/** Sends a command through a node, and returns its reply. */
function ask(cluster: SimulatedCluster, node: number, command: string): string {
  const client = cluster.client(node);
  client.send(...command.split(' ').map((word) => (word === "''" ? '' : word)));
  cluster.runUntil(command, () => client.replies.length === 1);
  return client.replies[0]!;
}

describe('counters', () => {
  it('count each increment once, through any node', () => {
    for (let seed = 1; seed <= 5; seed++) {
      const cluster = three(seed);
      const clients = Array.from({ length: 30 }, (_, i) => cluster.client(i % 3));
      for (const client of clients) client.send('INCR', 'n');
      cluster.runUntil('all replies', () => clients.every(({ replies }) => replies.length === 1));
      const counted = clients.map(({ replies }) => Number(replies[0])).sort((a, b) => a - b);
      expect(counted).toEqual(Array.from({ length: 30 }, (_, i) => i + 1));
      for (const node of [0, 1, 2]) expect(ask(cluster, node, 'GET n')).toBe('30');
    }
  });

  it('are 64-bit and reject non-numeric values', () => {
    const cluster = three(1);
    const told = (command: string) => ask(cluster, 1, command);
    expect(told('SET n 9223372036854775806')).toBe('OK');
    expect(told('INCR n')).toBe('9223372036854775807');
    expect(told('INCR n')).toBe('ERR increment or decrement would overflow');
    expect(told('DECRBY n -9223372036854775808')).toBe('ERR decrement would overflow');
    expect(told('INCRBY n 1.5')).toBe('ERR value is not an integer or out of range');
    expect(told('SET n word')).toBe('OK');
    expect(told('DECR n')).toBe('ERR value is not an integer or out of range');
    expect(told('INCRBYFLOAT n 1')).toBe('ERR value is not a valid float');
    expect(told('GET n')).toBe('word');
    expect([told('INCRBYFLOAT f 0.1'), told('INCRBYFLOAT f 0.2')]).toEqual(['0.1', '0.3']);
  });
});

describe('an expiry', () => {
  it('can be set, changed and removed, and survives other changes to the value', () => {
    const cluster = three(2);
    const told = (command: string) => ask(cluster, 2, command);
    expect(told('EXPIRE k 10')).toBe('0');
    expect(told('SETEX k 100 v')).toBe('OK');
    expect([told('APPEND k w'), told('SETRANGE k 3 x'), told('TTL k')]).toEqual(['2', '4', '100']);
    expect([told('EXPIRE k 50 GT'), told('EXPIRE k 50 LT'), told('TTL k')]).toEqual(['0', '1', '50']);
    expect([told('PERSIST k'), told('PERSIST k'), told('TTL k')]).toEqual(['1', '0', '-1']);
    expect([told('EXPIRE k 50 XX'), told('PEXPIRE k 5000 NX')]).toEqual(['0', '1']);
    cluster.run(5001);
    expect([told('GET k'), told('EXPIRETIME k')]).toEqual(['nil', '-2']);
  });

  it('in the past deletes the key', () => {
    const cluster = three(3);
    for (const command of ['EXPIRE k -1', 'EXPIREAT k 0', 'PEXPIREAT k 1']) {
      ask(cluster, 0, 'SET k v');
      expect([ask(cluster, 1, command), ask(cluster, 2, 'EXISTS k')]).toEqual(['1', '0']);
    }
  });
});

describe('value ranges', () => {
  it('are read and written', () => {
    const cluster = three(4);
    const told = (command: string) => ask(cluster, 0, command);
    expect([told('GETRANGE k 0 -1'), told("SETRANGE k 3 ''"), told('EXISTS k')]).toEqual(['', '0', '0']);
    expect([told('APPEND k Hello'), told('SETRANGE k 1 a')]).toEqual(['5', '5']);
    expect([told('GETRANGE k 0 1'), told('SUBSTR k -3 -1'), told('GETRANGE k 3 1')]).toEqual([
      'Ha',
      'llo',
      '',
    ]);
    expect([told('GETDEL k'), told('GETDEL k'), told('GET k')]).toEqual(['Hallo', 'nil', 'nil']);
  });

  it('cannot exceed the value size limit, which the error states', { tags: 'slow' }, () => {
    const cluster = three(5);
    const tooLarge = 'ERR string exceeds maximum allowed size (proto-max-bulk-len): at most 8388608 bytes';
    expect(ask(cluster, 0, 'SETRANGE k 8388608 x')).toBe(tooLarge);
    expect(ask(cluster, 0, 'SETRANGE k 8388607 x')).toBe('8388608');
    expect(ask(cluster, 1, 'APPEND k y')).toBe(tooLarge);
    expect(ask(cluster, 2, 'STRLEN k')).toBe('8388608');
  });
});

describe('an atomic cluster', () => {
  it('rejects commands that depend on the old value', () => {
    const cluster = three(6, 'atomic');
    expect(ask(cluster, 0, 'INCR n')).toMatch(/^ERR not supported with atomic consistency: /);
    expect(ask(cluster, 0, 'SETEX k 10 v')).toBe('OK');
  });
});
