// Tests the redis and rkv drivers over TLS.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readServerTls } from '../server/security/server-tls.js';
import { type Authority, createAuthority, opensslMissing } from '../server/testing/certificates.js';
import { startTestServer, type TestServer } from '../server/testing/test-server.js';
import { openDriver } from './conformance.js';
import { redisDriver } from './redis/redis.js';
import { rkvDriver } from './rkv.js';

describe.skipIf(opensslMissing)('on a server that serves TLS', () => {
  let authority: Authority;
  let server: TestServer;
  beforeAll(async () => {
    authority = createAuthority();
    const files = { ...authority.sign('server', 'IP:127.0.0.1'), ca: authority.ca };
    server = await startTestServer({
      tls: await readServerTls({ ...files, clientAuth: false, cluster: false }),
    });
  });
  afterAll(async () => {
    await server?.stop();
    authority?.remove();
  });

  it.each([redisDriver, rkvDriver])(
    'driver $name puts and gets, and rejects an untrusted certificate',
    async (driver) => {
      const endpoints = [{ host: '127.0.0.1', port: server.clientPort }];
      const opened = await openDriver(driver, endpoints, { tls: { ca: authority.ca } });
      const value = Buffer.alloc(100_000, 7);
      expect(await opened.run('put', 1, value)).toEqual({ kind: 'ok' });
      expect(await opened.run('get', 1)).toMatchObject({ kind: 'ok' });
      expect(await opened.run('get', 2)).toEqual({ kind: 'missing' });
      await opened.close();
      await expect(openDriver(driver, endpoints, { tls: true })).rejects.toThrow('is not trusted');
      await expect(openDriver(driver, endpoints, { tls: { ca: '/nowhere' } })).rejects.toThrow(
        'cannot be read',
      );
    },
  );

  it('a missing client certificate and a mismatched key are reported', async () => {
    const { ca } = authority;
    const [own, client] = [authority.sign('strict', 'IP:127.0.0.1'), authority.sign('client', 'DNS:client')];
    const strict = await startTestServer({
      tls: await readServerTls({ ...own, ca, clientAuth: true, cluster: false }),
    });
    onTestFinished(() => strict.stop());
    const open = (tls: object) =>
      openDriver(redisDriver, [{ host: '127.0.0.1', port: strict.clientPort }], { tls });
    await expect(open({ ca })).rejects.toThrow(/^[^\n]*pass a client certificate[^\n]*$/);
    await expect(open({ ca, cert: client.cert, key: own.key })).rejects.toThrow(
      'pass the key of that certificate',
    );
    await expect(open({ ca: client.key })).rejects.toThrow('has no certificate in PEM');
    await expect(open({ ca, ...client, serverName: 'other' })).rejects.toThrow('--tls-server-name');
    await (await open({ ca, ...client })).close();
  });
});
