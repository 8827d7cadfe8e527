// Starts MySQL or MariaDB. The user's arguments come last, so that they override rkv's tuning.
import { execFile } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { inHomebrew } from '../../store/homebrew.js';
import type { BuiltInStore } from '../../store/store-definition.js';
import type { StoreSupport } from '../../store/store-support.js';
import { isolateMysql } from './isolate-mysql.js';
import { openMysqlInspector } from './sql-inspectors.js';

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

export const mysqlSupport: StoreSupport<'mysql'> = { openInspector: openMysqlInspector, kinds: { mysql } };
