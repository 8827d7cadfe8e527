/** Commands with many keys and large replies behave as one command but run in slices. */
import { describe, expect, it } from 'vitest';
import { SimulatedCluster } from '../testing/simulation/cluster/simulated-cluster.js';

const quorum = { n: 3, r: 2, w: 2 };

describe('a command with thousands of keys', () => {
  it.each([1, 3])(
    'behaves as it does with few keys on %i nodes, and keeps its place in the pipeline',
    { tags: 'slow' },
    (nodes) => {
      const cluster = new SimulatedCluster({ nodes, seed: 1, quorum });
      if (nodes > 1) cluster.form();
      const client = cluster.client(0);
      const keys = Array.from({ length: 5000 }, (_, i) => `k${i}`);
      client.send('MSET', ...keys.flatMap((key) => [key, `v${key}`]));
      client.send('GET', 'k4999');
      client.send('EXISTS', ...keys, 'none');
      client.send('MGET', ...keys, 'none');
      client.send('DEL', ...keys, 'none');
      client.send('EXISTS', ...keys);
      cluster.runUntil('all replies', () => client.replies.length === 6);
      const values = [...keys.map((key) => `v${key}`), 'nil'].join(' ');
      expect(client.replies).toEqual(['OK', 'vk4999', '5000', values, '5000', '0']);
    },
  );

  it('lets other clients run in between', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
    const [greedy, other] = [cluster.client(0), cluster.client(0)];
    const keys = Array.from({ length: 20_000 }, (_, i) => `k${i}`);
    greedy.send('EXISTS', ...keys);
    other.send('PING');
    expect([greedy.replies, other.replies]).toEqual([[], ['PONG']]);
    cluster.runUntil('its reply', () => greedy.replies.length === 1);
    expect(greedy.replies).toEqual(['0']);
  });

  it('does not affect later commands, however it is chunked', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
    const keys = Array.from({ length: 600 }, (_, i) => `$2\r\nk${i % 10}\r\n`).join('');
    const bytes = `*601\r\n$6\r\nEXISTS\r\n${keys}*2\r\n$4\r\nECHO\r\n$1\r\na\r\n`.repeat(2);
    for (const cut of [1, 30, 5000, 5409, 5420, 5450, 7000, bytes.length - 1]) {
      const client = cluster.client(0);
      client.sendBytes(bytes.slice(0, cut));
      client.sendBytes(bytes.slice(cut));
      cluster.runUntil('all replies', () => client.replies.length === 4);
      expect(client.replies).toEqual(['0', 'a', '0', 'a']);
    }
  });
});

describe('a reply of many megabytes', () => {
  it('is sent in full before the next reply', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1, limits: { clientOutputBytesMax: 1 << 20 } });
    const client = cluster.client(0);
    const value = 'x'.repeat(300_000);
    client.send('SET', 'k', value);
    client.send('MGET', ...Array.from({ length: 10 }, () => 'k'));
    client.send('PING');
    cluster.runUntil('all replies', () => client.replies.length === 3);
    expect(client.replies[1]!.split(' ').map((text) => text.length)).toEqual(
      Array.from({ length: 10 }, () => 300_000),
    );
    expect(client.replies[2]).toBe('PONG');
  });
});

describe('a client that requests many large values at once', () => {
  it('gets them as fast as it reads and is not disconnected', { tags: 'slow' }, () => {
    const limits = { clientOutputBytesMax: 4 << 20, valueBytesMax: 1 << 20 };
    const cluster = new SimulatedCluster({ nodes: 3, seed: 1, quorum: { n: 1, r: 1, w: 1 }, limits });
    cluster.form();
    const client = cluster.client(0);
    const keys = Array.from({ length: 60 }, (_, i) => `k${i}`);
    for (const key of keys) client.send('SET', key, key.repeat(150_000));
    // Mix in small values so the node cannot predict the reply size.
    for (let i = 0; i < 3; i++) client.send('GET', 'none');
    cluster.runUntil('all are stored', () => client.replies.length === 63);
    client.isReading = false;
    for (const key of keys) client.send('GET', key);
    let most = 0;
    cluster.runUntil('all replies', () => {
      most = Math.max(most, client.unreadBytes);
      if (client.unreadBytes > 0) {
        client.readOn();
        client.isReading = false;
      }
      return client.replies.length === 123 || client.isClosed;
    });
    expect(client.isClosed).toBe(false);
    expect(client.replies.slice(63).map((value) => value.length)).toEqual(
      keys.map((key) => key.length * 150_000),
    );
    expect(most).toBeLessThanOrEqual(limits.clientOutputBytesMax);
  });
});

describe('a command that cannot be served', () => {
  it('is skipped if its value is too large, with the size limit in the error', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
    const client = cluster.client(0);
    client.sendBytes('*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$20000000\r\n');
    for (let i = 0; i < 20; i++) client.sendBytes('x'.repeat(1_000_000));
    client.sendBytes('\r\n');
    client.send('SET', 'k', 'x'.repeat(9_000_000));
    client.send('GET', 'k');
    const tooLarge = (bytes: number) => `ERR value of ${bytes} bytes is too large: at most 8388608`;
    expect(client.replies).toEqual([tooLarge(20_000_000), tooLarge(9_000_000), 'nil']);
    expect(client.isClosed).toBe(false);
  });

  it('explains why if Redis supports it and rkv does not', () => {
    const cluster = new SimulatedCluster({ nodes: 1, seed: 1 });
    const client = cluster.client(0);
    const names = ['EVAL', 'multi', 'HSET', 'SUBSCRIBE', 'CLUSTER', 'JSON.SET', 'nonsense'];
    for (const name of names) client.send(name, 'x');
    expect(client.replies).toEqual([
      expect.stringMatching(/^ERR unknown command 'EVAL': rkv does not support scripts, .*locks/),
      expect.stringMatching(/^ERR unknown command 'multi': rkv does not support transactions, /),
      expect.stringMatching(/^ERR unknown command 'HSET': rkv only stores strings/),
      expect.stringMatching(/^ERR unknown command 'SUBSCRIBE': rkv does not support Pub/),
      expect.stringMatching(
        /^ERR unknown command 'CLUSTER': rkv is not a Redis Cluster: .* standalone client/,
      ),
      expect.stringMatching(/^ERR unknown command 'JSON.SET': rkv does not support Redis module commands/),
      "ERR unknown command 'nonsense', with args beginning with: 'x' ",
    ]);
  });
});
