// Starts a master with replicas and Sentinels for end-to-end tests, on free loopback ports and in a temporary
// folder. The caller stops them.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, startStore } from '../../bench/testing/stores.js';
import { askServer, type ServerAccess } from '../redis/resp/ask-server.js';
import type { ReplyValue } from '../redis/resp/reply-value.js';

export const masterName = 'mymaster';
const deadlineMs = 60_000;

export interface TestServer {
  readonly host: string;
  readonly port: number;
  ask(...words: string[]): Promise<ReplyValue>;
  sendSignal(name: NodeJS.Signals): void;
  /** Kills the process with SIGKILL. */
  stop(): Promise<void>;
}

export interface SentinelGroup {
  readonly master: TestServer;
  readonly replicas: readonly TestServer[];
  readonly sentinels: readonly TestServer[];
  stop(): Promise<void>;
}

interface GroupSettings {
  program?: string;
  replicas?: number;
  /** Each Sentinel has a quorum of one. */
  sentinels?: number;
  /** The default is so long that a busy machine causes no failover. */
  downAfterMs?: number;
  /** Returns more configuration lines for each data server, and `sentinelLines` for each Sentinel. */
  lines?(port: number): readonly string[];
  sentinelLines?(port: number): readonly string[];
  access?: ServerAccess;
  sentinelAccess?: ServerAccess;
}

const open: ServerAccess = { login: undefined, secure: undefined };

/** Resolves when every Sentinel knows that all replicas follow the master. */
export async function startSentinelGroup(settings: GroupSettings = {}): Promise<SentinelGroup> {
  const {
    program = 'redis-server',
    downAfterMs = deadlineMs,
    access = open,
    sentinelAccess = open,
  } = settings;
  const folder = await mkdtemp(join(tmpdir(), 'rkv-sentinel-'));
  const started: TestServer[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(started.map((server) => server.stop()));
    await rm(folder, { recursive: true, force: true });
  };
  const start = async (isSentinel: boolean, own: readonly string[]): Promise<TestServer> => {
    const address = { host: '127.0.0.1', port: await freePort() };
    const file = join(folder, `${address.port}.conf`);
    const more = (isSentinel ? settings.sentinelLines : settings.lines)?.(address.port) ?? [];
    await writeFile(
      file,
      [`port ${address.port}`, 'bind 127.0.0.1', `dir "${folder}"`, ...own, ...more, ''].join('\n'),
    );
    const args = isSentinel ? [file, '--sentinel'] : [file, '--dbfilename', `${address.port}.rdb`];
    const { signal, stop } = await startStore(address.port, program, args, { endWith: 'SIGKILL' });
    const to = { ...address, ...(isSentinel ? sentinelAccess : access), timeoutMs: deadlineMs };
    const ask = async (...words: string[]) => (await askServer({ ...to, questions: [words] }))[0]!;
    const server = { ...address, ask, sendSignal: signal, stop };
    started.push(server);
    return server;
  };
  try {
    const quick = ['save ""', 'repl-diskless-sync-delay 0'];
    const master = await start(false, quick);
    const replicas: TestServer[] = [];
    while (replicas.length < (settings.replicas ?? 1))
      replicas.push(await start(false, [...quick, `replicaof 127.0.0.1 ${master.port}`]));
    // A Sentinel asks the master for its replicas at once, and then only every ten seconds.
    for (const replica of replicas)
      await untilReply(replica, ['INFO', 'replication'], (text) => text.includes('master_link_status:up'));
    const monitor = [
      `sentinel monitor ${masterName} 127.0.0.1 ${master.port} 1`,
      `sentinel down-after-milliseconds ${masterName} ${downAfterMs}`,
      `sentinel failover-timeout ${masterName} 3000`,
    ];
    const sentinels: TestServer[] = [];
    while (sentinels.length < (settings.sentinels ?? 1)) sentinels.push(await start(true, monitor));
    const knowsAll = (text: string) => text.split('master-link-status,ok').length === replicas.length + 1;
    for (const sentinel of sentinels)
      await untilReply(sentinel, ['SENTINEL', 'REPLICAS', masterName], knowsAll);
    return { master, replicas, sentinels, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Repeats a command until its reply, with lists joined by commas, satisfies the condition. */
export async function untilReply(
  server: TestServer,
  words: readonly string[],
  condition: (text: string) => boolean,
): Promise<void> {
  const endMs = performance.now() + deadlineMs;
  for (;;) {
    // A server rejects connections while it loads its master's snapshot.
    const text = await server.ask(...words).then(String, String);
    if (condition(text)) return;
    if (performance.now() > endMs)
      throw new Error(`timed out; the last reply to ${words.join(' ')} was: ${text}`);
    await sleep(25);
  }
}
