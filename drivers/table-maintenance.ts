// The table of keys and values outside of the load: how many rows it has, and those whose keys begin with a prefix, which are a
// range of the primary key. It never creates a table.
import type { StoreMaintenance } from '../bench/driver.js';
import { endOfPrefix } from './key-value.js';

/** A client on one server, logged in. */
export interface TableClient {
  /** Rows have their columns in an object; `changed` counts those that the statement has written or deleted. */
  query(
    text: string,
    values: readonly unknown[],
  ): Promise<{ rows: readonly Readonly<Record<string, unknown>>[]; changed: number }>;
  close(): void | Promise<void>;
}

/** The texts of one dialect. */
export interface TableQueries {
  /** For people: `table rkv_bench`. */
  readonly place: string;
  /** Its column `found` is null, or there is no row, where the table is missing. */
  readonly exists: string;
  /** Its column `found` is how many rows there are, as the server guesses; below 0: it has not counted them. */
  readonly count: string;
  /** Its column `found` has keys that begin in a range. */
  find(range: string): string;
  /** Deletes so many rows of a range, so that no lock lasts. */
  deleteSome(range: string, rows: number): string;
  /** The column of keys. */
  readonly key: string;
  /** The place of parameter `index` (from 0) in a text. */
  parameter(index: number): string;
}

const deletedAtOnce = 10_000;
/** To delete so many rows, or to create a table, takes longer than an operation. */
const replyMsMin = 30_000;

/** `open` connects to every server of the run, which may share the rows between them. `timeoutMs` is that of the run. */
export async function tableMaintenance(
  open: () => Promise<readonly TableClient[]>,
  queries: TableQueries,
  timeoutMs: number,
): Promise<StoreMaintenance> {
  const clients = (await open()).map(
    (client): TableClient => ({
      query: (text, values) => withDeadline(client.query(text, values), timeoutMs),
      close: () => client.close(),
    }),
  );
  const close = async (): Promise<void> => {
    for (const client of clients) await client.close();
  };
  const withTable: TableClient[] = [];
  try {
    for (const client of clients) {
      const { rows } = await client.query(queries.exists, []);
      if (rows[0]?.found != null) withTable.push(client);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return {
    place: queries.place,
    async countKeys() {
      let keys = 0;
      for (const client of withTable) {
        const { rows } = await client.query(queries.count, []);
        const counted = Number(rows[0]?.found ?? -1);
        if (counted < 0) return undefined;
        keys += counted;
      }
      return keys;
    },
    async findKeys(prefix) {
      const { text, values } = rangeOf(prefix, queries);
      const found: Buffer[] = [];
      for (const client of withTable) {
        const { rows } = await client.query(queries.find(text), values);
        found.push(...rows.map((row) => row.found as Buffer));
      }
      return found;
    },
    async deleteKeys(prefix) {
      const { text, values } = rangeOf(prefix, queries);
      let deleted = 0;
      for (const client of withTable) {
        let changed = deletedAtOnce;
        while (changed === deletedAtOnce) {
          ({ changed } = await client.query(queries.deleteSome(text, deletedAtOnce), values));
          deleted += changed;
        }
      }
      return deleted;
    },
    close,
  };
}

/** The clients themselves wait without end for a server that has stopped, or for a table that is locked. */
export function withDeadline<T>(reply: Promise<T>, timeoutMs: number): Promise<T> {
  const replyMsMax = Math.max(timeoutMs, replyMsMin);
  const message = `the database sends no reply within ${replyMsMax / 1000} s; check that it works and that nothing locks the table, or raise --timeout`;
  return new Promise((resolve, reject) => {
    const late = setTimeout(() => reject(new Error(message)), replyMsMax);
    void reply.then(resolve, reject).finally(() => clearTimeout(late));
  });
}

/** All keys that begin with `prefix`. */
function rangeOf(prefix: Buffer, { key, parameter }: TableQueries): { text: string; values: Buffer[] } {
  const from = `${key} >= ${parameter(0)}`;
  const end = endOfPrefix(prefix);
  if (end === undefined) return { text: from, values: [prefix] };
  return { text: `${from} AND ${key} < ${parameter(1)}`, values: [prefix, end] };
}
