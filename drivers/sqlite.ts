// The sqlite driver: a table of keys and values in a file of SQLite, through the package `better-sqlite3`, which is installed
// beside rkv.
// Semantics: each operation is a transaction of its own, and ends before the load thread does anything else. What a put
// survives is up to `journalMode` and `synchronous`. There is one writer at a time. Others wait, without a queue, and may wait
// in vain while it is busy: after the timeout of an operation they fail as SQLITE_BUSY.
import * as z from 'zod';
import type { Outcome } from '../bench/driver.js';
import { embeddedDriver, failureOf, openError } from './embedded.js';
import { endOfPrefix, foundKeysMax, importPackage, type KeyValueStore, scanLength } from './key-value.js';

const settings = z.strictObject({
  journalMode: z.enum(['delete', 'truncate', 'persist', 'memory', 'wal', 'off']).default('delete'),
  synchronous: z.enum(['off', 'normal', 'full', 'extra']).default('full'),
  table: z
    .string()
    .regex(/^[A-Za-z_][A-Za-z0-9_]{0,62}$/)
    .default('rkv_bench'),
});
const ok: Outcome = { kind: 'ok' };
const othersWrite =
  'another thread or process keeps writing, and SQLite has one writer at a time; use --threads 1';

/** The part of `better-sqlite3` that is used here. */
interface Statement {
  /** Gives the first column alone. */
  pluck(): Statement;
  get(...values: unknown[]): Buffer | undefined;
  all(...values: unknown[]): Buffer[];
  run(...values: unknown[]): { changes: number };
}
interface Database {
  pragma(text: string): unknown;
  exec(text: string): void;
  prepare(text: string): Statement;
  close(): void;
}
type Client = new (path: string, options: { timeout: number }) => Database;

export const sqliteDriver = embeddedDriver({
  name: 'sqlite',
  description:
    'rows of a table in SQLite, in the process of the load generator; needs the package better-sqlite3',
  settings,
  async open(path, { journalMode, synchronous, table }, { timeoutMs }) {
    const { default: Client } = await importPackage<{ default: Client }>('sqlite', 'better-sqlite3@12');
    let database: Database | undefined;
    try {
      database = new Client(path, { timeout: timeoutMs });
      database.pragma(`journal_mode = ${journalMode}`);
      database.pragma(`synchronous = ${synchronous}`);
      const columns = 'key BLOB PRIMARY KEY, value BLOB NOT NULL';
      database.exec(`CREATE TABLE IF NOT EXISTS ${table} (${columns}) WITHOUT ROWID`);
    } catch (error) {
      database?.close();
      throw openError(path, error);
    }
    const insert = `INSERT INTO ${table} (key, value) VALUES (?, ?)`;
    const put = database.prepare(`${insert} ON CONFLICT (key) DO UPDATE SET value = excluded.value`);
    const get = database.prepare(`SELECT value FROM ${table} WHERE key = ?`).pluck();
    const remove = database.prepare(`DELETE FROM ${table} WHERE key = ?`);
    const scan = database.prepare(`SELECT value FROM ${table} WHERE key >= ? ORDER BY key LIMIT ?`).pluck();
    return {
      operations: {
        get: (key) => attempt(() => found(get.get(key))),
        put: (key, drawValue) => change(put, key, drawValue()),
        delete: (key) => change(remove, key),
        scan: (key, drawValue) => attempt(() => found(scan.all(key, scanLength(drawValue()))[0])),
      },
      maintenance: maintenanceOf(database, table),
      close: async () => void database.close(),
    };
  },
});

function maintenanceOf(database: Database, table: string): KeyValueStore['maintenance'] {
  const range = 'key >= ? AND (? IS NULL OR key < ?)';
  const rangeOf = (prefix: Buffer) => {
    const end = endOfPrefix(prefix) ?? null;
    return [prefix, end, end];
  };
  return {
    place: `table ${table}`,
    countKeys: async () => Number(database.prepare(`SELECT count(*) FROM ${table}`).pluck().get()),
    findKeys: async (prefix) =>
      database
        .prepare(`SELECT key FROM ${table} WHERE ${range} LIMIT ${foundKeysMax}`)
        .pluck()
        .all(...rangeOf(prefix)),
    deleteKeys: async (prefix) =>
      database.prepare(`DELETE FROM ${table} WHERE ${range}`).run(...rangeOf(prefix)).changes,
  };
}

function change(statement: Statement, ...values: readonly Buffer[]): Outcome {
  return attempt(() => {
    statement.run(...values);
    return ok;
  });
}

function found(value: Buffer | undefined): Outcome {
  return value === undefined ? { kind: 'missing' } : { kind: 'ok', value };
}

/** SQLite undoes a statement that fails, unless the disk does. */
function attempt(run: () => Outcome): Outcome {
  try {
    return run();
  } catch (error) {
    const failure = failureOf(error, !/^SQLITE_IOERR/.test((error as { code?: string }).code ?? ''));
    return failure.code === 'SQLITE_BUSY' ? { ...failure, message: othersWrite } : failure;
  }
}
