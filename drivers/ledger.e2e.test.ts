// The ledger test and endpoint failover for the HTTP, etcd, NATS, DynamoDB and embedded drivers. Every count comes from the
// store itself or from its own client library.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DynamoDBClient, ScanCommand } from '@aws-sdk/client-dynamodb';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { ClassicLevel } from 'classic-level';
import { open as openLmdb } from 'lmdb';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Driver } from '../bench/config/driver.js';
import { freePort, missingProgram, startEtcd, startNats, type TestStore } from '../bench/testing/stores.js';
import { CuttingProxy } from './conformance/cutting-proxy.js';
import { driverLedger, openDriver, type StoreCounts } from './conformance.js';
import { dynamodbDriver } from './dynamodb/dynamodb.js';
import { leveldbDriver } from './embedded/leveldb.js';
import { lmdbDriver } from './embedded/lmdb.js';
import { etcdDriver } from './etcd/etcd.js';
import { etcdGatewayDriver } from './etcd/testing/gateway-driver.js';
import { httpDriver } from './http/http.js';
import { natsDriver } from './nats/nats.js';
import { haproxyMissing, ledgerProblems, runLedger, startHaproxy } from './testing/ledger.js';

interface Store {
  driver: Driver;
  missing: string | undefined;
  start(): Promise<TestStore>;
  count(port: number): Promise<StoreCounts>;
  /** The mode of the HAProxy to put in front of it. */
  proxyMode: 'tcp' | 'http';
}

const stores: readonly Store[] = [
  { driver: httpDriver, missing: undefined, start: startCounter, count: countHttp, proxyMode: 'http' },
  {
    driver: etcdDriver,
    missing: missingProgram('etcd', '--version'),
    start: () => startEtcd(),
    count: countEtcd,
    proxyMode: 'tcp',
  },
  {
    driver: etcdGatewayDriver,
    missing: missingProgram('etcd', '--version'),
    start: () => startEtcd(),
    count: countEtcd,
    proxyMode: 'http',
  },
  {
    driver: natsDriver,
    missing: missingProgram('nats-server', '--version'),
    start: () => startNats(),
    count: countNats,
    proxyMode: 'tcp',
  },
  {
    driver: dynamodbDriver,
    missing: undefined,
    start: startDynalite,
    count: countDynamodb,
    proxyMode: 'http',
  },
];

const loopback = (port: number) => ({ host: '127.0.0.1', port });

describe.each(stores)('$driver.name', ({ driver, missing, start, count, proxyMode }) => {
  let store: TestStore;
  beforeAll(async () => {
    if (missing !== undefined) return;
    store = await start();
    // Creates the bucket or table.
    await (await openDriver(driver, [loopback(store.port)])).close();
  });
  afterAll(() => store?.stop());
  const options = { endpoint: () => loopback(store.port), count: () => count(store.port), skip: missing };
  driverLedger(driver.name, driver, options);

  test.skipIf(missing ?? haproxyMissing)(
    'counts what the store did behind HAProxy, which loses its backend',
    async () => {
      const backend = await CuttingProxy.start(loopback(store.port), 2);
      onTestFinished(() => backend.close());
      const haproxy = await startHaproxy(backend.address.port, proxyMode);
      onTestFinished(() => haproxy.stop());
      const behind = { ...options, endpoint: () => loopback(haproxy.port) };
      const scenario = { cuts: true, retryOn: 'definite' } as const;
      expect(
        ledgerProblems(await runLedger(driver, behind, { ...scenario, proxy: backend }), scenario),
      ).toEqual([]);
    },
  );

  test.skipIf(missing)('opens with an endpoint down, and moves on when another one dies', async () => {
    const warn = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    // rkv warns once per address, so the dead endpoint needs a port that no earlier test has had.
    const dead = loopback(await freePort());
    const members = await Promise.all([1, 2].map((seed) => CuttingProxy.start(loopback(store.port), seed)));
    onTestFinished(() => members[1]!.close());
    const { run, close } = await openDriver(driver, [dead, ...members.map(({ address }) => address)]);
    onTestFinished(close);
    expect(String(warn.mock.calls)).toMatch(`Warning: cannot connect to 127.0.0.1:${dead.port}`);
    expect(await run('put', 1, Buffer.from('x'))).toEqual({ kind: 'ok' });
    members[0]!.close();
    expect(await run('get', 1)).toMatchObject({ kind: 'failed' });
    await expect
      .poll(() => run('get', 1), { timeout: 20_000 })
      .toEqual({ kind: 'ok', value: Buffer.from('x') });
    for (let key = 2; key < 10; key++) expect(await run('put', key)).toEqual({ kind: 'ok' });
  });
});

