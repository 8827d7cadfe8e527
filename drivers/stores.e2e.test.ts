// The drivers for network stores, each against the real server and against one that is down or sends garbage.
import { createServer } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Driver, Outcome, Session } from '../bench/config/driver.js';
import {
  freePort,
  missingProgram,
  postgresMissing,
  startDynalite,
  startEtcd,
  startNats,
  startPostgres,
  startStore,
  type TestStore,
} from '../bench/testing/stores.js';
import { driverConformance, openDriver } from './conformance.js';
import { dynamodbDriver } from './dynamodb/dynamodb.js';
import { etcdDriver } from './etcd/etcd.js';
import { httpDriver } from './http/http.js';
import { memcachedDriver } from './memcached/memcached.js';
import { natsDriver } from './nats/nats.js';
import { postgresDriver } from './sql/postgres.js';

interface Case {
  driver: Driver;
  missing: string | undefined;
  start(): Promise<TestStore>;
}

const cases: readonly Case[] = [
  { driver: memcachedDriver, missing: missingProgram('memcached', '-V'), start: startMemcached },
  { driver: etcdDriver, missing: missingProgram('etcd', '--version'), start: () => startEtcd() },
  { driver: postgresDriver, missing: postgresMissing, start: startPostgres },
  { driver: natsDriver, missing: missingProgram('nats-server', '--version'), start: () => startNats() },
  { driver: dynamodbDriver, missing: undefined, start: startDynalite },
  { driver: httpDriver, missing: undefined, start: startHttp },
];

describe.each(cases)('the $driver.name driver', ({ driver, missing, start }) => {
  const why = missing === undefined ? '' : ` (skipped: ${missing})`;
  const testStore = test.skipIf(missing !== undefined);
  let store: TestStore | undefined;
  beforeAll(async () => {
    if (missing === undefined) store = await start();
  });
  afterAll(async () => {
    await store?.stop();
  });
  const endpoints = () => [{ host: '127.0.0.1', port: store!.port }];
  driverConformance(driver.name, driver, { endpoints, skip: missing });

  // For ticketed drivers, the load loop tracks the puts.
  if (driver.openTicketed === undefined) {
    testStore(`opens many workers at once and reads its own puts${why}`, async () => {
      const sessions = await Promise.all([1, 2, 3, 4].map((id) => open(driver, store!.port, id)));
      const session = sessions[2]!;
      expect(await run(session, 'get_own_puts', 0)).toEqual({ kind: 'silent' });
      expect(await run(session, 'put', 77, Buffer.from('x'))).toMatchObject({ kind: 'ok' });
      expect(await run(session, 'get_own_puts', 0)).toMatchObject({ kind: 'ok' });
      expect(await run(session, 'delete', 77)).toMatchObject({ kind: 'ok' });
      expect(await run(session, 'get_own_puts', 0)).toMatchObject({
        kind: 'failed',
        code: 'own_put_missing',
      });
      await Promise.all(sessions.map((one) => one.close?.()));
    });
  }

  if (driver.operations!.includes('scan')) {
    testStore(`scans from a start key${why}`, async () => {
      const session = await open(driver, store!.port);
      for (const key of [500, 501, 502]) await run(session, 'put', key, Buffer.from('x'));
      expect(await run(session, 'scan', 501, Buffer.from('2'))).toMatchObject({ kind: 'ok' });
      expect(await run(session, 'scan', 999, Buffer.from('2'))).toMatchObject({ kind: 'missing' });
      await session.close?.();
    });
  }

  if (driver === memcachedDriver) {
    testStore(`keeps the old value when the next one is too large${why}`, async () => {
      const session = await open(driver, store!.port);
      const old = Buffer.from('old');
      const sizes = Array.from({ length: 40 }, (_, i) => 2 ** 20 - 80 + i);
      const kinds: string[] = [];
      for (const size of [...sizes, 2 ** 20]) {
        await run(session, 'put', 90, old);
        const outcome = await run(session, 'put', 90, Buffer.alloc(size, 1));
        kinds.push(outcome.kind);
        if (outcome.kind === 'ok') continue;
        expect(outcome).toMatchObject({ code: 'too_large', definite: true });
        expect(await run(session, 'get', 90)).toMatchObject({ kind: 'ok', value: old });
      }
      expect(kinds[0]).toBe('ok');
      expect(kinds.at(-1)).toBe('failed');
      await session.close?.();
    });
  }

  if (driver === postgresDriver) {
    testStore(`needs no CREATE privilege if the table exists${why}`, async () => {
      const name = 'pg'; // The package has no type declarations.
      const { default: pg } = await import(name);
      const admin = new pg.Client({
        host: '127.0.0.1',
        port: store!.port,
        user: 'postgres',
        database: 'postgres',
      });
      await admin.connect();
      await admin.query('CREATE TABLE given (key bytea PRIMARY KEY, value bytea NOT NULL)');
      await admin.query('CREATE USER guest; GRANT SELECT, INSERT, UPDATE, DELETE ON given TO guest');
      await admin.end();
      const settings = { user: 'guest', table: 'given' };
      const { run: runOne, close } = await openDriver(driver, endpoints(), settings);
      expect(await runOne('put', 1, Buffer.from('x'))).toMatchObject({ kind: 'ok' });
      await close();
      await expect(openDriver(driver, endpoints(), { ...settings, table: 'absent' })).rejects.toThrow(
        /permission denied/,
      );
    });
  }

  testStore(`accepts any bytes as a key, or reports a bad key${why}`, async () => {
    const session = await open(driver, store!.port);
    const key = Buffer.from([0, 32, 47, 37, 255, 10]);
    const outcome = await run(session, 'put', key, Buffer.from('x'));
    if (outcome.kind === 'failed') expect(outcome).toMatchObject({ code: 'bad_key', definite: true });
    else expect(await run(session, 'get', key)).toMatchObject({ kind: 'ok' });
    // Its last byte is a space in Latin-1.
    const letters = Buffer.from('voilà');
    expect(await run(session, 'put', letters, Buffer.from('value'))).toMatchObject({ kind: 'ok' });
    expect(await run(session, 'get', letters)).toMatchObject({ kind: 'ok', value: Buffer.from('value') });
    await session.close?.();
  });

  test('reports a server that is down, when opening or in each outcome', async () => {
    const port = await freePort();
    const opened = await open(driver, port).catch((error: Error) => error);
    if (opened instanceof Error) {
      expect(opened.message).toContain('127.0.0.1');
      expect(opened.message).not.toContain('\n');
      return;
    }
    expect(await run(opened, 'put', 1, Buffer.from('x'))).toMatchObject({ kind: 'failed', definite: true });
    await opened.close?.();
  });

  test('reports no success on a server with another protocol', async () => {
    const server = createTcpServer((socket) => {
      socket.on('error', () => {});
      socket.on('data', () => socket.end('what?\r\n'));
    });
    const port = await freePort();
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
    const opened = await open(driver, port).catch((error: Error) => error);
    if (!(opened instanceof Error)) {
      expect(await run(opened, 'put', 1, Buffer.from('x'))).toMatchObject({ kind: 'failed' });
      await opened.close?.();
    }
    await new Promise((resolve) => server.close(resolve));
  });

  testStore(`fails operations after the server stops${why}`, async () => {
    const doomed = await start();
    let isStopped = false;
    const stop = async (): Promise<void> => {
      if (!isStopped) await doomed.stop();
      isStopped = true;
    };
    onTestFinished(stop);
    const session = await open(driver, doomed.port);
    expect(await run(session, 'put', 5, Buffer.from('x'))).toMatchObject({ kind: 'ok' });
    await stop();
    const outcomes = [
      await run(session, 'get', 5),
      await run(session, 'get', 5),
      await run(session, 'get', 5),
    ];
    expect(outcomes.map(({ kind }) => kind)).toEqual(['failed', 'failed', 'failed']);
    // By the third read the driver knows that the connection is gone, so it sends nothing.
    expect(outcomes[2]).toMatchObject({ definite: true });
    await session.close?.();
  });
});

