// The stores that speak the Redis protocol.
import type { StoreSupport } from '../../store/store-support.js';
import { asCluster } from './redis-cluster-store.js';
import { openRedisInspector, openRkvInspector } from './redis-inspector.js';
import { withSentinel } from './redis-sentinel-store.js';
import { redis, valkey } from './redis-store.js';

export const redisSupport: StoreSupport<'redis'> = {
  openInspector: openRedisInspector,
  kinds: {
    redis,
    valkey,
    'redis-sentinel': withSentinel(redis),
    'valkey-sentinel': withSentinel(valkey),
    'redis-cluster': asCluster(redis),
    'valkey-cluster': asCluster(valkey),
  },
};

export const rkvSupport: StoreSupport<'rkv'> = { openInspector: openRkvInspector, kinds: {} };
