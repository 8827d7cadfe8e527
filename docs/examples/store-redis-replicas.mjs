// A cluster of your own: a Redis master with replicas and no automatic failover.
// rkv bench run --store ./store-redis-replicas.mjs --nodes 3 --fault '5s partition follower 5s'
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { defineStore } from 'rkv';

async function replicationInfo({ host, port }) {
  const words = ['-h', host, '-p', `${port}`, 'INFO', 'replication'];
  return (await promisify(execFile)('redis-cli', words, { timeout: 1000 })).stdout;
}

export default defineStore({
  name: 'Redis',
  program: 'redis-server',
  driver: 'redis',
  args: ({ host, port, index, nodes: [master], args }) => [
    ...['--bind', host, '--port', `${port}`, '--protected-mode', 'no', '--repl-diskless-sync-delay', '0'],
    ...(index === 0 ? [] : ['--replicaof', master.host, `${master.port}`]),
    ...args,
  ],
  cluster: {
    nodes: 2,
    endpoints: ([master]) => [master],
    isFormed: async (node) => node.index === 0 || /master_link_status:up/.test(await replicationInfo(node)),
    role: async (node) => (/role:master/.test(await replicationInfo(node)) ? 'leader' : 'follower'),
  },
});
