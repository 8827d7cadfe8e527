// The built-in drivers by name. Each is loaded on first use.
import type { Driver } from '../bench/config/driver.js';

const builtIn: Readonly<Record<string, () => Promise<Driver>>> = {
  rkv: async () => (await import('./rkv.js')).rkvDriver,
  redis: async () => (await import('./redis/redis.js')).redisDriver,
  memcached: async () => (await import('./memcached/memcached.js')).memcachedDriver,
  etcd: async () => (await import('./etcd/etcd.js')).etcdDriver,
  postgres: async () => (await import('./sql/postgres.js')).postgresDriver,
  mysql: async () => (await import('./sql/mysql.js')).mysqlDriver,
  http: async () => (await import('./http/http.js')).httpDriver,
  nats: async () => (await import('./nats/nats.js')).natsDriver,
  dynamodb: async () => (await import('./dynamodb/dynamodb.js')).dynamodbDriver,
  lmdb: async () => (await import('./embedded/lmdb.js')).lmdbDriver,
  sqlite: async () => (await import('./embedded/sqlite.js')).sqliteDriver,
  leveldb: async () => (await import('./embedded/leveldb.js')).leveldbDriver,
  memory: async () => (await import('./memory.js')).memoryDriver,
  null: async () => (await import('./null.js')).nullDriver,
  template: async () => (await import('./template.js')).default,
};

export const builtInDriverNames: readonly string[] = Object.keys(builtIn);

/** Loads a built-in driver. Resolves with undefined if there is none with that name. */
export async function builtInDriver(name: string): Promise<Driver | undefined> {
  return Object.hasOwn(builtIn, name) ? builtIn[name]?.() : undefined;
}