test.skipIf(missingProgram('etcd', '--version')).each([etcdDriver, etcdGatewayDriver])(
  '$name: a write that exceeds the quota may have been applied',
  async (driver) => {
    const store = await startEtcd({ flags: ['--quota-backend-bytes', '100000'] });
    onTestFinished(() => store.stop());
    const { run, close } = await openDriver(driver, [loopback(store.port)]);
    onTestFinished(close);
    expect(await run('put', 1, Buffer.alloc(200_000))).toMatchObject({
      message: expect.stringContaining('space exceeded'),
      definite: false,
    });
    expect(await run('put', Buffer.alloc(0))).toMatchObject({ code: 'http_400', definite: true });
  },
);

describe('embedded stores', () => {
  const folder = mkdtempSync(join(tmpdir(), 'rkv-embedded-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const config = (name: string) => () => ({ endpoints: [`${name}:${join(folder, name)}`] });
  driverLedger('lmdb', lmdbDriver, {
    config: config('lmdb'),
    count: async () => {
      const database = openLmdb({ path: join(folder, 'lmdb'), keyEncoding: 'binary' });
      const applied = database.getCount();
      await database.close();
      return { applied };
    },
  });
  driverLedger('leveldb', leveldbDriver, {
    config: config('leveldb'),
    count: async () => {
      const database = new ClassicLevel(join(folder, 'leveldb'));
      const keys = await database.keys().all();
      await database.close();
      return { applied: keys.length };
    },
  });
});

/** An HTTP store that counts the PUTs that arrive and those that it applies, and reports both at `/counts`. */
async function startCounter(): Promise<TestStore> {
  const counts = { applied: 0, requests: 0 };
  const server = createServer((request, response) => {
    const isPut = request.method === 'PUT';
    if (isPut) counts.requests++;
    request.resume().on('end', () => {
      if (isPut) counts.applied++;
      response.end(request.url === '/counts' ? JSON.stringify(counts) : 'x');
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    stop: async () => server.close().closeAllConnections(),
  };
}

async function countHttp(port: number): Promise<StoreCounts> {
  return (await fetch(`http://127.0.0.1:${port}/counts`)).json() as Promise<StoreCounts>;
}

/** Every write raises the revision by one. */
async function countEtcd(port: number): Promise<StoreCounts> {
  const range = await fetch(`http://127.0.0.1:${port}/v3/kv/range`, {
    method: 'POST',
    body: '{"key":"AA=="}',
  });
  const { header } = (await range.json()) as { header: { revision: string } };
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const [, puts] = /^grpc_server_started_total\{grpc_method="Put".* (\d+)$/m.exec(metrics)!;
  return { applied: Number(header.revision), requests: Number(puts) };
}

/** Every write raises the stream's sequence number by one. */
async function countNats(port: number): Promise<StoreCounts> {
  const connection = await connect({ servers: `127.0.0.1:${port}` });
  const { streamInfo } = await (await new Kvm(connection).open('rkv_bench')).status();
  await connection.close();
  return { applied: streamInfo.state.last_seq };
}

let putItems = 0;

/** Starts dynalite, a DynamoDB emulator, and counts its PutItem requests. */
async function startDynalite(): Promise<TestStore> {
  const name = 'dynalite'; // The package has no type declarations.
  const { default: dynalite } = (await import(name)) as { default: (options: object) => Server };
  const server = dynalite({ createTableMs: 0 }).listen(0, '127.0.0.1');
  server.keepAliveTimeout = 0;
  server.on('request', (request) => {
    if (String(request.headers['x-amz-target']).endsWith('.PutItem')) putItems++;
    // Its own handler throws when a connection is cut inside a request.
    request.removeAllListeners('error');
  });
  await once(server, 'listening');
  const stop = async (): Promise<void> => {
    server.close();
    server.closeAllConnections();
  };
  return { port: (server.address() as AddressInfo).port, stop };
}

async function countDynamodb(port: number): Promise<StoreCounts> {
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const client = new DynamoDBClient({ region: 'local', endpoint: `http://127.0.0.1:${port}`, credentials });
  const { Count } = await client.send(new ScanCommand({ TableName: 'rkv_bench', Select: 'COUNT' }));
  client.destroy();
  return { applied: Count!, requests: putItems };
}
