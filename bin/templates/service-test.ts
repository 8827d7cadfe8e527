// Run it with: rkv test service.test.ts
import assert from 'node:assert/strict';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { RkvClient, ServiceClient, serviceConformance, startLocalCluster } from '../../server/index.js';
import service from './service.js';

// These tests check handoff, merging and queries. Add sample calls for each command that you write.
serviceConformance(service, test, [
  ['add', 'a', 1],
  ['add', 'a', 2],
  ['add', 'b', 5],
  ['get', 'a'],
  ['top', 10],
]);

test('three nodes count every add, and keep the totals when a node joins', async () => {
  const file = fileURLToPath(new URL('./service.ts', import.meta.url));
  const cluster = await startLocalCluster({ nodes: 3, ringSize: 16, services: [file] });
  const clients: RkvClient[] = [];
  const connect = async (index: number) => {
    const { host, clientPort } = cluster.members[index]!;
    const client = await RkvClient.connect({ host, port: clientPort });
    clients.push(client);
    return new ServiceClient(client, service);
  };
  try {
    const nodes = await Promise.all([0, 1, 2].map(connect));
    for (let page = 1; page <= 20; page++)
      await Promise.all(nodes.map((node) => node.call('add', `page${page}`, page)));

    const joined = await connect(await cluster.join());
    for (let page = 1; page <= 20; page++) assert.equal(await joined.call('get', `page${page}`), 3 * page);
    assert.equal(await joined.call('add', 'page1', 100), 103);
    assert.deepEqual(await joined.query('top', 2), [
      ['page1', 103],
      ['page20', 60],
    ]);
  } finally {
    for (const client of clients) client.close();
    await cluster.stop();
  }
});
