// What an operation of the redis driver costs on a Redis Cluster, beside the same driver on one node.
import type { Results } from '../../../results/schema.js';
import { startRedisCluster } from '../redis-cluster.js';
import { redisMissing } from '../stores.js';
import { CannotMeasureError, type Figure, type FigureOptions } from './figure.js';
import { mix, span } from './generator-figures.js';
import { rkvBench } from './programs.js';
import { rate } from './server-figures.js';
import { startRedis } from './servers.js';

/** Three masters share the processors with the generator, and their caches. */
const threeMasters = clusterFigure('redis-cluster', 3, 'a cluster of three masters');
/** What the driver itself adds: the slot of each key, and the look-up of its node. */
const oneMaster = clusterFigure('redis-cluster-1', 1, 'a cluster of one master');

function clusterFigure(id: string, masters: number, place: string): Figure {
  return {
    id,
    title: `redis driver, 50 connections in use: CPU per operation on ${place} / on a Redis without cluster`,
    target: { kind: 'at most', value: 1.1 },
    unit: '',
    prepare: (options) => prepare(options, masters),
  };
}

async function prepare(options: FigureOptions, masters: number): ReturnType<Figure['prepare']> {
  if (redisMissing !== undefined) throw new CannotMeasureError(redisMissing);
  const redis = await startRedis();
  const cluster = await startRedisCluster({ masters, hasReplicas: false });
  const load = (port: number): Promise<Results> => {
    const to = ['--driver', 'redis', '--endpoint', `127.0.0.1:${port}`];
    const workers = ['--workers', '50', '--connections', 'per-worker'];
    return rkvBench([...to, '--duration', span(options, 4), ...mix, ...workers]);
  };
  return {
    once: async () => {
      const alone = await load(redis.port);
      const spread = await load(cluster.masters[0]!.port);
      const [ours, peers] = [spread.generator.cpuUsPerOp, alone.generator.cpuUsPerOp];
      const rates = [spread, alone].map(({ total }) => rate(total.opsPerSecond)).join(' to ');
      return { value: ours / peers, detail: `${ours.toFixed(2)} to ${peers.toFixed(2)} µs; ${rates}` };
    },
    close: async () => {
      await Promise.all([redis.close(), cluster.stop()]);
    },
  };
}

export const clusterFigures: readonly Figure[] = [threeMasters, oneMaster];
