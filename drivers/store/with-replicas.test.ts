import { expect, test } from 'vitest';
import type { StoreInspector, StoreReading } from './store-inspector.js';
import { withReplicas } from './with-replicas.js';

const server = (...readings: (StoreReading | Error)[]): StoreInspector => ({
  describe: async () => ({ product: 'any', version: '1', settings: {} }),
  read: async () => {
    const next = readings.length > 1 ? readings.shift()! : readings[0]!;
    if (next instanceof Error) throw next;
    return next;
  },
  close: () => {},
});
const master = { instance: 'a', cpuUs: 10, rssBytes: 20, sentBytes: 30, keys: 5 };
const replica = { instance: 'b', cpuUs: 1, rssBytes: 2, sentBytes: 3, keys: 5 };

test.each([
  [false, 30],
  [true, 33],
])('replicas add their costs but not their keys (serving the load: %s)', async (servesLoad, sentBytes) => {
  const both = await withReplicas(server(master), { open: async () => server(replica), servesLoad });
  expect(await both.read!()).toMatchObject({ cpuUs: 11, rssBytes: 22, sentBytes, keys: 5 });
});

test.each<[string, () => Promise<StoreInspector>]>([
  ['refused', () => Promise.reject(new Error('refused'))],
  ['closed', async () => server(replica, new Error('closed'))],
  ['restarted', async () => server(replica, { ...replica, instance: 'c' })],
  ['become the master', async () => server({ ...replica, instance: 'a' })],
])('a replica that has %s leaves the costs unknown', async (reason, open) => {
  const both = await withReplicas(server(master), { open, servesLoad: false });
  await both.read!();
  const gap = expect.stringContaining(reason);
  expect(await both.read!()).toEqual({ instance: 'a', sentBytes: 30, keys: 5, gap });
  await both.close();
});
