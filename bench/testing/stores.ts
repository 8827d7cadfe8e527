// Starts real stores for end-to-end tests and benchmarks. Each listens on a free loopback port, and the
// caller stops it.
import { type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { chownSync, existsSync, readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from './run-rkv.js';

export interface TestStore {
  port: number;
  stop(): Promise<void>;
}

interface StoreProcess extends TestStore {
  readonly pid: number;
  signal(name: NodeJS.Signals): void;
}

/**
 * Returns undefined if `what` is installed, and otherwise the reason to skip its tests. With RKV_REQUIRE_STORES=1, which
 * .ci/run sets, it throws instead, so that CI cannot pass by skipping.
 */
export function missingUnless(isInstalled: boolean, what: string): string | undefined {
  if (isInstalled) return undefined;
  if (process.env.RKV_REQUIRE_STORES === '1')
    throw new Error(
      `${what} is not installed, and RKV_REQUIRE_STORES forbids skipping. Install it in .ci/run.`,
    );
  return `${what} is not installed`;
}

/** Looks for a program by running it with its version flag. See `missingUnless`. */
export function missingProgram(program: string, versionFlag: string): string | undefined {
  return missingUnless(spawnSync(program, [versionFlag]).status === 0, program);
}

/** Starts a program and waits until something listens on the port. */
export async function startStore(
  port: number,
  program: string,
  args: readonly string[],
  { endWith = 'SIGTERM', ...options }: SpawnOptions & { endWith?: NodeJS.Signals } = {},
): Promise<StoreProcess> {
  const child = spawn(program, args, { stdio: 'ignore', ...options });
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    // A stopped process would not handle the signal.
    child.kill('SIGCONT');
    child.kill(endWith);
    await exited;
  };
  let isListening = false;
  const probe = setInterval(() => {
    const socket = connect(port, '127.0.0.1', () => {
      isListening = true;
      socket.destroy();
    });
    socket.on('error', () => {});
  }, 50);
  try {
    await until(`${program} to listen`, () => isListening || child.exitCode !== null);
    if (!isListening) throw new Error(`${program} exited with code ${child.exitCode}`);
  } catch (error) {
    await stop();
    throw error;
  } finally {
    clearInterval(probe);
  }
  return { port, pid: child.pid!, signal: (name) => void child.kill(name), stop };
}

/**
 * These ports are above Linux's ephemeral range, so an outgoing connection cannot take one before its server
 * listens. Each test worker has its own range. The server tests have a separate `freePort`, because they need
 * consecutive, reserved ports.
 */
const portRange = { from: 61_000 + (Number(process.env.VITEST_POOL_ID ?? 0) % 8) * 500, count: 500 };
let portsTried = randomInt(portRange.count);

/** Returns a loopback port that is currently unused. */
export async function freePort(): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const port = portRange.from + (portsTried++ % portRange.count);
    const server = createServer().listen(port, '127.0.0.1');
    try {
      await once(server, 'listening');
      await once(server.close(), 'close');
      return port;
    } catch (error) {
      if (attempt === portRange.count) throw error;
    }
  }
}

/**
 * Each `*Missing` constant is the reason to skip that store's tests, or undefined if the store is installed.
 */
export const redisMissing: string | undefined = missingProgram('redis-server', '--version');

export interface TestRedis extends TestStore {
  /** Pauses the process for `ms`, like a stall caused by the kernel or a hypervisor. */
  freeze(ms: number): void;
}

export async function startRedis(): Promise<TestRedis> {
  const port = await freePort();
  const args = ['--port', String(port), '--bind', '127.0.0.1', '--save', ''];
  const store = await startStore(port, 'redis-server', args);
  return {
    ...store,
    freeze: (ms) => {
      store.signal('SIGSTOP');
      setTimeout(() => store.signal('SIGCONT'), ms);
    },
  };
}

// PostgreSQL runs in a temporary folder, and as the user `postgres` if the tests run as root.
const programs = findPrograms();

export const postgresMissing: string | undefined = missingUnless(programs !== undefined, 'postgresql');

