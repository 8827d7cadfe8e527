// Maps built-in drivers to their inspectors, which query a store's statistics. Inspectors are imported on
// demand, like the drivers.
import type { OpenInspector } from './store-inspector.js';

export const inspectors: Readonly<Record<string, OpenInspector | undefined>> = {
  redis: async (options) => (await import('./redis-inspector.js')).openRedisInspector(options),
  rkv: async (options) => (await import('./redis-inspector.js')).openRkvInspector(options),
  memcached: async (options) => (await import('./memcached-inspector.js')).openMemcachedInspector(options),
  etcd: async (options) => (await import('./etcd-inspector.js')).openEtcdInspector(options),
  postgres: async (options) => (await import('./sql-inspectors.js')).openPostgresInspector(options),
  mysql: async (options) => (await import('./sql-inspectors.js')).openMysqlInspector(options),
};
