// Tests client groups through the compiled CLI. The oracle is Redis's own counters.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { BenchConfigInput } from '../config/schema.js';
import { callRkv } from '../testing/call-rkv.js';
import { redisCli } from '../testing/redis-cluster.js';
import { readRunFiles, rows } from '../testing/run-files.js';
import { withFolder } from '../testing/run-rkv.js';
import { redisMissing, startRedis } from '../testing/stores.js';

async function redis() {
  const { port, stop } = await startRedis();
  onTestFinished(stop);
  const counter = async (pattern: string): Promise<number> =>
    Number(new RegExp(`${pattern}(\\d+)`).exec(await redisCli(port, 'INFO', 'everything'))?.[1] ?? 0);
  return { port, endpoint: `redis://127.0.0.1:${port}`, counter };
}

async function bench(folder: string, config: BenchConfigInput, ...words: string[]) {
  await writeFile(join(folder, 'bench.json'), JSON.stringify(config));
  return callRkv(['bench', ...words, '--config', 'bench.json', '--no-charts', '--results', 'out'], folder);
}

describe.skipIf(redisMissing)('client groups', () => {
  test('keep their own schedules, stores and connections', () =>
    withFolder(async (folder) => {
      const [main, other] = [await redis(), await redis()];
      const before = await other.counter('total_connections_received:');
      const groups = {
        idle: { workers: 5, operations: [], endpoint: other.endpoint },
        reads: { rate: 100, operations: { get: 1 }, keyGenerator: 'uniform_int:50', preload: true },
        late: { rate: 10, workers: 2, threads: 2, start: '1s', duration: '1s', commands: { echo: 'ECHO x' } },
        churn: {
          workers: 1,
          start: '2s',
          reconnectAfter: 3,
          endpoint: other.endpoint,
          commands: { n: 'DBSIZE' },
        },
      };
      const config = { endpoint: main.endpoint, duration: '3s', reportInterval: '500ms', raw: true, groups };
      const { code, stdout } = await bench(folder, { ...config, thresholds: ['echo.errors < 1%'] }, 'run');
      expect(code, stdout).toBe(0);
      const { results, text } = await readRunFiles(join(folder, 'out'));
      const { operations, total } = results;
      const [, reads, late, churn] = results.groups!;
      const connects = operations['churn.connect']!.ok;
      // Each of the two threads first asks whether the server is a cluster, and the query is a connection too.
      // The last connection or request of `churn` can fall just after the measured phase.
      const connections = (await other.counter('total_connections_received:')) - before;
      expect(connections - (5 + 1 + connects + 3)).toBeOneOf([0, 1]);
      expect((await other.counter('cmdstat_dbsize:calls=')) - churn!.total.ok).toBeOneOf([0, 1]);
      expect(churn!.total.ok - 3 * connects).toBeOneOf([0, 1, 2, 3]);
      expect(reads!.total).toMatchObject({ ok: await main.counter('cmdstat_get:calls='), missing: 0 });
      expect(late!.total.ok).toBe(await main.counter('cmdstat_echo:calls='));
      expect([reads!.schedule!.offered, late!.schedule!.offered]).toEqual([300, 10]);
      expect(total.ok).toBe(reads!.total.ok + late!.total.ok + churn!.total.ok);
      expect(late!.measuredSeconds).toBeLessThanOrEqual(results.run.measuredSeconds);
      expect(operations['late.echo']!.opsPerSecond).toBeCloseTo(late!.total.ok / late!.measuredSeconds);
      expect(rows(await text('late-echo_single.csv'))).toHaveLength(late!.total.ok);
      const startedMs = Date.parse(results.run.startedAt);
      const firstMs = async (file: string) => rows(await text(file))[0]![0]! - startedMs;
      expect(await firstMs('late-echo_single.csv')).toBeGreaterThan(990);
      expect(await firstMs('churn-n_single.csv')).toBeGreaterThan(1990);
      expect(reads!.beside.map(({ group }) => group)).toEqual(['late', 'churn']);
      expect(results.annotations[0]).toMatchObject({ kind: 'group', fromSeconds: 1, toSeconds: 2 });
    }));

  test("write nothing if one group's cleanup is unsafe, and otherwise clean up every store", () =>
    withFolder(async (folder) => {
      const [main, other] = [await redis(), await redis()];
      const groups = { a: { preload: true }, b: { endpoint: other.endpoint, keyPrefix: 'b:' } };
      const load = { rate: 100, duration: '300ms', operations: { put: 1 }, keyGenerator: 'uniform_int:9' };
      const config = { ...load, endpoint: main.endpoint, keyPrefix: 'a:', cleanUp: true, groups };
      await redisCli(other.port, 'SET', 'b:mine', 'x');
      expect((await bench(folder, config, 'run')).stderr).toContain(
        'would delete existing keys, such as b:mine',
      );
      expect(await main.counter('cmdstat_set:calls=')).toBe(0);
      await redisCli(other.port, 'RENAME', 'b:mine', 'mine');
      const { stderr } = await bench(folder, config, 'run');
      expect(stderr).toMatch(
        new RegExp(`Group a writes keys a:1 to a:9 .*\nGroup b writes keys b:1 .*:${other.port}`),
      );
      expect([await main.counter('db0:keys='), await other.counter('db0:keys=')]).toEqual([0, 1]);
    }));

  test.each([
    ['healthy', 0],
    ['lossy', 4],
  ])('are verified together on a %s store', (state, exitCode) =>
    withFolder(async (folder) => {
      const { endpoint } = await redis();
      const groups = {
        a: { operations: { put: 1, get: 1 } },
        b: { operations: { put: 1, get: 1 }, keyGenerator: 'uniform_int:30' },
        c: { operations: { get: 1 }, keyPrefix: 'c:' },
        feed: { produce: 'stream' },
      };
      const faults =
        state === 'healthy' ? [] : [{ at: '1ms', command: ['redis-cli', '-u', endpoint, 'DEL', 'c:7'] }];
      const load = {
        rate: 200,
        duration: '2s',
        keyPrefix: 'k:',
        keyGenerator: 'uniform_int:20',
        preload: true,
      };
      const { code, stdout } = await bench(
        folder,
        { ...load, endpoint, groups, faults, busyPoll: false },
        'run',
        '--verify',
        'linearizable,no-lost-writes',
      );
      expect(code, stdout).toBe(exitCode);
      const { verification, operations } = (await readRunFiles(join(folder, 'out'))).results;
      expect(verification!.audit).toMatchObject({ keys: 50, unread: 0 });
      expect(operations['a.get']).toMatchObject({ returnedBytes: 100 * operations['a.get']!.ok });
    }),
  );

  test('are varied by a sweep', () =>
    withFolder(async (folder) => {
      const { endpoint, counter } = await redis();
      const groups = {
        a: { rate: 20, commands: { n: 'DBSIZE' } },
        b: { rate: 1, commands: { echo: 'ECHO x' } },
      };
      const words = ['sweep', '--vary', 'b.rate=0,40', '--repeats', '1'];
      const { stderr } = await bench(folder, { endpoint, duration: '500ms', workers: 20, groups }, ...words);
      expect(await counter('cmdstat_echo:calls='), stderr).toBe(20);
    }));
});
