/**
 * The conformance suite of the storage engines that users write: what `rkv server --storage` relies on. It needs no test
 * framework of its own; it defines its tests with the `test` function of the user's:
 *
 *   import test from 'node:test'; // or { test } from 'vitest'
 *   storageConformance(myStorage, test);
 */
import assert from 'node:assert/strict';
import { checkedStorage, type StorageDefinition } from './storage-definition.js';

/** As of node:test, vitest, Jest and Mocha (`it`). */
export type DefineTest = (title: string, check: () => void) => unknown;

/** Defines the tests of an engine. They use partitions whose `uid` begins with `test-`. */
export function storageConformance<State>(storage: StorageDefinition<State>, test: DefineTest): void {
  const definition = withoutPromises(checkedStorage(storage, 'The tested object'));
  for (const [title, check] of Object.entries(checks))
    test(title, () => {
      const opened: Opened[] = [];
      try {
        check((uid = 'test-0') => {
          const one = new Opened(definition, uid);
          opened.push(one);
          return one;
        });
      } finally {
        for (const one of opened) one.dispose();
      }
    });
}

/** The same functions, each of which fails the test if it returns a promise, as it would fail a server. */
function withoutPromises(definition: StorageDefinition): StorageDefinition {
  const checked = Object.entries(definition).map(([name, run]) => [
    name,
    (...values: unknown[]) => {
      const result: unknown = run(...values);
      if (!(result instanceof Promise)) return result;
      result.catch(() => {});
      assert.fail(`${name} returned a promise, and must be synchronous`);
    },
  ]);
  return Object.fromEntries(checked);
}

/** One storage, with its functions as a caller uses them. */
class Opened {
  readonly #definition: StorageDefinition;
  readonly #state: unknown;
  #isDisposed = false;

  constructor(definition: StorageDefinition, uid: string) {
    this.#definition = definition;
    this.#state = definition.init({ uid });
  }

  get(key: string): string | undefined {
    const bytes = this.#definition.get(this.#state, key);
    if (bytes === undefined || bytes === null) return undefined;
    assert(
      bytes instanceof Uint8Array,
      `get returned a ${typeof bytes}, and must return the bytes that were put`,
    );
    return textOf(bytes);
  }

  put(key: string, text: string): void {
    this.#definition.put(this.#state, key, Buffer.from(text, 'latin1'));
  }

  delete(key: string): void {
    this.#definition.delete(this.#state, key);
  }

  isEmpty(): boolean {
    return this.#definition.isEmpty(this.#state);
  }

  /** What `reduce` visits, in the order of the keys. */
  entries(): string[][] {
    const found = this.#definition.reduce<string[][]>(
      this.#state,
      ([key, bytes], entries) => [...entries, [key, textOf(bytes)]],
      [],
    );
    return found.sort();
  }

  dispose(): void {
    if (!this.#isDisposed) this.#definition.dispose(this.#state);
    this.#isDisposed = true;
  }
}

type Open = (uid?: string) => Opened;

const checks: Readonly<Record<string, (open: Open) => void>> = {
  'a storage is empty at first': (open) => {
    const storage = open();
    assert.equal(storage.isEmpty(), true, 'isEmpty() of a storage that init has just made');
    assert.equal(storage.get('k1'), undefined, 'get() of a key that was never put');
    assert.deepEqual(storage.entries(), [], 'reduce() must return its initial value');
  },

  'get returns what was put last, byte for byte': (open) => {
    const storage = open();
    const everyByte = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
    for (const text of ['v1', 'v2', '', everyByte, 'x'.repeat(1_000_000), 'short again']) {
      storage.put('k', text);
      assert(storage.get('k') === text, `get() after a put of ${text.length} bytes`);
    }
    assert.equal(storage.isEmpty(), false, 'isEmpty() of a storage with a key');
  },

  'keys differ by every byte and by length': (open) => {
    const storage = open();
    const keys = [
      '',
      'a',
      'A',
      'a ',
      'a\0',
      '\0a',
      'a/../b',
      '__proto__',
      'ÿ',
      'k'.repeat(5000),
      'k'.repeat(5001),
    ];
    for (const key of keys) storage.put(key, `value of ${key}`);
    for (const key of keys) assert.equal(storage.get(key), `value of ${key}`);
    assert.deepEqual(storage.entries(), keys.map((key) => [key, `value of ${key}`]).sort());
  },

  'delete removes one key, and a key that is not there is no error': (open) => {
    const storage = open();
    storage.put('k1', 'v1');
    storage.put('k2', 'v2');
    storage.delete('k1');
    storage.delete('k1');
    assert.equal(storage.get('k1'), undefined);
    assert.equal(storage.get('k2'), 'v2');
    storage.delete('k2');
    assert.equal(storage.isEmpty(), true, 'isEmpty() after the last key was deleted');
  },

  'reduce visits each key once': (open) => {
    const storage = open();
    const expected = Array.from({ length: 1000 }, (_, i) => [`k${i}`, `v${i}`]);
    for (const [key, text] of expected) storage.put(key!, text!);
    storage.put('k5', 'v5');
    assert.deepEqual(storage.entries(), expected.sort());
  },

  'partitions are apart': (open) => {
    const [one, other] = [open('test-1'), open('test-2')];
    one.put('k', 'v');
    assert.equal(other.get('k'), undefined);
    other.put('k', 'other');
    other.dispose();
    assert.equal(one.get('k'), 'v', 'get() after another partition was disposed of');
  },

  'a storage behaves like a Map, whatever the order of calls': (open) => {
    // Short sequences first, so that a failure names a short one.
    for (let seed = 1; seed <= 300; seed++) {
      const storage = open(`test-${seed}`);
      const steps = stepsOf(seed, Math.ceil(seed / 3));
      const expected = new Map<string, string>();
      for (const [name, key, text] of steps) {
        if (name === 'put') expected.set(key, text);
        else expected.delete(key);
        storage[name](key, text);
      }
      const message = `after ${steps.map(([name, key, text]) => `${name}(${name === 'put' ? `${key}, ${text}` : key})`).join(', ')}`;
      assert.deepEqual(storage.entries(), [...expected].sort(), message);
      assert.equal(storage.isEmpty(), expected.size === 0, message);
      storage.dispose();
    }
  },
};

type Step = readonly [name: 'put' | 'delete', key: string, text: string];

/** The same steps for the same seed. */
function stepsOf(seed: number, count: number): Step[] {
  let state = seed;
  const draw = (below: number) => {
    // The multiplier and the modulus of Park and Miller.
    state = (state * 48_271) % 0x7fff_ffff;
    return state % below;
  };
  return Array.from({ length: count }, (_, i) => [draw(3) === 0 ? 'delete' : 'put', `k${draw(8)}`, `v${i}`]);
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
