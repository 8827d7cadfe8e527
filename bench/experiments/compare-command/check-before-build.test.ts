import { expect, test } from 'vitest';
import { withFolder } from '../../testing/run-rkv.js';
import type { CompareLine } from '../compare/compare-line.js';
import { checkBeforeBuild } from './check-before-build.js';

const check = (line: CompareLine): Promise<void> =>
  withFolder((results) => checkBeforeBuild({ base: 'main', results, ...line }));

test.for<CompareLine>([
  { store: ['./unbuilt/postgres'] },
  { store: ['./unbuilt/mysqld'], suite: 'kv', load: ['read-missing'] },
  { store: ['./unbuilt/etcd'], nodes: '3', fault: ['1s kill leader', '2s partition node3 1s'] },
  { store: ['./unbuilt/store.mjs'], nodes: '5', fault: ['1s kill leader', '2s pause follower 1s'] },
  { store: ['./unbuilt/etcd --nodes 5'], fault: ['1s kill node5'] },
  { store: ['./unbuilt/memcached'], workload: 'ycsb-b' },
  { store: ['./unbuilt/store.mjs'], suite: 'redis', load: ['eval'] },
  { store: ['./unbuilt/server {port}'], driver: 'http' },
  { store: ['rediss://127.0.0.1'], driver: './unbuilt/client.js', tls: true },
  { driver: './unbuilt/driver.js size=1', operations: 'own=1' },
])('a command line that can work after the builds is accepted: %j', async (line) => {
  await expect(check(line)).resolves.toBeUndefined();
});

test.for<[CompareLine, string]>([
  [{ suite: 'redsi' }, '"redsi" is not a file'],
  [{ load: ['eval'] }, 'expected one --suite'],
  [{ driver: 'redsi' }, 'unknown driver'],
  [{ operations: 'gett=1' }, 'gett'],
  [{ driver: './unbuilt/driver.js', workload: 'ycsb-z' }, 'unknown workload'],
  [{ store: ['./server {port} > log'] }, 'without a shell'],
])('an error that no build can fix is found: %j', async ([line, message]) => {
  await expect(check({ store: ['./unbuilt/redis-server'], ...line })).rejects.toThrow(message);
});
