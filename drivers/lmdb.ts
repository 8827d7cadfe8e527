// The lmdb driver: an environment of LMDB, through the package `lmdb`, which rkv has installed.
// Semantics: reads see what is committed. A put or delete has succeeded when its transaction is committed, which all writes
// of one turn share, as the package does it; it survives a killed process then, and a power loss a moment later. With `sync`,
// it has succeeded when it is flushed, too. With `noSync`, nothing is ever flushed.
import * as z from 'zod';
import type { Outcome } from '../bench/driver.js';
import { embeddedDriver, failureOf, openError } from './embedded.js';
import { endOfPrefix, foundKeysMax, scanLength } from './key-value.js';

const settings = z.strictObject({ sync: z.boolean().default(false), noSync: z.boolean().default(false) });
const ok: Outcome = { kind: 'ok' };

export const lmdbDriver = embeddedDriver({
  name: 'lmdb',
  description: 'get, put and remove on LMDB, in the process of the load generator',
  settings,
  async open(path, { sync, noSync }) {
    const { open } = await import('lmdb');
    let database: ReturnType<typeof open<Buffer, Buffer>>;
    try {
      database = open<Buffer, Buffer>({ path, encoding: 'binary', keyEncoding: 'binary', noSync });
    } catch (error) {
      throw openError(path, error);
    }
    const write = async (start: () => Promise<boolean>): Promise<Outcome> => {
      let committed: Promise<boolean>;
      try {
        committed = start();
      } catch (error) {
        return { ...failureOf(error, true), code: 'bad_key' };
      }
      try {
        await committed;
        if (sync) await database.flushed;
        return ok;
      } catch (error) {
        return failureOf(error, false);
      }
    };
    const keysOf = (prefix: Buffer, limit?: number): Iterable<Buffer> => {
      const end = endOfPrefix(prefix);
      return database.getKeys({ start: prefix, ...(end && { end }), ...(limit && { limit }) });
    };
    return {
      operations: {
        get: (key) => {
          const value = database.get(key);
          return value === undefined ? { kind: 'missing' } : { kind: 'ok', value };
        },
        put: (key, drawValue) => write(() => database.put(key, drawValue())),
        delete: (key) => write(() => database.remove(key)),
        scan: (key, drawValue) => {
          let records = 0;
          for (const { value } of database.getRange({ start: key, limit: scanLength(drawValue()) }))
            records += value === undefined ? 0 : 1;
          return records === 0 ? { kind: 'missing' } : ok;
        },
      },
      maintenance: {
        countKeys: async () => (database.getStats() as { entryCount: number }).entryCount,
        findKeys: async (prefix) => [...keysOf(prefix, foundKeysMax)],
        deleteKeys: async (prefix) => {
          const keys = [...keysOf(prefix)];
          await Promise.all(keys.map((key) => database.remove(key)));
          return keys.length;
        },
      },
      close: () => database.close(),
    };
  },
});
