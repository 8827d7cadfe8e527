/**
 * Servers that join a cluster at startup, on real sockets: admitted by plan and commit, and rejoining after
 * data loss.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { transferLimitsOf } from '../cli/server-flags.js';
import { RkvClient } from '../client/index.js';
import { startTestServer, type TestServer, type TestServerOptions, until } from '../testing/test-server.js';

const endings: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

const quorum = { n: 2, r: 2, w: 2 };

async function started(number: number, cluster: TestServerOptions['cluster']): Promise<TestServer> {
  const server = await startTestServer({ name: `node${number}@127.0.0.1`, cluster: { quorum, ...cluster } });
  endings.push(() => server.stop());
  return server;
}

async function clientOf({ clientPort }: TestServer): Promise<RkvClient> {
  const client = await RkvClient.connect({ host: '127.0.0.1', port: clientPort });
  endings.push(() => client.close());
  return client;
}

describe('a server that joins at startup', () => {
  it('serves once admitted, and rejoins as the same member after losing its data', async () => {
    const first = await started(1, {});
    const atFirst = await clientOf(first);
    for (let i = 0; i < 50; i++) await atFirst.send('SET', `k${i}`, `v${i}`);
    // Nothing listens on the first address. The ring size comes from the cluster.
    const join = [1, first.clientPort].map((port) => ({ host: '127.0.0.1', port }));
    const second = await started(2, { join, ringSize: undefined });
    const atSecond = await clientOf(second);
    await expect(atSecond.send('GET', 'k1')).rejects.toThrow('joining a cluster');
    await until('the plan', async () => (await atFirst.administer('plan')).isOk);
    expect((await atFirst.administer('commit')).isOk).toBe(true);
    expect(String(await atSecond.send('GET', 'k1'))).toBe('v1');
    await until('nothing moves', async () => (await atFirst.administer('transfers')).text.startsWith('No '));
    atSecond.close();
    await second.stop();

    const again = await started(2, { join, ringSize: undefined });
    expect(again.log).toContainEqual(expect.objectContaining({ event: 'cluster-found', status: 'valid' }));
    await until('it has its data back', () => again.log.some(({ event }) => event === 'refill-done'));
    await again.ready(40_000);
    const reader = await clientOf(again);
    for (let i = 0; i < 50; i++) expect(String(await reader.send('GET', `k${i}`))).toBe(`v${i}`);
    expect((await reader.administer('member-status')).text).toContain('Valid:2 / Leaving:0');
  });

  it('receives partitions no faster than --transfer-rate allows', async () => {
    const megabytesPerSecond = 0.2;
    const handoffLimits = transferLimitsOf({ transferRate: megabytesPerSecond, transferLimit: undefined });
    const first = await started(1, { handoffLimits });
    const atFirst = await clientOf(first);
    for (let i = 0; i < 100; i++) await atFirst.send('SET', `k${i}`, 'v'.repeat(8000));
    await started(2, { join: [{ host: '127.0.0.1', port: first.clientPort }], ringSize: undefined });
    await until('the plan', async () => (await atFirst.administer('plan')).text.includes('node2'));
    const begunMs = performance.now();
    expect((await atFirst.administer('commit')).isOk).toBe(true);
    const sentBytes = () =>
      first.log
        .filter(({ event }) => event === 'handoff-sent')
        .reduce((sum, { bytes }) => sum + Number(bytes), 0);
    // One copy of each key.
    await until('all is sent', () => sentBytes() >= 800_000);
    // The initial burst is 100 ms worth of data plus one chunk.
    const leastMs = (sentBytes() - 100_000) / (megabytesPerSecond * 1000);
    expect(performance.now() - begunMs).toBeGreaterThan(leastMs);
  });
});
