// The stores that `--store` starts by name. Each store runs with its program's default settings, except where
// a comment explains a change. The user's arguments come after rkv's tuning arguments, so the user's take
// precedence.
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { StoreKind } from '../config/plan-store.js';
import { etcd } from './etcd-store.js';
import { inHomebrew, newestFirst } from './homebrew.js';
import { isolateMemcached } from './isolate-memcached.js';
import { isolateMysql } from './isolate-mysql.js';
import { isolatePostgres } from './isolate-postgres.js';
import { asCluster } from './redis-cluster-store.js';
import { withSentinel } from './redis-sentinel-store.js';
import { redis, valkey } from './redis-store.js';
import type { BuiltInStore } from './store-definition.js';

const memcached: BuiltInStore = {
  name: 'memcached',
  get program() {
    return ['memcached', ...inHomebrew('memcached', 'memcached')];
  },
  install: '"apt install memcached" or "brew install memcached"',
  driver: 'memcached',
  reservedFlags: ['-p', '--port', '-l', '--listen', '-s', '--unix-socket', '-d', '--daemon'],
  isolate: isolateMemcached,
  // The server gives up root before it creates the files that hold items.
  initialize: ({ folder, args }) =>
    isRoot() && args.some((word) => /^-e$|ext_path=/.test(word)) ? ['chown', 'nobody', folder] : undefined,
  args: ({ host, port, args, connections }) => [
    '-l',
    host,
    '-p',
    `${port}`,
    '-U',
    '0',
    '-c',
    `${Math.max(1024, connections + 100)}`,
    // With its default of 64 MB, memcached would evict data that the other stores keep.
    '-m',
    `${Math.floor(totalmem() / 2 ** 21)}`,
    ...(isRoot() ? ['-u', 'nobody'] : []),
    ...args,
  ],
};

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

const postgres: BuiltInStore = {
  name: 'PostgreSQL',
  get program() {
    // Debian, Ubuntu and Homebrew keep the server out of PATH.
    const versions = '/usr/lib/postgresql';
    const debian = newestFirst(versions).map((version) => join(versions, version, 'bin', 'postgres'));
    return ['postgres', ...debian, ...inHomebrew('postgresql', 'postgres')];
  },
  install: '"apt install postgresql" or "brew install postgresql"',
  driver: 'postgres',
  // Explicit values override PGUSER, PGDATABASE and PGSSLMODE, which would be meant for a different server.
  driverOptions: { user: 'postgres', database: 'postgres', tls: false },
  reservedFlags: ['-D', '-p', '--port', '-h', '-k'],
  isolate: isolatePostgres,
  refusesRoot: true,
  // SIGKILL would leave PostgreSQL's shared memory segments behind.
  stopSignal: 'SIGQUIT',
  initialize: ({ program, folder }) => [
    join(dirname(realpathSync(program)), 'initdb'),
    ...[
      '-D',
      join(folder, 'data'),
      '-U',
      'postgres',
      '--auth=trust',
      '--no-sync',
      '--no-locale',
      '-E',
      'UTF8',
    ],
  ],
  args: ({ host, port, folder, args, connections }) => [
    '-D',
    join(folder, 'data'),
    '-h',
    host,
    '-p',
    `${port}`,
    '-k',
    folder,
    '-c',
    `max_connections=${Math.max(100, connections)}`,
    ...args,
  ],
  isReady: ({ folder }) => /^ready/m.test(readFileSync(join(folder, 'data', 'postmaster.pid'), 'utf8')),
};

const mysql: BuiltInStore = {
  name: 'MySQL',
  get program() {
    const homebrew = [...inHomebrew('mysql', 'mysqld'), ...inHomebrew('mariadb', 'mariadbd')];
    return ['mysqld', 'mariadbd', '/usr/sbin/mysqld', '/usr/sbin/mariadbd', ...homebrew];
  },
  install: '"apt install mariadb-server" or "brew install mysql"',
  driver: 'mysql',
  driverOptions: { user: 'root' },
  reservedFlags: ['--datadir', '--port', '-P', '--bind-address', '--socket', '--daemonize'],
  isolate: isolateMysql,
  refusesRoot: true,
  initialize: async ({ program, folder, args }) => {
    // InnoDB creates its files during initialization, so it needs their sizes now.
    const data = [...mysqlData(folder), ...args.filter((flag) => /^--innodb.*=/.test(flag))];
    // MariaDB also installs a program named `mysqld`, so the version output is needed to tell it from MySQL.
    const { stdout } = await promisify(execFile)(program, ['--version'], { timeout: 30_000 });
    if (!stdout.includes('MariaDB')) return [program, ...data, '--initialize-insecure'];
    const own = ['bin', 'scripts'].map((one) =>
      join(realpathSync(program), '../..', one, 'mariadb-install-db'),
    );
    return [
      own.find(existsSync) ?? 'mariadb-install-db',
      ...data,
      '--auth-root-authentication-method=normal',
    ];
  },
  args: ({ host, port, folder, args, connections }) => [
    ...mysqlData(folder),
    `--bind-address=${host}`,
    `--port=${port}`,
    `--socket=${join(folder, 'mysql.sock')}`,
    // MySQL's X plugin would listen on a fixed port of every interface. The `--loose-` prefix makes MariaDB
    // ignore this unknown option.
    '--loose-mysqlx=OFF',
    `--max-connections=${Math.max(151, connections)}`,
    ...args,
  ],
};

function mysqlData(folder: string): string[] {
  return ['--no-defaults', `--datadir=${join(folder, 'data')}`, `--tmpdir=${folder}`];
}

/** The kind `rkv` is missing here because bundled-cluster.ts starts it. */
export const builtInStores: Readonly<Record<Exclude<StoreKind, 'rkv'>, BuiltInStore>> = {
  redis,
  valkey,
  'redis-sentinel': withSentinel(redis),
  'valkey-sentinel': withSentinel(valkey),
  'redis-cluster': asCluster(redis),
  'valkey-cluster': asCluster(valkey),
  memcached,
  etcd,
  postgres,
  mysql,
};
