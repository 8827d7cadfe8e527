// What a run says about the keys of a running Redis, checked against the server's own counters.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { callRkv } from '../../testing/call-rkv.js';
import { redisCli } from '../../testing/redis-cluster.js';
import { withFolder } from '../../testing/run-rkv.js';
import { resultsOf } from '../../testing/store-runs.js';
import { redisMissing, startRedis, type TestStore } from '../../testing/stores.js';

describe.skipIf(redisMissing)('a running Redis', () => {
  let redis: TestStore;
  const ask = (...words: string[]) => redisCli(redis.port, ...words);
  beforeAll(async () => {
    redis = await startRedis();
  });
  afterAll(() => redis.stop());
  beforeEach(async () => {
    for (const command of ['ACL SETUSER default +@all', 'FLUSHALL', 'CONFIG RESETSTAT'])
      await ask(...command.split(' '));
  });

  const rkv = (command: string[], config: object) =>
    withFolder(async (folder) => {
      const endpoint = `redis://127.0.0.1:${redis.port}`;
      await writeFile(join(folder, 'run.json'), JSON.stringify({ endpoint, busyPoll: false, ...config }));
      return callRkv(['bench', ...command, '--config', 'run.json', '--no-charts', '--json'], folder);
    });
  const run = (config: object, exitCode = 0) => resultsOf({ ended: rkv(['run'], config) }, exitCode);
  const cleaning = {
    keyPrefix: 'mine:',
    cleanUp: true,
    keyGenerator: 'uniform_int:1',
    operations: { put: 1 },
    maxOperations: 5,
  };

  test("a sweep announces every group's keys, and each set of keys once", async () => {
    const group = { rate: 50, operations: { put: 1 }, keyGenerator: 'uniform_int:2' };
    const groups = { a: { ...group, keyPrefix: 'a:' }, b: { ...group, keyPrefix: 'b:' } };
    const vary = ['--vary', 'b.keyGenerator=uniform_int:2,uniform_int:3', '--repeats', '2'];
    const { stderr } = await rkv(['sweep', ...vary], { duration: '200ms', groups });
    expect(stderr.match(/(?<=writes keys )\S+ to \S+/g)?.sort(), stderr).toEqual([
      'a:1 to a:2',
      'b:1 to b:2',
      'b:1 to b:3',
    ]);
  });

  test('a cleanup falls back to DEL, also for topics', async () => {
    await ask('ACL', 'SETUSER', 'default', '-unlink');
    expect((await run(cleaning)).cleanUp).toMatchObject({ deleted: 1, problem: null });
    const groups = { feed: { produce: 'stream', rate: 50 }, readers: { consume: 'feed' } };
    expect((await run({ duration: '200ms', groups })).topicsLeft).toBeUndefined();
    expect(Number(await ask('DBSIZE'))).toBe(0);
  });

  test('a cleanup does not repeat a command that is denied', async () => {
    await ask('ACL', 'SETUSER', 'default', '-unlink', '-del');
    expect((await run(cleaning, 2)).cleanUp!.problem).toContain('NOPERM');
    expect(await ask('INFO', 'commandstats')).toMatch(/cmdstat_del:.*rejected_calls=1,/);
  });

  const bits = { keyGenerator: 'uniform_int:100', maxOperations: 2000, commands: { bit: 'GETBIT {key} 7' } };
  const missed = ({ verdict }: Awaited<ReturnType<typeof run>>) =>
    verdict.flaws!.some(({ code }) => code === 'reads-missed');

  test('misses that only the store can see are a flaw, unless they are expected', async () => {
    expect(missed(await run(bits))).toBe(true);
    expect(missed(await run({ ...bits, outcomes: { missing: 'ok' } }))).toBe(false);
    expect(missed(await run({ ...bits, preload: true }))).toBe(false);
  });

  test("such misses set the operation's hit ratio", async () => {
    const preload = { keyGenerator: 'partitioned_sequential_int:30' };
    const { thresholds } = await run({ ...bits, preload, thresholds: ['bit.hit_ratio > 90%'] }, 4);
    const hits = Number(/keyspace_hits:(\d+)/.exec(await ask('INFO', 'stats'))![1]);
    expect(thresholds![0]!.value).toBeCloseTo(hits / 2000, 6);
  });

  test('the misses of another operation are not counted twice', async () => {
    const commands = {
      ...bits.commands,
      other: 'GET absent:{key}',
      script: `EVAL "return redis.call('GET','no')" 0`,
    };
    await ask('MSET', ...Array.from({ length: 100 }, (_, key) => [`${key + 1}`, 'x']).flat());
    expect((await run({ ...bits, commands })).store!.unseenMisses).toBeUndefined();
  });
});
