// The postgres driver: a table of keys and values in PostgreSQL, and any statements of the user. The client `pg`, which is
// installed beside rkv, logs in; then the driver speaks the protocol itself (sql/postgres-protocol.ts).
// Semantics: each operation is a transaction of its own at the server's settings; synchronous_commit decides what a put
// survives. A put is INSERT ... ON CONFLICT DO UPDATE. No row is `missing`. `scan` reads rows in the order of their keys.
// An error of the server is a definite failure under its SQLSTATE, but for class 08, 40003 and 57P; these and a lost
// connection leave open whether the operation took effect.
import type { Socket } from 'node:net';
import * as z from 'zod';
import { keySlot, valueSlot } from '../bench/commands/command-template.js';
import type { DriverOptions } from '../bench/driver.js';
import { foundKeysMax, importPackage, readSettings } from './key-value.js';
import { endpointInVariables, LoginSocket } from './sql/login-socket.js';
import { PostgresProtocol } from './sql/postgres-protocol.js';
import type { SqlTemplate } from './sql/statement.js';
import { type SqlEndpoint, tableDriver } from './table-driver.js';
import { type TableClient, type TableQueries, withDeadline } from './table-maintenance.js';
import {
  clientCertificateHint,
  foreignMessage,
  placeOf,
  silenceMessage,
  unreachableMessage,
} from './wire/connect-errors.js';
import { loginOf, loginSettings, secureOptionsOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({
  database: z.string().optional(),
  /** Settings of each session, as in PGOPTIONS: `-c search_path=app`. */
  options: z.string().optional(),
  table: z
    .string()
    .regex(/^[a-z_][a-z0-9_]{0,62}$/)
    .default('rkv_bench'),
});

export const postgresDriver = tableDriver({
  name: 'postgres',
  description: 'rows of a table in PostgreSQL, and any statement; needs the package pg',
  defaultEndpoint: endpointInVariables(process.env.PGHOST, process.env.PGPORT, 5432),
  async store(options) {
    const settings = readSettings('postgres', settingsSchema, options);
    const { table } = settings;
    const connect = await connector(settings, options.timeoutMs);
    return {
      async dial(endpoint) {
        const { login, client } = await connect(endpoint);
        return login.takeOver(client.connection.stream);
      },
      openTable: (endpoint) => openTable(connect, endpoint),
      createTable: (endpoint) => createTable(connect, endpoint, table),
      statements: (lengthSlot) => ownStatements(table, lengthSlot),
      queries: maintenanceQueries(table),
      protocol: (connection, statements, replies) => new PostgresProtocol(connection, statements, replies),
    };
  },
});

/** The column `found` of the first row that a query has at the first endpoint. */
export async function askPostgres(options: DriverOptions, query: string): Promise<unknown> {
  const connect = await connector(readSettings('postgres', settingsSchema, options), options.timeoutMs);
  const client = await openTable(connect, options.endpoints[0]!);
  try {
    return (await withDeadline(client.query(query, []), options.timeoutMs)).rows[0]?.found;
  } finally {
    await client.close();
  }
}

function ownStatements(table: string, lengthSlot: number): Readonly<Record<string, SqlTemplate>> {
  const get = [`SELECT value FROM ${table} WHERE key = `, keySlot];
  const conflict = ') ON CONFLICT (key) DO UPDATE SET value = EXCLUDED.value';
  return {
    get,
    get_own_puts: get,
    put: [`INSERT INTO ${table} (key, value) VALUES (`, keySlot, ', ', valueSlot, conflict],
    delete: [`DELETE FROM ${table} WHERE key = `, keySlot],
    scan: [`SELECT key, value FROM ${table} WHERE key >= `, keySlot, ' ORDER BY key LIMIT ', lengthSlot],
  };
}

function maintenanceQueries(table: string): TableQueries {
  const rows = (range: string): string => `SELECT key FROM ${table} WHERE ${range}`;
  return {
    place: `table ${table}`,
    exists: `SELECT to_regclass('${table}') AS found`,
    count: `SELECT reltuples::bigint AS found FROM pg_class WHERE oid = to_regclass('${table}')`,
    find: (range) => `SELECT key AS found FROM ${table} WHERE ${range} LIMIT ${foundKeysMax}`,
    deleteSome: (range, count) => `DELETE FROM ${table} WHERE key IN (${rows(range)} LIMIT ${count})`,
    key: 'key',
    parameter: (index) => `$${index + 1}`,
  };
}

async function openTable(connect: Connect, endpoint: SqlEndpoint): Promise<TableClient> {
  const { client } = await connect(endpoint);
  return {
    async query(text, values) {
      const { rows, rowCount } = await client.query(text, values);
      return { rows, changed: rowCount ?? 0 };
    },
    close: () => client.end(),
  };
}

/** The part of the client `pg` that is used here. */
interface PgClient {
  readonly connection: { readonly stream: Socket };
  connect(): Promise<void>;
  query(
    text: string,
    values?: readonly unknown[],
  ): Promise<{ rows: { found: unknown }[]; rowCount: number | null }>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): void;
}

interface PgPackage {
  readonly default: { readonly Client: new (options: object) => PgClient };
}

interface Connected {
  readonly client: PgClient;
  readonly login: LoginSocket;
}

