/**
 * Unmodified third-party session, cache and counter libraries against a three-node cluster. Data stored
 * through one node must be readable through another. Libraries that are not installed are skipped.
 */
import { execFile, spawnSync } from 'node:child_process';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { createClient } from 'redis';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type * as ServerModule from '../index.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const dist = resolve(root, process.env.RKV_DIST ?? 'dist');
const server = (await import(pathToFileURL(join(dist, 'server', 'index.js')).href)) as typeof ServerModule;
const run = promisify(execFile);

let cluster: ServerModule.LocalCluster;
beforeAll(async () => {
  cluster = await server.startLocalCluster({ nodes: 3, ringSize: 16, nonAtomicMulti: true });
});
afterAll(() => cluster?.stop());
const portOf = (index: number) => cluster.members[index]!.clientPort;

const endings: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

/** Loads a package, or returns undefined if it is not installed. */
async function installed<Module>(name: string): Promise<Module | undefined> {
  return import(name).catch(() => undefined);
}

async function connected(index: number) {
  const client = createClient({ url: `redis://127.0.0.1:${portOf(index)}` });
  client.on('error', () => {});
  await client.connect();
  endings.push(() => client.destroy());
  return client;
}

interface SessionStore {
  set(id: string, session: object): Promise<unknown>;
  get(id: string): Promise<unknown>;
  touch(id: string, session: object): Promise<unknown>;
  destroy(id: string): Promise<unknown>;
  length(): Promise<number>;
  ids(): Promise<string[]>;
  clear(): Promise<unknown>;
}
const connectRedis = await installed<{
  RedisStore: new (options: { client: unknown; ttl: number }) => SessionStore;
}>('connect-redis');

describe.skipIf(connectRedis === undefined)('connect-redis (skipped where it is not installed)', () => {
  it('stores Express sessions', async () => {
    const { RedisStore } = connectRedis!;
    const clients = [await connected(0), await connected(1)];
    const [one, other] = clients.map((client) => new RedisStore({ client, ttl: 100 }));
    const session = { user: 'Ann', cookie: {} };
    for (const id of ['a', 'b', 'c']) await one!.set(id, session);
    expect(await other!.get('a')).toEqual(session);
    await clients[0]!.expire('sess:a', 5);
    await other!.touch('a', session);
    expect(await clients[0]!.ttl('sess:a')).toBeGreaterThan(90);
    expect([await one!.length(), (await other!.ids()).sort()]).toEqual([3, ['a', 'b', 'c']]);
    await other!.destroy('a');
    expect(await one!.get('a')).toBeFalsy();
    await one!.clear();
    expect(await other!.length()).toBe(0);
  });
});

interface KoaStore {
  set(id: string, session: object, ttlMs: number): Promise<unknown>;
  get(id: string): Promise<unknown>;
  destroy(id: string): Promise<unknown>;
  quit(): Promise<unknown>;
}
const koaRedis = await installed<{ default: (options: { host: string; port: number }) => KoaStore }>(
  'koa-redis',
);

describe.skipIf(koaRedis === undefined)('koa-redis (skipped where it is not installed)', () => {
  it('stores Koa sessions', async () => {
    const [one, other] = [0, 2].map((index) => koaRedis!.default({ host: '127.0.0.1', port: portOf(index) }));
    endings.push(() => Promise.all([one!.quit(), other!.quit()]));
    await one!.set('koa:1', { views: 3 }, 60_000);
    expect(await other!.get('koa:1')).toEqual({ views: 3 });
    const client = await connected(1);
    expect(await client.pTTL('koa:1')).toBeGreaterThan(50_000);
    await other!.destroy('koa:1');
    expect(await one!.get('koa:1')).toBeFalsy();
  });
});

interface Cache {
  set(key: string, value: unknown, ttlMs?: number): Promise<boolean>;
  setMany(entries: readonly { key: string; value: unknown }[]): Promise<unknown>;
  get(key: string): Promise<unknown>;
  getMany(keys: readonly string[]): Promise<unknown[]>;
  has(key: string): Promise<boolean>;
  hasMany(keys: readonly string[]): Promise<boolean[]>;
  deleteMany(keys: readonly string[]): Promise<boolean>;
  delete(key: string): Promise<boolean>;
  clear(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): void;
  disconnect(): Promise<void>;
}
const keyv = await installed<{ createKeyv(url: string, options?: object): Cache }>('@keyv/redis');

