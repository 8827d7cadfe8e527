// The redis driver: GET, SET and DEL on any server that speaks RESP, and on a Redis Cluster, which it recognises by itself.
// Semantics: `+OK` to SET is a successful put; a null reply to GET is `missing`. An error reply is a failure with its first
// word as the code: a definite one if a Redis server has refused the command. Errors of proxies, which may have passed the
// command on, and a lost connection leave open whether it took effect.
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
  /** Who serves the reads of a cluster: its masters, or their replicas, which may not have the last writes yet. */
  readFrom: z.enum(['masters', 'replicas']).optional(),
});

export const redisDriver = defineDriver({
  name: 'redis',
  description: 'GET, SET and DEL on a Redis server, or any that speaks its protocol',
  operations: respOperations,
  defaultEndpoint: '127.0.0.1:6379',
  logsIn: true,
  takesCommands: true,
  takesConnectionCount: true,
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
          // A tunnel to a cluster of one master, which announces an address behind it, is as good as one server.
          const isOne = cluster.shards.length === 1 && error instanceof UnreachableMasterError;
          if (!isOne || readsFromReplicas) throw error;
        },
      );
      if (session !== undefined) return session;
    }
    if (readsFromReplicas)
      throw new Error(
        `readFrom: replicas is for a Redis Cluster, and ${placeOf(endpoints[0]!)} is no node of one; name the replica itself with --endpoint`,
      );
    const count = connectionCount(context);
    return openRespSession({
      ...common,
      // Worker i has endpoint i modulo their number, as in basho_bench.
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

/** Rejects with the first error, and leaves none open then. */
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
    'readFrom: replicas cannot be verified: a replica may not have the last write yet, which would count as lost; leave out --verify or readFrom',
  );
}