export async function startPostgres(): Promise<TestStore> {
  const port = await freePort();
  const folder = await mkdtemp(join(tmpdir(), 'rkv-postgres-'));
  const owner = ownerOf(folder, 'postgres');
  const data = join(folder, 'data');
  const initialized = spawnSync(
    join(programs!, 'initdb'),
    ['-D', data, '-U', 'postgres', '--auth=trust', '--no-sync'],
    { ...owner, cwd: folder, encoding: 'utf8' },
  );
  if (initialized.status !== 0) throw new Error(`initdb failed: ${initialized.stderr}`);
  const flags = ['-D', data, '-p', String(port), '-h', '127.0.0.1', '-k', folder, '-F'];
  const store = await startStore(port, join(programs!, 'postgres'), flags, {
    ...owner,
    cwd: folder,
    // SIGTERM would wait for every client to disconnect.
    endWith: 'SIGINT',
  });
  // PostgreSQL listens before it accepts queries.
  const isReady = () =>
    spawnSync(join(programs!, 'pg_isready'), ['-q', '-h', '127.0.0.1', '-p', String(port)]).status === 0;
  await until('PostgreSQL to answer', isReady).catch(async (error: unknown) => {
    await store.stop();
    throw error;
  });
  return {
    port,
    stop: async () => {
      await store.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

function findPrograms(): string | undefined {
  const versions = '/usr/lib/postgresql';
  const newest = existsSync(versions)
    ? readdirSync(versions).sort((a, b) => Number(b) - Number(a))[0]
    : undefined;
  if (newest !== undefined) return join(versions, newest, 'bin');
  const { status, stdout } = spawnSync('pg_config', ['--bindir'], { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

export const mariadbMissing: string | undefined = missingProgram('mariadbd', '--version');

/** MariaDB also installs a `mysqld`, so the version text has to be checked. */
export const mysqlMissing: string | undefined = missingUnless(
  /^(?!.*MariaDB).* Ver /.test(spawnSync('mysqld', ['--version'], { encoding: 'utf8' }).stdout ?? ''),
  'MySQL',
);

interface MysqlPrograms {
  /** The command that creates a data directory. */
  install: readonly [string, ...string[]];
  serve: readonly [string, ...string[]];
  /** The flag for a small redo log, which makes initialization fast. */
  logSize: string;
}

/** Starts MariaDB with the user root and no password. `flags` are passed to the server. */
export function startMariadb(flags: readonly string[] = []) {
  return startMysqlServer({
    install: ['mariadb-install-db', '--auth-root-authentication-method=normal'],
    serve: ['mariadbd', ...flags],
    logSize: '--innodb-log-file-size=8M',
  });
}

/** Starts MySQL with the user root and no password. `flags` are passed to the server. */
export function startMysql(flags: readonly string[] = []) {
  return startMysqlServer({
    install: ['mysqld', '--initialize-insecure'],
    serve: ['mysqld', '--mysqlx=OFF', ...flags],
    logSize: '--innodb-redo-log-capacity=64M',
  });
}

async function startMysqlServer(programs: MysqlPrograms): Promise<TestStore & { readonly socket: string }> {
  const [[installer, ...installFlags], [server, ...flags]] = [programs.install, programs.serve];
  const port = await freePort();
  const folder = await mkdtemp(join(tmpdir(), 'rkv-mysql-'));
  const options = { cwd: folder, ...ownerOf(folder, 'nobody') };
  const socket = join(folder, 'mysql.sock');
  const data = [
    '--no-defaults',
    `--datadir=${join(folder, 'data')}`,
    programs.logSize,
    '--innodb-buffer-pool-size=32M',
  ];
  const installed = spawnSync(installer, [...data, ...installFlags], { encoding: 'utf8', ...options });
  if (installed.status !== 0) throw new Error(`${installer} failed: ${installed.stdout}${installed.stderr}`);
  const place = [`--socket=${socket}`, `--port=${port}`, '--bind-address=127.0.0.1'];
  const speed = ['--skip-log-bin', '--innodb-flush-log-at-trx-commit=0'];
  const store = await startStore(port, server, [...data, ...place, ...speed, ...flags], options);
  return {
    port,
    socket,
    stop: async () => {
      await store.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

export const sqliteMissing: string | undefined = missingUnless(
  existsSync(new URL('../../node_modules/better-sqlite3/build/Release/better_sqlite3.node', import.meta.url)),
  'better-sqlite3',
);

interface EtcdOptions {
  /** Paths of PEM files. TLS applies to client connections only. */
  tls?: { cert: string; key: string };
  flags?: readonly string[];
}

export async function startEtcd({ tls, flags = [] }: EtcdOptions = {}): Promise<TestStore> {
  const [port, peerPort] = [await freePort(), await freePort()];
  const folder = await mkdtemp(join(tmpdir(), 'rkv-etcd-'));
  const clients = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  const peers = `http://127.0.0.1:${peerPort}`;
  const data = ['--data-dir', join(folder, 'data'), '--log-level', 'error', '--unsafe-no-fsync'];
  const urls = ['--listen-client-urls', clients, '--advertise-client-urls', clients];
  const peerUrls = ['--listen-peer-urls', peers, '--initial-advertise-peer-urls', peers];
  const cluster = ['--initial-cluster', `default=${peers}`];
  const files = tls === undefined ? [] : ['--cert-file', tls.cert, '--key-file', tls.key];
  const all = [...data, ...urls, ...peerUrls, ...cluster, ...files, ...flags];
  const store = await startStore(port, 'etcd', all);
  return {
    port,
    stop: async () => {
      await store.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Starts NATS with JetStream, which stores the key-value buckets. `flags` are passed to the server. */
export async function startNats(flags: readonly string[] = []): Promise<TestStore> {
  const port = await freePort();
  const folder = await mkdtemp(join(tmpdir(), 'rkv-nats-'));
  const place = ['--addr', '127.0.0.1', '--port', String(port), '--store_dir', folder];
  const store = await startStore(port, 'nats-server', [...place, '--jetstream', ...flags]);
  return {
    port,
    stop: async () => {
      await store.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/**
 * Starts a DynamoDB emulator in this process. It also sets dummy AWS credentials, so that no test can reach a
 * real account.
 */
export async function startDynalite(): Promise<TestStore> {
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  const name = 'dynalite'; // It comes without types.
  const { default: dynalite } = (await import(name)) as { default: (options: object) => Server };
  const server = dynalite({ createTableMs: 0 }).listen(0, '127.0.0.1');
  // By default the server closes an idle connection after 5 s, which can race with a test's next request.
  server.keepAliveTimeout = 0;
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  return {
    port,
    stop: async () => {
      const closed = once(server, 'close');
      server.close();
      server.closeAllConnections();
      await closed;
    },
  };
}

/**
 * Some servers refuse to run as root. If the tests do, this gives the folder to `user` and returns that
 * user's ids.
 */
function ownerOf(folder: string, user: string): { uid?: number; gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const [uid, gid] = ['-u', '-g'].map((flag) =>
    Number(spawnSync('id', [flag, user], { encoding: 'utf8' }).stdout),
  );
  chownSync(folder, uid!, gid!);
  return { uid: uid!, gid: gid! };
}
