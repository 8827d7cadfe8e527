// Compares what the redis and rkv drivers report with what the server did: directly, behind proxies, and in transactions.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { BenchConfigInput } from '../../bench/index.js';
import { redisCli, startRedisCluster } from '../../bench/testing/redis-cluster.js';
import {
  freePort,
  redisMissing,
  startRedis,
  startStore,
  type TestStore,
} from '../../bench/testing/stores.js';
import { startTestServer, type TestServer } from '../../server/testing/test-server.js';
import { rkvDriver } from '../rkv.js';
import { driverLedger, haproxyMissing, ledgerProblems, runLedger, startHaproxy } from '../testing/ledger.js';
import { startTwemproxy, twemproxyMissing } from '../testing/twemproxy.js';
import { errorsOf, runLoad } from '../wire/testing/run-load.js';
import { redisDriver } from './redis.js';
import { askServer } from './resp/ask-server.js';

const missing = redisMissing ?? twemproxyMissing ?? haproxyMissing;
const at = (port: () => number) => () => ({ host: '127.0.0.1', port: port() });
const oneKey: BenchConfigInput = { keyPrefix: 'one:', keyGenerator: ['uniform_int', 1] };

/** A load of one operation whose steps are these commands. `wait` is a pause of 1 ms. */
function stepsOf(...commands: string[]): BenchConfigInput {
  const named = commands.map((command, index) => ({ name: `step${index}`, weight: 0, command }));
  const steps = named.map(({ name, command }) => (command === 'wait' ? { wait: '1ms' } : name));
  return {
    connections: 'per-worker',
    operations: [{ name: 'steps', steps }, ...named.filter(({ command }) => command !== 'wait')],
  };
}

