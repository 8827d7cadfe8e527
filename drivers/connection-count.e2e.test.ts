// Checks `--connections N` against the client lists of real servers.
import { describe, expect, test } from 'vitest';
import { callRkv } from '../bench/testing/call-rkv.js';
import { redisCli, startRedisCluster } from '../bench/testing/redis-cluster.js';
import { withFolder } from '../bench/testing/run-rkv.js';
import { redisMissing, startRedis } from '../bench/testing/stores.js';

describe.skipIf(redisMissing !== undefined)('the configured number of connections', () => {
  /** Returns, for each server, the number of connections that received a command from the load. */
  function usedConnections(ports: readonly number[]): Promise<number[]> {
    const note = "visit=EVAL 'return 1' 1 {key} ; CLIENT SETNAME load";
    return withFolder(async (folder) => {
      const { code, stderr } = await callRkv([
        'bench',
        'run',
        '--endpoint',
        `redis://127.0.0.1:${ports[0]}`,
        '--command',
        note,
        '--workers',
        '12',
        '--connections',
        '4',
        '--max-operations',
        '3000',
        '--setup',
        'CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 10000',
        '--results',
        folder,
        '--no-charts',
        '--quiet',
      ]);
      expect(code, stderr).toBe(0);
      return Promise.all(
        ports.map(async (port) => {
          const log = await redisCli(port, 'SLOWLOG', 'GET', '10000');
          return new Set(log.match(/^127\.0\.0\.1:\d+(?=\nload$)/gm)).size;
        }),
      );
    });
  }

  test('is opened to a server', async () => {
    const redis = await startRedis();
    expect(await usedConnections([redis.port]).finally(() => redis.stop())).toEqual([4]);
  });

  test('is opened to each master of a cluster', async () => {
    const cluster = await startRedisCluster({ hasReplicas: false });
    const ports = cluster.masters.map(({ port }) => port);
    expect(await usedConnections(ports).finally(() => cluster.stop())).toEqual([4, 4, 4]);
  });
});
