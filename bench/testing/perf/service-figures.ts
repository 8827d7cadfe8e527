// Measures what rkv adds to a user's service: the cost of a call, and of moving its keys.
import { fileURLToPath } from 'node:url';
import { RkvClient, ServiceClient } from '../../../server/index.js';
import { CannotMeasureError, type Figure } from './figure.js';
import service, { type ProcessReport } from './measured-service.js';
import { cpuMsOf, run } from './programs.js';
import { request, requestRaw } from './requests.js';
import { endAll, joinAndCommit, type RkvServer, startRkvServer, until } from './servers.js';

const flags = ['--n', '1', '--service', fileURLToPath(new URL('./measured-service.js', import.meta.url))];
const add = ['COUNT.ADD', 'key:__rand_int__', '1'];
const set = ['SET', 'key:__rand_int__', '1'];
const settledLimitMs = 300_000;

function send(
  { port }: RkvServer,
  options: readonly (string | number)[],
  command: readonly string[],
): Promise<unknown> {
  return run('redis-benchmark', ['-q', '-p', port, ...options, ...command].map(String));
}

async function settle(servers: readonly RkvServer[]): Promise<void> {
  const isSettled = async () => (await requestRaw(servers[0]!.port, 'RKV.MAY-RESTART')).includes('Yes');
  await until('the end of the handoff', settledLimitMs, isSettled);
}

function compareCalls(id: string, { nodes, depth }: { nodes: number; depth: number }): Figure {
  return {
    id,
    title: `a plain call with one replica on ${nodes} node(s), under redis-benchmark -c 50 -P ${depth}: CPU time / that of SET`,
    unit: '',
    prepare: async ({ isQuick }) => {
      const servers = [await startRkvServer(flags)];
      const requests = (isQuick ? 5000 : 100_000) * Math.sqrt(depth);
      const cpuMs = async () => (await Promise.all(servers.map(cpuMsOf))).reduce((sum, ms) => sum + ms);
      const cpuUsOf = async (command: readonly string[]) => {
        const beforeMs = await cpuMs();
        await send(servers[0]!, ['-r', 100_000, '-n', requests, '-P', depth], command);
        return (((await cpuMs()) - beforeMs) * 1000) / requests;
      };
      try {
        while (servers.length < nodes) {
          servers.push(await startRkvServer(flags, `perf${servers.length}@127.0.0.1`));
          await joinAndCommit(servers.at(-1)!, servers[0]!);
          await settle(servers);
        }
        // A call that fails would look cheap, so this one throws on an error reply.
        await request(servers[0]!.port, ...add);
        for (const command of [set, add, set, add]) await cpuUsOf(command);
      } catch (error) {
        await endAll(servers);
        throw error;
      }
      return {
        once: async () => {
          const [setFirst, first] = [await cpuUsOf(set), await cpuUsOf(add)];
          const [second, setSecond] = [await cpuUsOf(add), await cpuUsOf(set)];
          const [callUs, setUs] = [(first + second) / 2, (setFirst + setSecond) / 2];
          return { value: callUs / setUs, detail: `${callUs.toFixed(1)} to ${setUs.toFixed(1)} µs` };
        },
        close: () => endAll(servers),
      };
    },
  };
}

async function ask(server: RkvServer, query: 'watch' | 'report'): Promise<unknown> {
  const client = await RkvClient.connect({ host: '127.0.0.1', port: server.port });
  try {
    return await new ServiceClient(client, service).query(query);
  } finally {
    client.close();
  }
}

/** Half of the keys move in the join, and all of them in the resize. */
async function moveKeys(keys: number): Promise<ProcessReport & { seconds: number }> {
  const servers = [await startRkvServer(flags), await startRkvServer(flags, 'joining@127.0.0.1')] as const;
  try {
    await send(servers[0], ['-r', 1e9, '-n', keys, '-P', 16], add);
    const before = (await ask(servers[0], 'report')) as ProcessReport;
    if (before.keys < keys / 2)
      throw new CannotMeasureError(`only ${before.keys} of ${keys} keys were stored`);
    for (const server of servers) await ask(server, 'watch');
    const startedMs = performance.now();
    await joinAndCommit(servers[1], servers[0]);
    await settle(servers);
    for (const words of [['RKV.RESIZE', '128'], ['RKV.PLAN'], ['RKV.COMMIT']])
      await request(servers[0].port, ...words);
    await settle(servers);
    const seconds = (performance.now() - startedMs) / 1000;
    const after = (await ask(servers[0], 'report')) as ProcessReport;
    if (after.keys !== before.keys) throw new CannotMeasureError(`${before.keys} keys became ${after.keys}`);
    return { ...after, seconds };
  } finally {
    await endAll(servers);
  }
}

const serviceHandoff: Figure = {
  id: 'service-handoff',
  title: "a service's keys through a join and a resize: time for a million keys / that for 100,000",
  target: { kind: 'at most', value: 11 },
  unit: '',
  repeatsMax: 3,
  prepare: async ({ isQuick }) => ({
    once: async () => {
      const [few, many] = [
        await moveKeys(isQuick ? 10_000 : 100_000),
        await moveKeys(isQuick ? 100_000 : 1_000_000),
      ];
      const both = (format: (moved: typeof few) => string) => `${format(many)} to ${format(few)}`;
      const details = [
        `${both(({ seconds }) => seconds.toFixed(1))} s`,
        `peak memory ${both(({ peakBytes }) => (peakBytes / 1e6).toFixed(0))} MB`,
        `longest event loop delay ${both(({ longestDelayMs }) => longestDelayMs.toFixed(0))} ms`,
      ];
      return { value: many.seconds / few.seconds, detail: details.join(', ') };
    },
    close: async () => {},
  }),
};

export const serviceFigures: readonly Figure[] = [
  { ...compareCalls('service-calls', { nodes: 1, depth: 1 }), target: { kind: 'at most', value: 2 } },
  compareCalls('service-calls-p16', { nodes: 1, depth: 16 }),
  compareCalls('service-calls-forwarded', { nodes: 3, depth: 1 }),
  serviceHandoff,
];
