// The leveldb driver: a folder of LevelDB, through the package `classic-level`, which is installed beside rkv.
// Semantics: a put or delete has succeeded when the operating system has it, so that it survives a killed process; with the
// setting `sync: true`, when it is flushed, so that it survives a power loss. LevelDB opens a folder once, so there is one load
// thread. (The package can share an opening between threads, but frees its cache when the first of them closes it, and the
// process crashes.)
import type { ClassicLevel } from 'classic-level';
import * as z from 'zod';
import type { Outcome } from '../bench/driver.js';
import { embeddedDriver, failureOf, openError } from './embedded.js';
import { endOfPrefix, foundKeysMax, importPackage, scanLength } from './key-value.js';

const settings = z.strictObject({ sync: z.boolean().default(false) });
const ok: Outcome = { kind: 'ok' };

export const leveldbDriver = embeddedDriver({
  name: 'leveldb',
  description:
    'get, put and del on LevelDB, in the process of the load generator; needs the package classic-level',
  settings,
  async open(path, options) {
    const level = await importPackage<{ ClassicLevel: typeof ClassicLevel }>('leveldb', 'classic-level@3');
    const database = new level.ClassicLevel<Buffer, Buffer>(path, {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
    });
    await database.open().catch(({ message, cause }: Error) => {
      const { code, message: reason = message } = (cause ?? {}) as NodeJS.ErrnoException;
      if (code !== 'LEVEL_LOCKED') throw openError(path, new Error(reason));
      throw new Error(
        `${path} is open already, and LevelDB opens a folder only once; use --threads 1, and end other processes that have it open`,
      );
    });
    const write = (started: Promise<void>): Promise<Outcome> =>
      started.then(
        () => ok,
        (error) => failureOf(error, false),
      );
    return {
      operations: {
        get: (key) => {
          const value = database.getSync(key);
          return value === undefined ? { kind: 'missing' } : { kind: 'ok', value };
        },
        put: (key, drawValue) => write(database.put(key, drawValue(), options)),
        delete: (key) => write(database.del(key, options)),
        scan: async (key, drawValue) => {
          const values = await database.values({ gte: key, limit: scanLength(drawValue()) }).all();
          return values.length === 0 ? { kind: 'missing' } : ok;
        },
      },
      maintenance: {
        findKeys: (prefix) => database.keys({ ...rangeOf(prefix), limit: foundKeysMax }).all(),
        deleteKeys: async (prefix) => {
          let deleted = 0;
          for await (const key of database.keys(rangeOf(prefix))) {
            await database.del(key, options);
            deleted++;
          }
          return deleted;
        },
      },
      close: () => database.close(),
    };
  },
});

function rangeOf(prefix: Buffer): { gte: Buffer; lt?: Buffer } {
  const end = endOfPrefix(prefix);
  return { gte: prefix, ...(end && { lt: end }) };
}