describe.skipIf(keyv === undefined)('keyv (skipped where @keyv/redis is not installed)', () => {
  it('caches single keys and batches', async () => {
    const errors: string[] = [];
    const caches = [0, 1].map((index) =>
      keyv!.createKeyv(`redis://127.0.0.1:${portOf(index)}`, { namespace: 'cache' }),
    );
    const [one, other] = caches as [Cache, Cache];
    for (const cache of caches) cache.on('error', (error) => errors.push(error.message));
    endings.push(() => Promise.all(caches.map((cache) => cache.disconnect())));
    expect(await one.set('a', { n: 1 }, 60_000)).toBe(true);
    await one.set('b', 'text');
    expect(await other.get('a')).toEqual({ n: 1 });
    expect(await other.getMany(['a', 'none', 'b'])).toEqual([{ n: 1 }, undefined, 'text']);
    expect([await other.has('a'), await other.delete('a'), await one.has('a')]).toEqual([true, true, false]);
    await other.clear();
    expect(await one.get('b')).toBeUndefined();
    await one.setMany(['c', 'd'].map((key, value) => ({ key, value })));
    expect(await other.getMany(['c', 'd'])).toEqual([0, 1]);
    await other.deleteMany(['c']);
    expect(await one.hasMany(['c', 'd'])).toEqual([false, true]);
    expect(errors).toEqual([]);
  });
});

const php = spawnSync('php', ['-m'], { encoding: 'utf8' });
const phpMissing = php.status !== 0 || !php.stdout.includes('\nredis\n');

describe.skipIf(phpMissing)('PHP (skipped if php-redis is not installed)', () => {
  it('stores sessions', async () => {
    const view = async (index: number, code: string) => {
      const settings = ['session.save_handler=redis', `session.save_path=tcp://127.0.0.1:${portOf(index)}`];
      const flags = [...settings, 'session.use_cookies=0', 'session.cache_limiter='].flatMap((flag) => [
        '-d',
        flag,
      ]);
      const { stdout } = await run('php', [
        ...flags,
        '-r',
        `session_id('visitor'); session_start(); ${code}`,
      ]);
      return stdout;
    };
    const count = "echo $_SESSION['n'] = ($_SESSION['n'] ?? 0) + 1;";
    expect([await view(0, count), await view(1, count), await view(2, count)]).toEqual(['1', '2', '3']);
    const client = await connected(0);
    const [key] = await client.keys('*visitor');
    expect(await client.ttl(key!)).toBeGreaterThan(1000);
    await view(1, 'session_destroy();');
    expect(await view(0, count)).toBe('1');
  });
});

const python = '/usr/bin/python3';
const redisPyMissing = spawnSync(python, ['-c', 'import redis']).status !== 0;

describe.skipIf(redisPyMissing)('redis-py (skipped if python3-redis is not installed)', () => {
  it('runs a default pipeline, and cannot WATCH', async () => {
    const script = `
import redis
client = redis.Redis(port=${portOf(0)}, host="127.0.0.1", socket_timeout=30)
large = b"x" * 3_000_000
print(client.pipeline().set("py", 1).incr("py").expire("py", 60).get("py").execute())
assert client.pipeline().set("py", large).mget("py", "py").delete("py").execute() == [True, [large, large], 1]
try: client.pipeline().watch("py")
except redis.ResponseError as error: print(error)
`;
    expect((await run(python, ['-c', script])).stdout).toMatch(
      /^\[True, 2, True, b'2'\]\nunknown command 'WATCH'/,
    );
  });
});

const cachelibMissing = spawnSync(python, ['-c', 'import cachelib, redis']).status !== 0;

describe.skipIf(cachelibMissing)('cachelib (skipped if python3-cachelib is not installed)', () => {
  it('caches and counts', async () => {
    const script = `
from cachelib import RedisCache
one, other = [RedisCache(host="127.0.0.1", port=port) for port in (${portOf(0)}, ${portOf(1)})]
assert one.set("a", {"n": 1}, timeout=60) and other.get("a") == {"n": 1}
assert one.add("b", 1) and not other.add("b", 2)
assert one.set_many({"c": 1, "d": 2}) and other.get_many("c", "none", "d") == [1, None, 2]
assert one.inc("n", 6) == 6 and other.inc("n", 4) == 10 and one.dec("n", 3) == 7
assert other.has("a") and other.delete("a") and not one.has("a")
assert one.delete_many("b", "c") and other.get("c") is None
assert other.clear() and one.get("d") is None
print("done")
`;
    expect((await run(python, ['-c', script])).stdout).toBe('done\n');
  });
});
