// Starts each kind of store so that it requires TLS and a client certificate.
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { vi } from 'vitest';
import { startMariadb, startPostgres, type TestStore } from '../../bench/testing/stores.js';
import { mysqlConnector } from '../sql/mysql-client.js';
import { postgresConnector } from '../sql/postgres-client.js';

/** The paths of the server's certificate and key, and of the CA that signs its clients. */
export type ServerFiles = Readonly<Record<'ca' | 'cert' | 'key', string>>;

/** Terminates TLS in front of a store whose protocol starts after the TLS handshake. */
export async function behindTls(starting: Promise<TestStore>, files: ServerFiles): Promise<TestStore> {
  const store = await starting;
  const [ca, cert, key] = [files.ca, files.cert, files.key].map((path) => readFileSync(path));
  const server = createServer({ ca, cert, key, requestCert: true }, (client) => {
    const inner = connect(store.port, '127.0.0.1');
    client.pipe(inner).pipe(client);
    client.on('error', () => {}).on('close', () => inner.destroy());
    inner.on('error', () => {}).on('close', () => client.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const stop = (): Promise<void> => {
    server.close();
    return store.stop();
  };
  return { port: (server.address() as AddressInfo).port, stop };
}

export async function startTlsPostgres(files: ServerFiles): Promise<TestStore> {
  const store = await startPostgres();
  const admin = await (await postgresConnector({ table: 'unused' }, 20_000))({
    host: '127.0.0.1',
    port: store.port,
  });
  const show = async (name: string) => String((await admin.query(`SHOW ${name}`)).rows[0]![name]);
  const data = await show('data_directory');
  const { uid, gid } = statSync(data);
  for (const [name, path] of Object.entries(files)) {
    copyFileSync(path, join(data, name));
    chownSync(join(data, name), uid, gid);
    await admin.query(`ALTER SYSTEM SET ssl_${name}_file = '${name}'`);
  }
  writeFileSync(await show('hba_file'), 'hostssl all all 127.0.0.1/32 trust clientcert=verify-ca\n');
  await admin.query('ALTER SYSTEM SET ssl = on');
  await admin.query('SELECT pg_reload_conf()');
  await vi.waitUntil(async () => (await show('ssl')) === 'on', { timeout: 20_000 });
  await admin.close();
  return store;
}

export async function startTlsMariadb(files: ServerFiles): Promise<TestStore> {
  // The server may run as another user.
  const folder = mkdtempSync(join(tmpdir(), 'rkv-mariadb-tls-'));
  chmodSync(folder, 0o755);
  const flags = Object.entries(files).map(([name, path]) => {
    writeFileSync(join(folder, name), readFileSync(path), { mode: 0o644 });
    return `--ssl-${name}=${join(folder, name)}`;
  });
  const store = await startMariadb(flags).finally(() => rmSync(folder, { recursive: true }));
  const connectTo = await mysqlConnector({ table: 'unused', user: 'root' }, 20_000);
  const admin = await connectTo({ host: '127.0.0.1', port: store.port });
  await admin.query('CREATE USER app@localhost, app@`127.0.0.1` REQUIRE X509');
  await admin.query('GRANT ALL ON *.* TO app@localhost, app@`127.0.0.1`');
  await admin.close();
  return store;
}
