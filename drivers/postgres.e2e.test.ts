// The postgres driver on a real server: the protocol that it speaks itself, and statements of the user.
import { chownSync, copyFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseStoreUrl, type StoreAddress } from '../bench/config/store-url.js';
import { postgresMissing, startPostgres, type TestStore } from '../bench/testing/stores.js';
import { createAuthority, opensslMissing } from '../server/testing/certificates.js';
import { driverConformance, openDriver } from './conformance.js';
import { postgresDriver } from './postgres.js';
import { openStatements } from './sql/testing/open-statements.js';
import { sqlDriverTests } from './sql/testing/sql-driver-tests.js';

describe.skipIf(postgresMissing !== undefined)(`PostgreSQL ${postgresMissing ?? ''}`, () => {
  let store: TestStore;
  beforeAll(async () => {
    store = await startPostgres();
  });
  afterAll(() => store?.stop());
  const endpoints = () => [{ host: '127.0.0.1', port: store.port }];
  driverConformance('postgres', postgresDriver, { endpoints, skip: postgresMissing });
  const open = sqlDriverTests({ driver: postgresDriver, endpoints, openDriver });

  test('runs statements whose parameters have the types of their columns', async () => {
    const create = 'CREATE TABLE users (id int PRIMARY KEY, name text, data bytea, at date, tags jsonb)';
    expect(await (await open({ create })).run('create')).toBe('ok');
    const { run } = await open({
      insert: `INSERT INTO users VALUES ({key}, 'n' || {key}::text, {value}, '2020-01-01', '{"a":1}')`,
    });
    const bytes = Buffer.from([0, 92, 255, 39]);
    expect(await run('insert', 7, bytes)).toBe('ok');
    expect(await run('insert', 7, bytes)).toMatchObject({ code: '23505', definite: true });
    expect(await run('insert', 'seven', bytes)).toMatchObject({ code: '22P02', definite: true });
    const reads = await open({
      read: 'SELECT name FROM users WHERE id = {key}',
      exact: 'SELECT 1 FROM users WHERE id = {key}::int AND data = {value} AND name = :key',
      change: 'UPDATE users SET name = {value} WHERE id = {key} RETURNING name',
    });
    expect(await reads.run('change', 7, bytes)).toMatchObject({
      code: '22021',
      message: expect.stringMatching(/invalid byte sequence .*; for a column of text draw text/),
    });
    expect(await reads.run('read', 7)).toBe('ok');
    expect(await reads.run('read', 8)).toBe('missing');
    expect(await reads.run('change', 8, 'x')).toBe('ok');
    expect(await reads.run('change', 7, `x'; DROP TABLE users; --`)).toBe('ok');
    expect(await reads.run('read', 7)).toBe('ok');
  });

  test('finds the tables of the schema that a URL names', async () => {
    const { run } = await open({
      schema: 'CREATE SCHEMA "My App" CREATE TABLE orders (id int)',
    });
    expect(await run('schema')).toBe('ok');
    const read = 'SELECT count(*) FROM orders';
    await expect(open({ read })).rejects.toThrow(/"orders" does not exist/);
    const { settings } = parseStoreUrl('postgres://host?schema=My%20App') as StoreAddress;
    expect(await (await open({ read }, settings)).run('read')).toBe('ok');
  });

  test('undoes a transaction that fails in the middle, and stays usable', async () => {
    const { run } = await open({
      create: 'CREATE TABLE accounts (id int PRIMARY KEY, n int CHECK (n >= 0))',
    });
    expect(await run('create')).toBe('ok');
    const bank = await open({
      insert: 'INSERT INTO accounts VALUES ({key}, 5)',
      move: [
        'BEGIN',
        'UPDATE accounts SET n = n + 10 WHERE id = 1',
        'UPDATE accounts SET n = n - {value} WHERE id = 2',
        'COMMIT',
      ],
      moved: 'SELECT 1 FROM accounts WHERE id = 1 AND n = {value}',
      apart: 'INSERT INTO accounts VALUES (9, 1); INSERT INTO accounts VALUES (9, 1)',
    });
    for (const id of [1, 2]) expect(await bank.run('insert', id)).toBe('ok');
    expect(await bank.run('move', 0, '6')).toMatchObject({ code: '23514', definite: true });
    expect(await bank.run('moved', 0, '5')).toBe('ok');
    expect(await bank.run('move', 0, '5')).toBe('ok');
    expect(await bank.run('moved', 0, '15')).toBe('ok');
    // Without a transaction, the first of them stays.
    expect(await bank.run('apart')).toMatchObject({ code: '23505', definite: false });
  });

  test('says before the run what is wrong with a statement', async () => {
    const refused = (text: string | string[]) =>
      openStatements(postgresDriver, endpoints(), { fine: 'SELECT 1', bad: text });
    await expect(refused('SELECT x FROM absent WHERE id = {key}')).rejects.toThrow(
      /^the server refuses SELECT x FROM absent WHERE id = \$1: relation "absent" does not exist$/,
    );
    // PostgreSQL has comments inside of comments.
    await expect(refused('SELECT 1 /* /* */ + {key} */')).rejects.toThrow(
      /it has 0 parameters, and 1 are drawn/,
    );
    await expect(refused(['BEGIN', 'SELECT 1'])).rejects.toThrow(
      /^bad begins a transaction and never ends it/,
    );
    await expect(refused('BEGIN')).rejects.toThrow(/^a transaction begins and never ends/);
  });

  test('ends a statement that waits for data, and one that takes too long', async () => {
    const { run, expire } = await open({
      copy: 'COPY pg_temp.t FROM STDIN',
      sleep: 'SELECT pg_sleep(20)',
      fine: 'SELECT 1',
      end: 'SELECT pg_terminate_backend(pg_backend_pid())',
    });
    expect(await run('copy')).toMatchObject({ definite: true });
    const slow = run('sleep');
    expire();
    expect(await slow).toMatchObject({ code: 'connection_lost', definite: false });
    expect(await run('fine')).toBe('ok');
    expect(await run('end')).toMatchObject({
      code: 'connection_lost',
      definite: false,
      message: expect.stringContaining('terminating connection'),
    });
    expect(await run('fine')).toBe('ok');
  });

  test('creates no table for statements of the user', async () => {
    const { run } = await open(
      { find: `SELECT 1 FROM pg_class WHERE relname = 'unused'` },
      { table: 'unused' },
    );
    expect(await run('find')).toBe('missing');
    const own = await openDriver(postgresDriver, endpoints(), { table: 'unused' });
    expect(await own.run('scan', 1, Buffer.from('2'))).toEqual({ kind: 'missing' });
    await own.close();
    expect(await run('find')).toBe('ok');
  });

  test.skipIf(opensslMissing !== undefined)('logs in with a password, over TLS and the socket', async () => {
    const name = 'pg'; // It comes without types.
    const { default: pg } = await import(name);
    const admin = new pg.Client({
      host: '127.0.0.1',
      port: store.port,
      user: 'postgres',
      database: 'postgres',
    });
    await admin.connect();
    const ask = async (text: string): Promise<string> =>
      Object.values((await admin.query(text)).rows[0])[0] as string;
    const [data, rules, sockets] = [
      await ask('SHOW data_directory'),
      await ask('SHOW hba_file'),
      await ask('SHOW unix_socket_directories'),
    ];
    const authority = createAuthority();
    onTestFinished(() => authority.remove());
    const { uid, gid } = statSync(data);
    for (const [to, from] of Object.entries(authority.sign('server', 'IP:127.0.0.1'))) {
      copyFileSync(from, join(data, `server.${to}`));
      chownSync(join(data, `server.${to}`), uid, gid);
    }
    const ofUsers = 'host all app 127.0.0.1/32 scram-sha-256\nhostnossl all strict 127.0.0.1/32 reject';
    writeFileSync(rules, `${ofUsers}\n${readFileSync(rules, 'utf8')}`);
    await admin.query(`CREATE USER app PASSWORD 'p@ss'`);
    await admin.query(`ALTER SYSTEM SET ssl_cert_file = 'server.cert'`);
    await admin.query(`ALTER SYSTEM SET ssl_key_file = 'server.key'`);
    await admin.query('ALTER SYSTEM SET ssl = on');
    await admin.query('SELECT pg_reload_conf()');
    await expect.poll(() => ask('SHOW ssl')).toBe('on');
    await admin.end();

    const secure = 'SELECT 1 FROM pg_stat_ssl WHERE pid = pg_backend_pid() AND ssl';
    const login = { user: 'app', password: 'p@ss' };
    const plain = await open({ secure }, login);
    expect(await plain.run('secure')).toBe('missing');
    const encrypted = await open({ secure }, { ...login, tls: { ca: authority.ca } });
    expect(await encrypted.run('secure')).toBe('ok');
    const value = Buffer.alloc(300_000, 'abc');
    const large = await openDriver(postgresDriver, endpoints(), { tls: { ca: authority.ca } });
    expect(await large.run('put', 1, value)).toEqual({ kind: 'ok' });
    const read = await large.run('get', 1);
    expect(read.kind === 'ok' && read.value?.equals(value)).toBe(true);
    await large.close();
    // The second is what PGHOST and PGPORT make.
    const paths = [`${sockets}/.s.PGSQL.${store.port}`, `${sockets}:${store.port}`];
    for (const place of [{ host: sockets, port: store.port }, ...paths.map((host) => ({ host, port: 0 }))]) {
      const local = await openStatements(postgresDriver, [place], { secure }, login);
      expect(await local.run('secure')).toBe('missing');
      await local.close();
    }

    await expect(open({ secure }, { ...login, password: 'x' })).rejects.toThrow(
      /refuses \(password authentication failed for user "app"\)/,
    );
    await expect(open({ secure }, { ...login, user: 'strict' })).rejects.toThrow('add --tls if it wants TLS');
    await expect(open({ secure }, { ...login, tls: true })).rejects.toThrow(/certificate/);

    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('PGSSLMODE', 'verify-full').stubEnv('PGSSLROOTCERT', authority.ca);
    expect(await (await open({ secure }, login)).run('secure')).toBe('ok');
    expect(await (await open({ secure }, { ...login, tls: false })).run('secure')).toBe('missing');
  });
});
