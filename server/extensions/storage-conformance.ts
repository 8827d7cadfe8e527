/**
 * The conformance suite for custom storage engines. It checks everything that `rkv server --storage` relies
 * on.
 */
import assert from 'node:assert/strict';
import { checkedStorage, type StorageDefinition } from './storage-definition.js';

/** The function that defines a test: `test` in node:test, Vitest and Jest, or `it` in Mocha. */
export type DefineTest = (title: string, check: () => void) => unknown;

/**
 * Defines conformance tests for a custom storage engine, in the test framework of your choice. The tests use
 * partitions whose `uid` starts with `test-`.
 *
 * @example
 * import test from 'node:test';
 * import { storageConformance } from 'rkv/server';
 * import myStorage from './my-storage.js';
 *
 * storageConformance(myStorage, test);
 */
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

/** Wraps each function so that returning a promise fails the test, as it would fail in a server. */
function withoutPromises(definition: StorageDefinition): StorageDefinition {
  const checked = Object.entries(definition).map(([name, run]) => [
    name,
    (...values: unknown[]) => {
      const result: unknown = run(...values);
      if (!(result instanceof Promise)) return result;
      result.catch(() => {});
      assert.fail(`${name} returned a promise, but must be synchronous`);
    },
  ]);
  return Object.fromEntries(checked);
}

/** Binds the engine's functions to one storage instance. */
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
    assert(bytes instanceof Uint8Array, `get returned a ${typeof bytes}, but must return the stored bytes`);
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

  /** Returns the entries that `reduce` visits, sorted by key. */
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
  'a new storage is empty': (open) => {
    const storage = open();
    assert.equal(storage.isEmpty(), true, 'isEmpty() right after init');
    assert.equal(storage.get('k1'), undefined, 'get() of a key that was never put');
    assert.deepEqual(storage.entries(), [], 'reduce() must return its initial value');
  },

  'get returns the last value put, byte for byte': (open) => {
    const storage = open();
    const everyByte = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
    for (const text of ['v1', 'v2', '', everyByte, 'x'.repeat(1_000_000), 'short again']) {
      storage.put('k', text);
      assert(storage.get('k') === text, `get() after a put of ${text.length} bytes`);
    }
    assert.equal(storage.isEmpty(), false, 'isEmpty() of a storage with a key');
  },

  'keys that differ in any byte or in length are distinct': (open) => {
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

  'delete removes one key, and ignores a missing key': (open) => {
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

  'partitions are independent': (open) => {
    const [one, other] = [open('test-1'), open('test-2')];
    one.put('k', 'v');
    assert.equal(other.get('k'), undefined);
    other.put('k', 'other');
    other.dispose();
    assert.equal(one.get('k'), 'v', 'get() after another partition was disposed');
  },

  'a storage behaves like a Map for random sequences of calls': (open) => {
    // Short sequences run first, so that a failure reports a short example.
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

/** Generates the same steps for the same seed. */
function stepsOf(seed: number, count: number): Step[] {
  let state = seed;
  const draw = (below: number) => {
    // This is the Park-Miller random number generator.
    state = (state * 48_271) % 0x7fff_ffff;
    return state % below;
  };
  return Array.from({ length: count }, (_, i) => [draw(3) === 0 ? 'delete' : 'put', `k${draw(8)}`, `v${i}`]);
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
