// The mysql driver: a table of keys and values in MySQL or MariaDB, and any statements of the user. The client `mysql2`, which
// is installed beside rkv, logs in; then the driver speaks the protocol itself (sql/mysql-protocol.ts).
// Semantics: each operation is a transaction of its own at the server's settings; innodb_flush_log_at_trx_commit decides what
// a put survives. A put is INSERT ... ON DUPLICATE KEY UPDATE. No row is `missing`. `scan` reads rows in the order of their
// keys. An error of the server is a definite failure under its number, unless the server ends, the statement was killed or
// a commit has failed; these and a lost connection leave open whether the operation took effect.
import type { Socket } from 'node:net';
import * as z from 'zod';
import { keySlot, valueSlot } from '../bench/commands/command-template.js';
import { foundKeysMax, importPackage, readSettings } from './key-value.js';
import { endpointInVariables, LoginSocket } from './sql/login-socket.js';
import { MysqlProtocol } from './sql/mysql-protocol.js';
import type { SqlTemplate } from './sql/statement.js';
import { type SqlEndpoint, tableDriver } from './table-driver.js';
import type { TableClient, TableQueries } from './table-maintenance.js';
import { foreignMessage, placeOf, silenceMessage, unreachableMessage } from './wire/connect-errors.js';
import { loginOf, loginSettings, type SecureOptions, secureOptionsOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({
  allowPublicKeyRetrieval: z.boolean().optional(),
  database: z.string().min(1).optional(),
  table: z
    .string()
    .regex(/^[a-z_][a-z0-9_]{0,62}$/)
    .default('rkv_bench'),
});

/** Holds the table where no database is named. */
const ownDatabase = 'rkv_bench';

export const mysqlDriver = tableDriver({
  name: 'mysql',
  description: 'rows of a table in MySQL or MariaDB, and any statement; needs the package mysql2',
  defaultEndpoint: endpointInVariables(process.env.MYSQL_HOST, process.env.MYSQL_TCP_PORT, 3306),
  async store(options) {
    const settings = readSettings('mysql', settingsSchema, options);
    const { database = ownDatabase, table } = settings;
    const place = { database, table };
    const connect = await connector(settings, options.timeoutMs);
    return {
      async dial(endpoint) {
        const { login, client } = await connect(endpoint);
        return login.takeOver(client.stream);
      },
      openTable: (endpoint) => openTable(connect, endpoint),
      createTable: (endpoint) => createTable(connect, endpoint, place),
      statements: (lengthSlot) => ownStatements(nameOf(place), lengthSlot),
      queries: maintenanceQueries(place),
      protocol: (connection, statements, replies) => new MysqlProtocol(connection, statements, replies),
    };
  },
});

interface Place {
  readonly database: string;
  readonly table: string;
}

function nameOf({ database, table }: Place): string {
  return `${quoted(database)}.${quoted(table)}`;
}

function quoted(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

function ownStatements(table: string, lengthSlot: number): Readonly<Record<string, SqlTemplate>> {
  const get = [`SELECT value FROM ${table} WHERE \`key\` = `, keySlot];
  const conflict = ') ON DUPLICATE KEY UPDATE value = VALUES(value)';
  return {
    get,
    get_own_puts: get,
    put: [`INSERT INTO ${table} (\`key\`, value) VALUES (`, keySlot, ', ', valueSlot, conflict],
    delete: [`DELETE FROM ${table} WHERE \`key\` = `, keySlot],
    scan: [
      `SELECT \`key\`, value FROM ${table} WHERE \`key\` >= `,
      keySlot,
      ' ORDER BY `key` LIMIT ',
      lengthSlot,
    ],
  };
}

function maintenanceQueries(place: Place): TableQueries {
  const name = nameOf(place);
  const text = (value: string): string => `'${value.replace(/['\\]/g, (one) => one + one)}'`;
  const listed = `FROM information_schema.tables WHERE table_schema = ${text(place.database)} AND table_name = ${text(place.table)}`;
  return {
    place: `table ${place.database}.${place.table}`,
    exists: `SELECT table_name AS found ${listed}`,
    count: `SELECT table_rows AS found ${listed}`,
    find: (range) => `SELECT \`key\` AS found FROM ${name} WHERE ${range} LIMIT ${foundKeysMax}`,
    deleteSome: (range, count) => `DELETE FROM ${name} WHERE ${range} LIMIT ${count}`,
    key: '`key`',
    parameter: () => '?',
  };
}

type QueryError = Error & { errno?: number; code?: string };

/** The part of the client `mysql2` that is used here. */
interface MysqlClient {
  readonly stream: Socket;
  readonly config: { allowPublicKeyRetrieval?: boolean };
  on(event: 'error' | 'connect', listener: (error: QueryError) => void): void;
  query(
    text: string,
    values: readonly unknown[],
    done: (error: QueryError | null, result: Record<string, unknown>[] | { affectedRows: number }) => void,
  ): void;
  destroy(): void;
}

interface MysqlPackage {
  readonly default: { createConnection(options: object): MysqlClient };
}

interface Connected {
  readonly client: MysqlClient;
  readonly login: LoginSocket;
}

/** Connects and logs in; rejects with an error of one sentence. */
type Connect = (endpoint: SqlEndpoint) => Promise<Connected>;

/** Extensions that change the packets which the driver reads and writes itself, and files of this machine. */
const flags = ['-CLIENT_QUERY_ATTRIBUTES', '-SESSION_TRACK', '-LOCAL_FILES', 'PS_MULTI_RESULTS'];

/** No network lies in between, where somebody could send another public key than the server's. */
const loopback = /^(?:127(?:\.\d+){3}|::1|localhost)$/;

/** What the settings leave out comes from MYSQL_USER and MYSQL_PWD. */
async function connector(settings: z.output<typeof settingsSchema>, timeoutMs: number): Promise<Connect> {
  const { user = process.env.MYSQL_USER || 'root', database, tls } = settings;
  const { MYSQL_PWD } = process.env;
  const hasPassword =
    settings.password !== undefined || settings.passwordFile !== undefined || Boolean(MYSQL_PWD);
  const given = hasPassword ? await loginOf(settings, { password: 'MYSQL_PWD' }) : undefined;
  const secure = await secureOptionsOf(tls);
  const { default: mysql } = await importPackage<MysqlPackage>('mysql', 'mysql2@3');
  return async (endpoint) => {
    const login = new LoginSocket();
    const client = mysql.createConnection({
      // It names the server for TLS; the socket below is what connects.
      host: secure?.serverName ?? endpoint.host,
      // Over a unix socket, MySQL takes the password as it does with TLS.
      socketPath: endpoint.host.startsWith('/') ? endpoint.host : undefined,
      user,
      password: given?.password,
      database,
      connectTimeout: timeoutMs,
      flags,
      stream: () => openSocket(login.socket, endpoint),
      ...(secure === undefined ? {} : { ssl: sslOf(secure) }),
    });
    // Not among the options: older versions of the client, which always ask for the key, would print a warning.
    client.config.allowPublicKeyRetrieval = settings.allowPublicKeyRetrieval ?? loopback.test(endpoint.host);
    try {
      await new Promise<void>((resolve, reject) => {
        client.on('connect', () => resolve());
        client.on('error', reject);
      });
    } catch (error) {
      login.socket.destroy();
      throw refusalOf(endpoint, error as QueryError, login.wasConnected);
    }
    return { client, login };
  };
}

function sslOf({ ca, cert, key }: SecureOptions): object {
  return { ca, cert, key, minVersion: 'TLSv1.2', verifyIdentity: true };
}

function openSocket(socket: Socket, { host, port }: SqlEndpoint): Socket {
  if (host.startsWith('/')) return socket.connect(host);
  // The certificate's name is compared with this one where the host is an IP address.
  Object.assign(socket, { _host: host });
  return socket.setNoDelay(true).connect(port, host);
}

const loginHint = 'check --user, --password-file or MYSQL_PWD, and the database';
/** By the number of the server's error. */
const hints: Readonly<Record<number, string>> = {
  1040: 'raise its max_connections, or use fewer --workers, which have a connection each',
  // An account with REQUIRE SSL is refused in the same words as a wrong password.
  1045: `${loginHint}; if the account requires TLS, add --tls`,
  // The server has require_secure_transport.
  3159: 'add --tls',
};

function refusalOf(
  endpoint: SqlEndpoint,
  { errno = 0, code, message }: QueryError,
  wasConnected = true,
): Error {
  const place = placeOf(endpoint);
  // A MySQL server speaks first, and says why it closes a connection.
  if (wasConnected && message.startsWith('connect ETIMEDOUT'))
    return new Error(silenceMessage(endpoint, 'sends no greeting', 'MySQL'));
  if (wasConnected && /^(Connection lost|Got packets|Warning)/.test(message))
    return new Error(foreignMessage(endpoint, 'MySQL'));
  if (code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED')
    return new Error(
      `the MySQL server on ${place} wants the password encrypted; use --tls, or on a network that you trust add ?allowPublicKeyRetrieval=true to the URL`,
    );
  // Errors of the socket have negative numbers.
  if (errno <= 0) return new Error(unreachableMessage(endpoint, message || 'no reply'));
  const hint = hints[errno] ?? loginHint;
  return new Error(`the MySQL server on ${place} refuses (${message}); ${hint}`);
}

async function openTable(connect: Connect, endpoint: SqlEndpoint): Promise<TableClient> {
  const { client } = await connect(endpoint);
  return {
    query: (text, values) =>
      new Promise((resolve, reject) => {
        client.query(text, values, (error, result) => {
          if (error !== null) reject(refusalOf(endpoint, error));
          else if (Array.isArray(result)) resolve({ rows: result, changed: 0 });
          else resolve({ rows: [], changed: result.affectedRows });
        });
      }),
    close: () => client.destroy(),
  };
}

/** Asks first: CREATE TABLE IF NOT EXISTS needs the right to create, even where the table is there. */
async function createTable(connect: Connect, endpoint: SqlEndpoint, place: Place): Promise<void> {
  const client = await openTable(connect, endpoint);
  try {
    if ((await client.query(maintenanceQueries(place).exists, [])).rows.length > 0) return;
    if (place.database === ownDatabase)
      await client.query(`CREATE DATABASE IF NOT EXISTS ${quoted(ownDatabase)}`, []);
    const columns = '(`key` VARBINARY(767) PRIMARY KEY, value LONGBLOB NOT NULL)';
    await client.query(`CREATE TABLE IF NOT EXISTS ${nameOf(place)} ${columns}`, []);
  } finally {
    await client.close();
  }
}