test('unknown settings are rejected by name', async () => {
  await expect(open(etcdDriver, 1, 1, { serialisable: true })).rejects.toThrow(
    /driverOptions for the etcd driver: .*serialisable.* Supported settings: .*serializable/,
  );
});

async function open(
  driver: Driver,
  port: number,
  workerId = 1,
  settings: Record<string, unknown> = {},
): Promise<Session> {
  const endpoints = [{ host: '127.0.0.1', port }];
  if (driver.openTicketed !== undefined) {
    const { run, close } = await openDriver(driver, endpoints, settings);
    return { run: (operation, drawKey, drawValue) => run(operation, drawKey(), drawValue()), close };
  }
  const own: number[] = [];
  return driver.open!(workerId, {
    endpoints,
    connections: 'shared',
    timeoutMs: 5000,
    concurrentWorkers: 4,
    settings,
    ownPuts: { add: (key) => void own.push(key), pick: () => own[0] },
  });
}

async function run(
  session: Session,
  operation: string,
  key: number | Buffer,
  value = Buffer.alloc(0),
): Promise<Outcome> {
  return session.run(
    operation,
    () => key,
    () => value,
  );
}

async function startMemcached(): Promise<TestStore> {
  const port = await freePort();
  const user = process.getuid?.() === 0 ? ['-u', 'nobody'] : [];
  return startStore(port, 'memcached', ['-p', String(port), '-l', '127.0.0.1', '-U', '0', ...user]);
}

async function startHttp(): Promise<TestStore> {
  const values = new Map<string, Buffer>();
  const port = await freePort();
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const path = request.url!;
      if (request.method === 'PUT') values.set(path, Buffer.concat(chunks));
      const value = values.get(path);
      if (request.method === 'DELETE') values.delete(path);
      response.statusCode = value === undefined ? 404 : 200;
      response.end(request.method === 'GET' ? value : '');
    });
  });
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  return {
    port,
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
