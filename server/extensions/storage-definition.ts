/**
 * The interface for custom storage engines: the seven functions of the Riak Core tutorial's key-value
 * behaviour. `DefinedStorage` adapts them to the server.
 */
import { types } from 'node:util';
import { definiteError } from '../server-error.js';

/**
 * A custom storage engine. A node calls `init` once for each partition that it runs, and passes the returned
 * state to the other functions.
 *
 * All functions must be synchronous, and they block every request while they run. Keys are strings with one
 * character per byte, so they work as Map keys; `Buffer.from(key, 'latin1')` returns the bytes. A storage
 * always starts empty: after a restart, the other members resend its records.
 */
export interface StorageDefinition<State = unknown> {
  /** Returns an empty storage for one partition. */
  init(options: StorageInit): State;
  /** Returns the bytes last stored under the key, or undefined if there are none. */
  get(state: State, key: string): Uint8Array | undefined;
  /**
   * Stores the bytes under the key, replacing any previous bytes. The bytes contain the record's version
   * followed by the client's value, and rkv never modifies them afterwards. If `put` throws, it must leave
   * the storage unchanged.
   */
  put(state: State, key: string, bytes: Buffer): void;
  /** Removes the key if it exists. */
  delete(state: State, key: string): void;
  isEmpty(state: State): boolean;
  /**
   * Folds over all entries in any order. Calls `visit` once per key, with `initial` as the first accumulator,
   * and returns the final result.
   */
  reduce<Result>(
    state: State,
    visit: (entry: readonly [key: string, bytes: Uint8Array], accumulator: Result) => Result,
    initial: Result,
  ): Result;
  /** Releases the storage's resources. rkv does not use the storage afterwards. */
  dispose(state: State): void;
}

export interface StorageInit {
  /**
   * A unique name for this storage that is safe to use in a file name. For example, `node1@127.0.0.1-16-3` is
   * partition 3 of a 16-partition ring on that node.
   */
  readonly uid: string;
}

/**
 * Defines a custom storage engine for `rkv server --storage`. It returns its argument, and exists for type
 * checking.
 *
 * @example
 * export default defineStorage({
 *   init: () => new Map<string, Buffer>(),
 *   get: (map, key) => map.get(key),
 *   put: (map, key, bytes) => void map.set(key, bytes),
 *   delete: (map, key) => void map.delete(key),
 *   isEmpty: (map) => map.size === 0,
 *   reduce: (map, visit, initial) =>
 *     [...map].reduce((result, entry) => visit(entry, result), initial),
 *   dispose: (map) => map.clear(),
 * });
 */
export function defineStorage<State>(definition: StorageDefinition<State>): StorageDefinition<State> {
  return definition;
}

const functionNames = ['init', 'get', 'put', 'delete', 'isEmpty', 'reduce', 'dispose'] as const;

/**
 * Validates a module's export as a storage engine, accepting the tutorial's `is_empty` for `isEmpty`. Throws
 * a ServerError that lists all missing or asynchronous functions.
 */
export function checkedStorage(exported: unknown, source: string): StorageDefinition {
  if (typeof exported !== 'object' || exported === null)
    throw definiteError(
      'bad-data',
      `${source} does not export a storage engine. Use export default defineStorage({ init, get, put, delete, isEmpty, reduce, dispose }).`,
    );
  const given = exported as Partial<Record<(typeof functionNames)[number] | 'is_empty', unknown>>;
  // Look up each name, because a class instance has its methods on the prototype.
  const found = functionNames.map(
    (name) => [name, given[name] ?? (name === 'isEmpty' ? given.is_empty : undefined)] as const,
  );
  const missing = found.filter(([, one]) => typeof one !== 'function').map(([name]) => name);
  if (missing.length > 0)
    throw definiteError(
      'bad-data',
      `${source} is missing ${missing.join(', ')}. A storage engine needs these functions: ${functionNames.join(', ')}.`,
    );
  const asynchronous = found.filter(([, one]) => types.isAsyncFunction(one)).map(([name]) => name);
  if (asynchronous.length > 0)
    throw definiteError(
      'bad-data',
      `${source} declares ${asynchronous.join(', ')} as async. Storage functions must be synchronous; remove "async".`,
    );
  return Object.fromEntries(
    found.map(([name, one]) => [name, (one as (...values: unknown[]) => unknown).bind(exported)]),
  ) as unknown as StorageDefinition;
}
