// etcd specifics: revisions, authentication with expiring tokens, and TLS.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Outcome } from '../../bench/config/driver.js';
import { parseStoreUrl } from '../../bench/config/store-url.js';
import { missingProgram, startEtcd, type TestStore } from '../../bench/testing/stores.js';
import { type Authority, createAuthority, opensslMissing } from '../../server/testing/certificates.js';
import { openDriver } from '../conformance.js';
import { etcdDriver } from './etcd.js';

const missing = missingProgram('etcd', '--version');
const why = missing === undefined ? '' : ` (skipped: ${missing})`;

function open(url: string, settings = {}) {
  const address = parseStoreUrl(url);
  if (typeof address === 'string') throw new Error(address);
  return openDriver(etcdDriver, [address], { ...address.settings, ...settings });
}

test.each([
  ['HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n<!DOCTYPE html>', 'the reply is an HTML page'],
  ['SSH-2.0-OpenSSH_9.2\r\n', '.*HTTP.*'],
])('reports a server that is not etcd: %j', async (reply, reason) => {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => socket.end(reply));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(open(`etcd://127.0.0.1:${port}`)).rejects.toThrow(
    new RegExp(`^127.0.0.1:${port} does not respond like etcd: ${reason}; pass`),
  );
});

describe.skipIf(missing !== undefined)(`etcd${why}`, () => {
  let store: TestStore;
  beforeAll(async () => {
    store = await startEtcd();
  });
  afterAll(() => store?.stop());

  test('reports the revision of a delete, and of a read that finds nothing', async () => {
    const { run, close } = await open(`etcd://any:password@127.0.0.1:${store.port}`);
    const deletionOf = (outcome: Outcome) => ('deletion' in outcome ? outcome.deletion : undefined);
    await run('put', 88, Buffer.from('x'));
    const deleted = deletionOf(await run('delete', 88));
    expect(deleted).toBeGreaterThan(1);
    expect(deletionOf(await run('delete', 88))).toBeNull();
    expect(await run('get', 88)).toEqual({ kind: 'missing', deletion: deleted });
    await run('put', 89, Buffer.from('x'));
    expect(await run('get', 88)).toEqual({ kind: 'missing', deletion: Number(deleted) + 1 });
    await close();
  });

  test('counts its keys, and deletes only those with a prefix', async () => {
    const endpoints = [{ host: '127.0.0.1', port: store.port }];
    const { run, close } = await openDriver(etcdDriver, endpoints);
    for (const key of ['b', 'b:1', 'b:2', 'b;']) await run('put', Buffer.from(key), Buffer.from('x'));
    await close();
    const options = { endpoints, timeoutMs: 5000, concurrentWorkers: 1, settings: {} };
    const maintenance = await etcdDriver.openMaintenance!({ ...options, connections: 'shared' });
    onTestFinished(() => maintenance.close());
    const prefix = Buffer.from('b:');
    expect(String(await maintenance.findKeys!(prefix))).toBe('b:1,b:2');
    const before = await maintenance.countKeys!();
    expect(await maintenance.deleteKeys!(prefix)).toBe(2);
    expect(await maintenance.countKeys!()).toBe(before! - 2);
    expect(await maintenance.findKeys!(prefix)).toEqual([]);
  });

  test('requires credentials once authentication is on, and reports an expired token once', async () => {
    const ask = async (path: string, body: object, token?: string): Promise<string> => {
      const url = `http://127.0.0.1:${store.port}/v3/auth/${path}`;
      const headers = token === undefined ? {} : { authorization: token };
      const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
      expect(response.status, path).toBe(200);
      return ((await response.json()) as { token?: string }).token ?? '';
    };
    await ask('user/add', { name: 'root', password: 'p@ss' });
    await ask('role/add', { name: 'root' });
    await ask('user/grant', { user: 'root', role: 'root' });
    await ask('user/add', { name: 'guest', password: 'x' });
    await ask('enable', {});
    const guest = await etcdDriver.openMaintenance!({
      endpoints: [{ host: '127.0.0.1', port: store.port }],
      connections: 'shared',
      timeoutMs: 30_000,
      concurrentWorkers: 1,
      settings: { user: 'guest', password: 'x' },
    });
    onTestFinished(() => guest.close());
    await expect(guest.findKeys!(Buffer.from('a'))).rejects.toThrow(/denies .*; choose a --key-prefix/);
    const place = `127.0.0.1:${store.port}`;
    await expect(open(`etcd://${place}`)).rejects.toThrow(/requires authentication; pass --user/);
    await expect(open(`etcd://root:wrong@${place}`)).rejects.toThrow(
      /rejected the credentials .*; check the user/,
    );
    await expect(open(`etcd://:p%40ss@${place}`)).rejects.toThrow(/pass one with --user/);
    const { run, close } = await open(`etcd://root:p%40ss@${place}`);
    onTestFinished(close);
    expect(await run('put', 1, Buffer.from('x'))).toEqual({ kind: 'ok' });
    // Toggling authentication invalidates every token, as if it had expired.
    await ask('disable', {}, await ask('authenticate', { name: 'root', password: 'p@ss' }));
    await ask('enable', {});
    expect(await run('put', 1, Buffer.from('y'))).toMatchObject({ code: 'http_401', definite: true });
    expect(await run('put', 1, Buffer.from('y'))).toEqual({ kind: 'ok' });
    expect(await run('get', 1)).toEqual({ kind: 'ok', value: Buffer.from('y') });
  });
});

describe.skipIf(missing !== undefined || opensslMissing !== undefined)(`etcd with TLS${why}`, () => {
  let authority: Authority;
  let store: TestStore;
  beforeAll(async () => {
    authority = createAuthority();
    store = await startEtcd({ tls: authority.sign('server', 'IP:127.0.0.1') });
  });
  afterAll(async () => {
    await store?.stop();
    authority?.remove();
  });

  test('connects with etcds://, and explains a missing TLS setting', async () => {
    const place = `127.0.0.1:${store.port}`;
    const { run, close } = await open(`etcds://${place}`, { tls: { ca: authority.ca } });
    expect(await run('put', 1, Buffer.from('x'))).toEqual({ kind: 'ok' });
    await close();
    await expect(open(`etcd://${place}`)).rejects.toThrow(/if it uses TLS, add --tls/);
    await expect(open(`etcds://${place}`)).rejects.toThrow(
      /is not trusted .*; pass its CA certificate with --tls-ca/,
    );
  });

  test('asks for a client certificate if the server verifies clients', async () => {
    const flags = ['--client-cert-auth', '--trusted-ca-file', authority.ca];
    const strict = await startEtcd({ tls: authority.sign('strict', 'IP:127.0.0.1'), flags });
    onTestFinished(() => strict.stop());
    const [url, { ca }] = [`etcds://127.0.0.1:${strict.port}`, authority];
    await expect(open(url, { tls: { ca } })).rejects.toThrow('pass a client certificate');
    const { run, close } = await open(url, { tls: { ca, ...authority.sign('client', 'DNS:client') } });
    onTestFinished(close);
    expect(await run('put', 1, Buffer.from('x'))).toEqual({ kind: 'ok' });
  });

  test('reports a server without TLS', async () => {
    const plain = await startEtcd();
    onTestFinished(() => plain.stop());
    await expect(open(`etcd://127.0.0.1:${plain.port}?tls=true`)).rejects.toThrow(
      /does not use TLS.* remove --tls/,
    );
  });
});