describe.skipIf(missing !== undefined)(`on Redis ${missing ?? ''}`, () => {
  let redis: TestStore;
  let twemproxy: TestStore;
  let haproxy: TestStore;
  beforeAll(async () => {
    redis = await startRedis();
    twemproxy = await startTwemproxy('redis', [redis.port]);
    haproxy = await startHaproxy(redis.port);
    await redisCli(redis.port, 'SET', 'text', 'x');
  });
  afterAll(() => Promise.all([twemproxy, haproxy, redis].map((store) => store?.stop())));

  const counter = async (key: string): Promise<number> => Number(await redisCli(redis.port, 'GET', key));
  const ledger = {
    write: 'increment',
    rejected: 'rejected',
    config: () => ({ commands: { increment: 'INCR n', rejected: 'LPUSH text x' } }),
    count: async () => ({
      applied: await counter('n'),
      requests: Number(
        /cmdstat_incr:calls=(\d+)/.exec(await redisCli(redis.port, 'INFO', 'commandstats'))?.[1] ?? 0,
      ),
    }),
  };
  driverLedger('redis', redisDriver, { ...ledger, endpoint: at(() => redis.port) });
  driverLedger('redis behind HAProxy', redisDriver, { ...ledger, endpoint: at(() => haproxy.port) });
  driverLedger('redis behind twemproxy', redisDriver, { ...ledger, endpoint: at(() => twemproxy.port) });

  const run = (command: string, config: BenchConfigInput = {}) =>
    runLoad(redisDriver, [redis.port], { commands: { it: command }, operations: { it: 1 }, ...config });

  test('a write never escapes its transaction when the connection is cut between steps', async () => {
    const options = {
      endpoint: at(() => redis.port),
      config: () => stepsOf('MULTI', 'wait', 'INCR debit', 'wait', 'INCR credit', 'EXEC'),
      count: async () => ({ applied: await counter('debit') }),
    };
    expect(ledgerProblems(await runLedger(redisDriver, options, { cuts: true }), { cuts: true })).toEqual([]);
    expect(await counter('credit')).toBe(await counter('debit'));
  });

  test('a failed step does not leave its transaction open for the next operation', async () => {
    const { operations, connections } = stepsOf('MULTI', 'NOSUCH', 'EXEC');
    const mix = [...(operations as object[]), { name: 'after', command: 'INCR after' }];
    const results = await runLoad(redisDriver, [redis.port], {
      connections,
      operations: mix,
    } as BenchConfigInput);
    expect(results.operations.after!.ok).toBeGreaterThan(0);
    expect(await counter('after')).toBe(results.operations.after!.ok);
  });

  test('only committed transactions count as ok', async () => {
    const results = await runLoad(
      redisDriver,
      [redis.port],
      stepsOf('WATCH sold', 'wait', 'MULTI ; INCR sold ; EXEC'),
    );
    expect(errorsOf(results)).toEqual(['transaction_aborted unknown']);
    expect(await counter('sold')).toBe(results.total.ok);
  });

  test.each([
    ['LPUSH text x', 'WRONGTYPE definite'],
    ['INCR text', 'ERR definite'],
    ['INCR a ; LPUSH text x', 'WRONGTYPE unknown'],
    ['MULTI ; INCR a ; NOSUCH ; EXEC', 'ERR definite'],
    ['MULTI ; INCR a ; LPUSH text x ; EXEC', 'WRONGTYPE unknown'],
    ['WATCH w ; SET w 1 ; MULTI ; INCR a ; EXEC ; PING', 'transaction_aborted unknown'],
    [`EVAL "redis.call('INCR', 'a') return redis.call('LPUSH', 'text', 'x')" 0`, 'WRONGTYPE unknown'],
    [`EVAL "redis.call('INCR', 'a') return redis.pcall('INCR', 'text')" 0`, 'ERR unknown'],
    ['EVALSHA 0000000000000000000000000000000000000000 0', 'NOSCRIPT definite'],
  ])('%s fails as %s', async (command, error) => {
    const before = await counter('a');
    expect(errorsOf(await run(command, { maxOperations: 4 }))).toEqual([error]);
    if (error.endsWith(' definite')) expect(await counter('a')).toBe(before);
  });

  test('cas changes the key unless it reports a mismatch', async () => {
    const changes = async () =>
      Number(/rdb_changes_since_last_save:(\d+)/.exec(await redisCli(redis.port, 'INFO'))![1]);
    const before = await changes();
    const { total, operations } = await runLoad(redisDriver, [redis.port], {
      ...oneKey,
      operations: { cas: 1 },
    });
    const { ok, mismatched = 0 } = operations.cas!;
    expect([total.failed, mismatched > 0, ok - mismatched > 1]).toEqual([0, true, true]);
    expect((await changes()) - before).toBe(ok - mismatched);
  });

  test('a rejected write in the script of cas is definite', async () => {
    await runLoad(redisDriver, [redis.port], { ...oneKey, operations: { put: 1 }, maxOperations: 1 });
    await redisCli(redis.port, 'CONFIG', 'SET', 'min-replicas-to-write', '1');
    onTestFinished(
      async () => void (await redisCli(redis.port, 'CONFIG', 'SET', 'min-replicas-to-write', '0')),
    );
    const results = await runLoad(redisDriver, [redis.port], { ...oneKey, operations: { cas: 1 } });
    expect(errorsOf(results)).toEqual(['NOREPLICAS definite']);
  });

  test('incr counts each operation once', async () => {
    await runLoad(redisDriver, [redis.port], { ...oneKey, operations: { incr: 1 } });
    expect(await counter(await redisCli(redis.port, 'KEYS', 'one:counter:*'))).toBe(100);
  });

  test('a transaction that ran is not mistaken for an aborted one', async () => {
    expect((await run('MULTI ; GET nothing ; EXEC')).total).toMatchObject({ ok: 100, failed: 0 });
  });

  test('reads can be measured while the server rejects writes after a failed snapshot', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'rkv-redis-'));
    const port = await freePort();
    const flags = ['--port', String(port), '--bind', '127.0.0.1', '--dir', folder, '--save', '3600 1'];
    const broken = await startStore(port, 'redis-server', flags);
    onTestFinished(() => void broken.signal('SIGKILL'));
    await rm(folder, { recursive: true });
    await redisCli(port, 'BGSAVE');
    await expect
      .poll(() => redisCli(port, 'INFO'), { timeout: 30_000 })
      .toContain('rdb_last_bgsave_status:err');
    expect((await runLoad(redisDriver, [port], { operations: { get: 1 } })).total).toMatchObject({ ok: 100 });
  });

  test('--clean-up deletes key by key behind a proxy without SCAN', async () => {
    const load = {
      operations: { put: 1 },
      keyGenerator: 'uniform_int:10',
      keyPrefix: 'proxied:',
      cleanUp: true,
    };
    const { cleanUp } = await runLoad(redisDriver, [twemproxy.port], load);
    expect(cleanUp).toMatchObject({ deleted: 10, problem: null });
    expect(await redisCli(redis.port, 'KEYS', 'proxied:*')).toBe('');
  });
});