/** Connects and logs in; rejects with an error of one sentence. */
type Connect = (endpoint: SqlEndpoint) => Promise<Connected>;

/** What the setting leaves out comes from PGSSLMODE and the variables for its files. */
function tlsOf(setting: z.output<typeof settingsSchema>['tls']): typeof setting {
  const { PGSSLMODE = '', PGSSLROOTCERT: ca, PGSSLCERT: cert, PGSSLKEY: key } = process.env;
  const wanted = setting ?? /^(require|verify-)/.test(PGSSLMODE);
  if (wanted === false) return setting;
  const files = { ...(ca && ca !== 'system' ? { ca } : {}), ...(cert && key ? { cert, key } : {}) };
  return { ...files, ...(wanted === true ? {} : wanted) };
}

/** What the settings leave out comes from PGUSER and PGDATABASE; the client reads PGOPTIONS, PGPASSWORD and ~/.pgpass. */
async function connector(settings: z.output<typeof settingsSchema>, timeoutMs: number): Promise<Connect> {
  const { PGUSER, PGDATABASE } = process.env;
  const { user = PGUSER || 'postgres', database = PGDATABASE || 'postgres', tls, ...given } = settings;
  const hasPassword = given.password !== undefined || given.passwordFile !== undefined;
  const password = hasPassword ? (await loginOf(settings, { password: 'PGPASSWORD' }))?.password : undefined;
  const secure = await secureOptionsOf(tlsOf(tls));
  const ssl = secure && { ca: secure.ca, cert: secure.cert, key: secure.key, servername: secure.serverName };
  const { default: pg } = await importPackage<PgPackage>('postgres', 'pg@8');
  return async (endpoint) => {
    const login = new LoginSocket();
    const client = new pg.Client({
      ...placeOfSocket(endpoint),
      ...{ user, database, password, options: given.options },
      connectionTimeoutMillis: timeoutMs,
      stream: () => login.socket,
      // Without the setting, the client would ask PGSSLMODE.
      ...(ssl === undefined && tls !== false ? {} : { ssl: ssl ?? false }),
    });
    // Without a listener, the loss of a connection would end the process.
    client.on('error', () => {});
    try {
      await client.connect();
    } catch (error) {
      login.socket.destroy();
      throw refusalOf(endpoint, error, login.wasConnected);
    }
    return { client, login };
  };
}

/** The client wants the folder of a socket, and the port in its name. A path may have both: `/tmp:5433`, `/tmp/.s.PGSQL.5433`. */
function placeOfSocket(endpoint: SqlEndpoint): SqlEndpoint {
  const [, folder, port] = /^(\/.*)(?::|\/\.s\.PGSQL\.)(\d+)$/.exec(endpoint.host) ?? [];
  return folder === undefined ? endpoint : { host: folder, port: Number(port) };
}

/** Codes of the server's errors. They have a digit, unlike EPIPE and other codes of the socket. */
const sqlState = /^(?=.*[0-9])[0-9A-Z]{5}$/;
const tooMany = /^53300$/;

function refusalHint(code: string, message: string): string {
  if (tooMany.test(code))
    return 'raise its max_connections, or use fewer --workers, which have a connection each';
  // The wordings of PostgreSQL 14 and later, of earlier versions, and of PgBouncer.
  if (/no encryption|SSL off|SSL required/.test(message))
    return 'add --tls if it wants TLS, which psql tries by itself; otherwise check its pg_hba.conf';
  if (message.includes('client certificate')) return clientCertificateHint;
  return 'check --user, --password-file or PGPASSWORD, and the database';
}

function refusalOf(endpoint: SqlEndpoint, error: unknown, wasConnected = true): Error {
  const { code = '', message } = error as { code?: string; message: string };
  const place = placeOf(endpoint);
  if (sqlState.test(code))
    return new Error(`PostgreSQL on ${place} refuses (${message}); ${refusalHint(code, message)}`);
  if (wasConnected && message.startsWith('timeout expired'))
    return new Error(silenceMessage(endpoint, 'sends no reply', 'PostgreSQL'));
  // PostgreSQL says why it closes a connection.
  if (wasConnected && /^(Received unexpected|Connection terminated)/.test(message))
    return new Error(foreignMessage(endpoint, 'PostgreSQL'));
  return new Error(unreachableMessage(endpoint, message || 'no reply'));
}

/** Held while the table is created: two threads that create it at once would fail. */
const createLock = 7_265_222;

/** Asks first: CREATE TABLE IF NOT EXISTS needs the right to create, even where the table is there. */
async function createTable(connect: Connect, endpoint: SqlEndpoint, table: string): Promise<void> {
  const client = await openTable(connect, endpoint);
  try {
    const { rows } = await client.query(maintenanceQueries(table).exists, []);
    if (rows[0]?.found != null) return;
    await client.query('SELECT pg_advisory_lock($1)', [createLock]);
    await client.query(
      `CREATE TABLE IF NOT EXISTS ${table} (key bytea PRIMARY KEY, value bytea NOT NULL)`,
      [],
    );
  } catch (error) {
    throw refusalOf(endpoint, error);
  } finally {
    // The lock ends with the connection.
    await client.close();
  }
}
