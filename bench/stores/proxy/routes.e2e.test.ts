// Checks that each way in which a built-in driver opens a socket follows the routes, and still verifies and names
// the real endpoint. Nothing listens at the endpoints, so a driver that ignores its route cannot connect.
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, readFileSync, statSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openDriver } from '../../../drivers/conformance.js';
import { builtInDriver } from '../../../drivers/index.js';
import { postgresConnector } from '../../../drivers/sql/postgres-client.js';
import { firstBypass, newBypassRecord, useRoutes } from '../../../drivers/wire/routes.js';
import { type Authority, createAuthority, opensslMissing } from '../../../server/testing/certificates.js';
import { withFolder } from '../../testing/run-rkv.js';
import * as stores from '../../testing/stores.js';

const host = '127.0.0.1';
const etcdMissing = stores.missingProgram('etcd', '--version');
const natsMissing = stores.missingProgram('nats-server', '--version');

describe.skipIf(opensslMissing)('a driver with routes', { timeout: 120_000 }, () => {
  let authority: Authority;
  let files: { cert: string; key: string };
  beforeAll(() => {
    authority = createAuthority();
    // The certificate is valid for the route's address, which must not make it valid for 127.0.0.3.
    files = authority.sign('server', `IP:${host},IP:127.0.0.2,DNS:localhost`);
  });
  afterAll(() => authority.remove());
  afterEach(() => useRoutes(undefined));

  /** Resolves with the port of the endpoints that the driver was given. */
  async function checkRoutes(name: string, route: number, settings: object = {}): Promise<number> {
    const port = await stores.freePort();
    const bypass = newBypassRecord();
    const places = ['localhost', '127.0.0.2', '127.0.0.3'].map((one) => `${one}:${port}`);
    const table = new Map(places.map((place) => [place, { host, port: route }]));
    useRoutes({ table, bypass, observesSockets: false });
    const driver = (await builtInDriver(name))!;
    const open = (host: string) =>
      openDriver(driver, [{ host, port }], { ...settings, tls: { ca: authority.ca } });
    for (const named of ['localhost', '127.0.0.2']) {
      const { run, close } = await open(named);
      expect(await run('put', 1, Buffer.from('x'))).toMatchObject({ kind: 'ok' });
      await close();
    }
    await expect(open('127.0.0.3')).rejects.toThrow(/127\.0\.0\.3.*certificate|certificate.*127\.0\.0\.3/);
    expect(firstBypass(bypass)).toBeUndefined();
    return port;
  }

  /** Terminates TLS in front of a store, and records the server names and the plaintext that clients send. */
  async function withTls(storePort: number) {
    const seen = { names: new Set<unknown>(), text: '' };
    const keys = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
    const server = createTlsServer(keys, (client) => {
      seen.names.add(client.servername);
      const store = connect(storePort, host).on('error', () => client.destroy());
      client.on('error', () => store.destroy());
      client.on('data', (chunk) => {
        seen.text += chunk;
      });
      client.pipe(store).pipe(client);
    });
    return { port: await listen(server), seen };
  }

  test.for([
    ['redis', stores.redisMissing, stores.startRedis, false],
    ['http', undefined, startHttp, true],
    ['etcd', etcdMissing, stores.startEtcd, false],
    ['etcd', etcdMissing, stores.startEtcd, true],
    ['dynamodb', undefined, stores.startDynalite, true],
  ] as const)('%s', async ([name, missing, start, isHttp], { skip }) => {
    skip(missing !== undefined);
    const { port: route, seen } = await withTls(await started(start()));
    const port = await checkRoutes(name, route, name === 'etcd' && isHttp ? { transport: 'gateway' } : {});
    expect(seen.names).toContain('localhost');
    const hosts = new Set(seen.text.toLowerCase().match(/(?<=\r\nhost: )\S+/g));
    expect([...hosts]).toEqual(isHttp ? [`localhost:${port}`, `127.0.0.2:${port}`] : []);
  });

  test.skipIf(natsMissing)('nats', async () => {
    const flags = ['--tls', '--tlscert', files.cert, '--tlskey', files.key];
    await checkRoutes('nats', await started(stores.startNats(flags)));
  });

  test.skipIf(stores.postgresMissing)('postgres', async () => {
    const port = await started(stores.startPostgres());
    const admin = await (await postgresConnector({ table: 'unused' }, 60_000))({ host, port });
    onTestFinished(() => admin.close());
    const show = async (name: string) => String((await admin.query(`SHOW ${name}`)).rows[0]![name]);
    const folder = await show('data_directory');
    const { uid, gid } = statSync(folder);
    for (const [from, to] of [
      [files.cert, 'server.crt'],
      [files.key, 'server.key'],
    ] as const) {
      copyFileSync(from, join(folder, to));
      chownSync(join(folder, to), uid, gid);
    }
    await admin.query('ALTER SYSTEM SET ssl = on');
    await admin.query('SELECT pg_reload_conf()');
    await expect.poll(() => show('ssl'), { timeout: 60_000 }).toBe('on');
    await checkRoutes('postgres', port);
  });

  test.skipIf(stores.mariadbMissing)('mysql', () =>
    withFolder(async (folder) => {
      // The server runs as another user, who must be able to read the copies.
      chmodSync(folder, 0o755);
      const flags = Object.entries(files).map(([name, file]) => {
        copyFileSync(file, join(folder, name));
        chmodSync(join(folder, name), 0o644);
        return `--ssl-${name}=${join(folder, name)}`;
      });
      await checkRoutes('mysql', await started(stores.startMariadb(flags)), { database: 'mysql' });
    }),
  );
});

async function started(starting: Promise<stores.TestStore>): Promise<number> {
  const store = await starting;
  onTestFinished(() => store.stop());
  return store.port;
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function startHttp(): Promise<stores.TestStore> {
  const server = createHttpServer((request, response) => request.resume().on('end', () => response.end()));
  return { port: await listen(server), stop: async () => server.closeAllConnections() };
}