test.skipIf(redisMissing !== undefined)(
  'on a cluster, the steps of a transaction run on one node',
  async () => {
    const cluster = await startRedisCluster({ masters: 2, hasReplicas: false });
    onTestFinished(() => cluster.stop());
    const ports = cluster.masters.map(({ port }) => port);
    const run = (...steps: string[]) =>
      runLoad(redisDriver, ports, {
        ...stepsOf(...steps),
        keyGenerator: ['partitioned_sequential_int', 0, 100],
      });
    const sizes = async () => Promise.all(ports.map(async (port) => Number(await redisCli(port, 'DBSIZE'))));
    expect((await run('MULTI', 'SET {key} a', 'DISCARD')).total).toMatchObject({ ok: 100 });
    expect(await sizes()).toEqual([0, 0]);
    expect((await run('WATCH {key}', 'MULTI', 'SET {key} a', 'EXEC')).total).toMatchObject({ ok: 100 });
    expect((await sizes()).reduce((a, b) => a + b)).toBe(100);
    await expect(run('MULTI', 'SET a{key} 1', 'SET b{key} 1', 'EXEC')).rejects.toThrow('different slots');

    // Connections are killed throughout the next run. Its transactions must stay whole, and be counted correctly.
    const sumOf = async (name: string): Promise<number> => {
      const script = `local sum = 0 for _, key in ipairs(redis.call('KEYS', '*${name}')) do sum = sum + redis.call('GET', key) end return sum`;
      const sums = await Promise.all(ports.map((port) => redisCli(port, 'EVAL', script, '0')));
      return sums.reduce((total, sum) => total + Number(sum), 0);
    };
    const kill = ['CLIENT', 'KILL', 'TYPE', 'normal'];
    const steps = stepsOf('MULTI', 'wait', 'INCR {{{key}}debit', 'wait', 'INCR {{{key}}credit', 'EXEC');
    const { operations } = await runLoad(redisDriver, ports, {
      ...steps,
      operations: [
        ...(steps.operations as { name: string }[]).map((one) =>
          one.name === 'steps' ? { ...one, weight: 9 } : one,
        ),
        { name: 'kill', weight: 1, command: kill },
      ],
      maxOperations: 300,
      randomSeed: [1, 2, 3],
    } as BenchConfigInput);
    const { ok, failed } = operations.steps!;
    const applied = await sumOf('debit');
    expect(await sumOf('credit')).toBe(applied);
    expect(Math.min(ok, failed)).toBeGreaterThan(0);
    expect(applied).toBeGreaterThanOrEqual(ok);
    expect(applied).toBeLessThanOrEqual(ok + failed);
  },
);

describe('on an rkv server', () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await startTestServer();
  });
  afterAll(() => server?.stop());
  const endpoint = at(() => server.clientPort);
  const count = async () => {
    const access = { login: undefined, secure: undefined, timeoutMs: 30_000 };
    return { applied: Number(await askServer({ ...endpoint(), ...access, questions: [['DBSIZE']] })) };
  };
  // The rkv driver connects to the address that the server announces, so no proxy can cut its connections.
  driverLedger('rkv', rkvDriver, {
    count,
    rejected: 'rejected',
    config: () => ({ endpoints: [`127.0.0.1:${server.clientPort}`], commands: { rejected: 'NOSUCH {key}' } }),
  });
});
