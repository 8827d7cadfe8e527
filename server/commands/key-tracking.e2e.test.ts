// An unmodified Redis client with client-side caching, against one node.
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { BasicClientSideCache, createClient } from 'redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type * as ServerModule from '../index.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const dist = resolve(root, process.env.RKV_DIST ?? 'dist');
const server = (await import(pathToFileURL(join(dist, 'server', 'index.js')).href)) as typeof ServerModule;

let cluster: ServerModule.LocalCluster;
beforeAll(async () => {
  cluster = await server.startLocalCluster({ nodes: 1, ringSize: 16 });
});
afterAll(() => cluster?.stop());

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + 10_000;
  while (!(await isSo())) {
    if (performance.now() > endMs) throw new Error(`${what}: not within 10 s`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

it('node-redis reads from its cache and refetches keys that others wrote', async () => {
  const url = `redis://127.0.0.1:${cluster.members[0]!.clientPort}`;
  const cache = new BasicClientSideCache({ maxEntries: 100 });
  const reader = createClient({ url, RESP: 3, clientSideCache: cache });
  const writer = createClient({ url });
  reader.on('error', () => {});
  try {
    await Promise.all([reader.connect(), writer.connect()]);
    for (const value of ['one', 'two', 'three']) {
      await writer.set('k', value);
      await until(`the reader sees ${value}`, async () => (await reader.get('k')) === value);
      const { hitCount } = cache.stats();
      expect(await reader.get('k')).toBe(value);
      expect(cache.stats().hitCount).toBe(hitCount + 1);
    }
    await writer.set('k', 'short', { expiration: { type: 'PX', value: 200 } });
    await until('the reader sees the value', async () => (await reader.get('k')) === 'short');
    await until('the value has expired in the cache', async () => (await reader.get('k')) === null);
    await writer.flushAll();
  } finally {
    reader.destroy();
    writer.destroy();
  }
});
