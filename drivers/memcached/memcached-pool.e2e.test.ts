// The memcached driver on a pool and behind proxies, checked against the servers' own counters and twemproxy's placement.
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { TestStore } from '../../bench/testing/stores.js';
import { driverLedger, haproxyMissing, startHaproxy } from '../testing/ledger.js';
import { startTwemproxy, twemproxyMissing } from '../testing/twemproxy.js';
import { errorsOf, runLoad } from '../wire/testing/run-load.js';
import { memcachedDriver } from './memcached.js';
import { askMemcached, memcachedMissing, startMemcached, statisticOf } from './testing/start-memcached.js';

const missing = memcachedMissing ?? twemproxyMissing ?? haproxyMissing;

describe.skipIf(missing !== undefined)(`a memcached pool ${missing ?? ''}`, () => {
  const stores: TestStore[] = [];
  let ports: number[];
  let twemproxy: TestStore;
  let haproxy: TestStore;
  beforeAll(async () => {
    stores.push(...(await Promise.all([startMemcached(), startMemcached(), startMemcached()])));
    ports = stores.map(({ port }) => port);
    twemproxy = await startTwemproxy('memcached', ports);
    haproxy = await startHaproxy(ports[0]!);
    stores.push(twemproxy, haproxy);
    await askMemcached(ports[0]!, 'set text 0 0 1\r\nx');
  });
  afterAll(() => Promise.all(stores.map((store) => store.stop())));

  const totalOf = async (name: string, from = ports): Promise<number> =>
    (await Promise.all(from.map((port) => statisticOf(port, name)))).reduce((a, b) => a + b);
  const count = async () => ({ applied: await totalOf('total_items'), requests: await totalOf('cmd_set') });
  const at = (port: () => number) => () => ({ host: '127.0.0.1', port: port() });
  const config = () => ({ commands: { rejected: 'incr text 1' } });
  driverLedger('memcached', memcachedDriver, {
    endpoint: at(() => ports[0]!),
    count,
    config,
    rejected: 'rejected',
  });
  driverLedger('memcached behind HAProxy', memcachedDriver, { endpoint: at(() => haproxy.port), count });
  driverLedger('memcached behind twemproxy', memcachedDriver, { endpoint: at(() => twemproxy.port), count });

  const keys = { keyGenerator: ['partitioned_sequential_int', 0, 600], maxOperations: 600 } as const;

  test('has each key where twemproxy looks for it', async () => {
    await runLoad(memcachedDriver, ports, { ...keys, keyPrefix: 'placed:', operations: { put: 1 } });
    const { total } = await runLoad(memcachedDriver, [twemproxy.port], {
      ...keys,
      keyPrefix: 'placed:',
      operations: { get: 1 },
    });
    expect(total).toMatchObject({ ok: 600, missing: 0 });
  });

  test.each(['ascii', 'binary'])(
    'splits pipelines and multi-key reads among %s servers',
    async (protocol) => {
      const own = await Promise.all(
        [0, 1].map(() => startMemcached(protocol === 'binary' ? ['-B', 'binary'] : [])),
      );
      onTestFinished(async () => void (await Promise.all(own.map((store) => store.stop()))));
      const run = (command: string) =>
        runLoad(
          memcachedDriver,
          own.map(({ port }) => port),
          { ...keys, commands: { it: command }, operations: { it: 1 } },
        );
      await run('set a:{key} 0 0 1 ; set b:{key} 0 0 1');
      for (const read of ['get b:{key}', 'get none:{key} a:{key}', 'gat 60 b:{key} none:{key} no:{key}'])
        expect((await run(read)).total, read).toMatchObject({ ok: 600, missing: 0 });
      expect((await run('get a:{key} ; get none:{key} no:{key}')).total).toMatchObject({
        ok: 600,
        missing: 600,
      });
    },
  );

  test('asks for each key of a multi-key read exactly once', async () => {
    const before = await totalOf('cmd_get');
    await runLoad(memcachedDriver, ports, {
      commands: { it: 'get a{key} b{key} c{key}' },
      operations: { it: 1 },
    });
    expect((await totalOf('cmd_get')) - before).toBe(300);
  });

  test('sends a command without a key to every server', async () => {
    await runLoad(memcachedDriver, ports, { setup: ['flush_all'], operations: { get: 1 } });
    expect(await totalOf('cmd_flush')).toBe(3);
  });

  test('reports an operation as unknown if one server applied its part and another did not', async () => {
    const small = await startMemcached(['-I', '512k']);
    onTestFinished(() => small.stop());
    const results = await runLoad(memcachedDriver, [ports[0]!, small.port], {
      commands: { it: Array.from({ length: 30 }, (_, at) => `set ${at}:{key} 0 0 {value}`).join(' ; ') },
      operations: { it: 1 },
      valueGenerator: 'fixed_bin:600000',
      maxOperations: 1,
    });
    expect(errorsOf(results)).toEqual(['too_large unknown']);
  });

  test('rejects ms where meta commands are unsupported, since the value would run as a command', async () => {
    const load = { commands: { it: 'ms {key} flush_all' }, operations: { it: 1 } };
    await expect(runLoad(memcachedDriver, [twemproxy.port], load)).rejects.toThrow(
      'does not support meta commands',
    );
    expect((await runLoad(memcachedDriver, ports, load)).total).toMatchObject({ ok: 100 });
  });
});
