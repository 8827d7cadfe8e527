// The redis driver: GET, SET, DEL and custom commands on any RESP server. It detects a Redis Cluster
// automatically. A null reply to GET counts as `missing`. An error reply is a failure whose code is its first
// word; error-effects.ts decides whether it is definite.
import * as z from 'zod';
import {
  type DriverOptions,
  defineDriver,
  type StoreMaintenance,
  type TicketedContext,
} from '../bench/driver.js';
import { openKeyScan, supportsScan, together } from './key-scan.js';
import { readSettings } from './key-value.js';
import { findCluster } from './redis-cluster/find-cluster.js';
import { UnreachableMasterError } from './redis-cluster/nodes.js';
import { openClusterSession } from './redis-cluster/session.js';
import type { ServerAccess } from './resp/ask-server.js';
import { isDefiniteRedisError } from './resp/error-effects.js';
import { openRespSession, respOperations } from './resp/session.js';
import { placeOf } from './wire/connect-errors.js';
import { loginOf, loginSettings, secureOptionsOf } from './wire/login.js';
import { connectionCount } from './wire/session.js';

const redisSettings = loginSettings.extend({
  database: z.number().int().nonnegative().optional(),
  /** Which nodes of a cluster serve reads. Replicas may lag behind their masters. */
  readFrom: z.enum(['masters', 'replicas']).optional(),
});

export const redisDriver = defineDriver({
  name: 'redis',
  description: 'GET, SET and DEL on Redis, Redis Cluster or any RESP server',
  operations: respOperations,
  defaultEndpoint: '127.0.0.1:6379',
  logsIn: true,
  takesCommands: true,
  takesConnectionCount: true,
  ttlLimits: { stepMs: 1 },
  async openTicketed(context) {
    const { endpoints } = context.options;
    const { database, readFrom, ...access } = await settingsOf(context.options);
    const readsFromReplicas = readFrom === 'replicas';
    if (readsFromReplicas) checkReplicaReads(context);
    const common = { driver: 'redis', context, ...access, database, isDefinite: isDefiniteRedisError };
    const cluster = await findCluster(endpoints, access);
    if (cluster !== undefined) {
      const session = await openClusterSession({ ...common, ...cluster, readsFromReplicas }).catch(
        (error) => {
          // A single-master cluster behind a tunnel announces an unreachable address, but can still be used
          // as a standalone server.
          const isOne = cluster.shards.length === 1 && error instanceof UnreachableMasterError;
          if (!isOne || readsFromReplicas) throw error;
        },
      );
      if (session !== undefined) return session;
    }
    if (readsFromReplicas)
      throw new Error(
        `readFrom: replicas needs a Redis Cluster, and ${placeOf(endpoints[0]!)} is not a cluster node; pass the replica's address with --endpoint`,
      );
    const count = connectionCount(context);
    return openRespSession({
      ...common,
      // Workers are assigned to endpoints round-robin, as in basho_bench.
      endpoints: Array.from({ length: count }, (_, i) => endpoints[i % endpoints.length]!),
      route: (ticket) => ticket % count,
    });
  },
  async openMaintenance(options) {
    const { database = 0, readFrom, ...access } = await settingsOf(options);
    const cluster = await findCluster(options.endpoints, access);
    // Without SCAN, as behind twemproxy, --clean-up deletes the keys one by one.
    if (cluster === undefined && !(await supportsScan(options, access))) return { close: () => {} };
    const servers = cluster?.shards.map(({ master }) => master) ?? options.endpoints;
    const scans = servers.map((server) => {
      const only = {
        driver: 'redis',
        ...access,
        database,
        isDefinite: isDefiniteRedisError,
        endpoints: [server],
        route: () => 0,
      };
      return openKeyScan({
        openTicketed: (context) => openRespSession({ ...only, context }),
        options,
        database,
      });
    });
    return together(await allOrNone(scans));
  },
});

/** Whether the endpoints are nodes of a Redis Cluster. */
export async function isRedisCluster(options: DriverOptions): Promise<boolean> {
  const { login, secure } = await settingsOf(options);
  return (await findCluster(options.endpoints, { login, secure })) !== undefined;
}

interface RedisSettings extends ServerAccess {
  readonly database: number | undefined;
  readonly readFrom: 'masters' | 'replicas' | undefined;
}

async function settingsOf(options: DriverOptions): Promise<RedisSettings> {
  const { database, readFrom, ...settings } = readSettings('redis', redisSettings, options);
  const login = await loginOf(settings, { password: 'REDISCLI_AUTH' });
  return { database, readFrom, login, secure: await secureOptionsOf(settings.tls) };
}

/** Opens all stores. If one fails, closes the others and rejects with the first error. */
async function allOrNone(opening: readonly Promise<StoreMaintenance>[]): Promise<StoreMaintenance[]> {
  try {
    return await Promise.all(opening);
  } catch (error) {
    for (const one of await Promise.allSettled(opening))
      if (one.status === 'fulfilled') await one.value.close();
    throw error;
  }
}

function checkReplicaReads({ observe }: TicketedContext): void {
  if (observe === undefined) return;
  throw new Error(
    'readFrom: replicas cannot be verified, because replication lag would be reported as lost writes; remove --verify or readFrom',
  );
}
