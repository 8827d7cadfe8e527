/**
 * A storage engine as a user writes it: the key-value behaviour of the Riak Core tutorial, seven functions on a state of
 * their own. `DefinedStorage` makes an engine of the server from it.
 *
 * A node calls `init` once for each partition that it runs. The functions are synchronous, and every request waits for
 * them. Keys are strings with one character for each byte, so that a Map can hold them; `Buffer.from(key, 'latin1')` has
 * the bytes. A storage starts empty: after a restart of the node, the other members send what belongs there.
 */
import { types } from 'node:util';
import { definiteError } from '../server-error.js';

export interface StorageDefinition<State = unknown> {
  /** Returns an empty storage for one partition. */
  init(options: StorageInit): State;
  /** The bytes that were put last under the key; undefined if there are none. */
  get(state: State, key: string): Uint8Array | undefined;
  /**
   * Keeps the bytes, in place of those that the key had: the value of a client behind its version. They do not change
   * afterwards. Must change nothing if it throws.
   */
  put(state: State, key: string, bytes: Buffer): void;
  /** Removes the key and its bytes, if it is there. */
  delete(state: State, key: string): void;
  isEmpty(state: State): boolean;
  /**
   * Calls `visit` once for each key, in any order, with what the last call returned, at first with `initial`. Returns
   * what the last call returned.
   */
  reduce<Result>(
    state: State,
    visit: (entry: readonly [key: string, bytes: Uint8Array], accumulator: Result) => Result,
    initial: Result,
  ): Result;
  /** Frees what the storage holds; it is not used afterwards. */
  dispose(state: State): void;
}

export interface StorageInit {
  /**
   * Differs from that of every other storage, and can be part of a file name: `node1@127.0.0.1-16-3` is partition 3 of a
   * ring of 16, at that node.
   */
  readonly uid: string;
}

/** For editors and compilers: checks the types of an engine, and returns it. */
export function defineStorage<State>(definition: StorageDefinition<State>): StorageDefinition<State> {
  return definition;
}

const functionNames = ['init', 'get', 'put', 'delete', 'isEmpty', 'reduce', 'dispose'] as const;

/**
 * What a module exports as an engine; the tutorial's `is_empty` counts as `isEmpty`. Throws a ServerError that names all
 * missing functions, or all asynchronous ones.
 */
export function checkedStorage(exported: unknown, source: string): StorageDefinition {
  if (typeof exported !== 'object' || exported === null)
    throw definiteError(
      'bad-data',
      `${source} has no storage: export default defineStorage({ init, get, put, delete, isEmpty, reduce, dispose }).`,
    );
  const given = exported as Partial<Record<(typeof functionNames)[number] | 'is_empty', unknown>>;
  // Read one by one: an object of a class has its methods on the prototype.
  const found = functionNames.map(
    (name) => [name, given[name] ?? (name === 'isEmpty' ? given.is_empty : undefined)] as const,
  );
  const missing = found.filter(([, one]) => typeof one !== 'function').map(([name]) => name);
  if (missing.length > 0)
    throw definiteError(
      'bad-data',
      `${source} is a storage without ${missing.join(', ')}: each of ${functionNames.join(', ')} must be a function.`,
    );
  const asynchronous = found.filter(([, one]) => types.isAsyncFunction(one)).map(([name]) => name);
  if (asynchronous.length > 0)
    throw definiteError(
      'bad-data',
      `${source} is a storage with async ${asynchronous.join(', ')}: all its functions must be synchronous; remove "async".`,
    );
  return Object.fromEntries(
    found.map(([name, one]) => [name, (one as (...values: unknown[]) => unknown).bind(exported)]),
  ) as unknown as StorageDefinition;
}
