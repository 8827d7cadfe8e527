import { describe, expect, test } from 'vitest';
import template from '../../bin/templates/storage.js';
import { storageConformance } from './storage-conformance.js';
import type { StorageDefinition } from './storage-definition.js';

type MapStorage = StorageDefinition<Map<string, Uint8Array>>;

describe('the storage that rkv new writes', () => storageConformance(template, test));

const shared = new Map<string, Uint8Array>();
const problems: [string, Partial<MapStorage>, RegExp][] = [
  [
    'keys in small letters',
    { put: (map, key, bytes) => void map.set(key.toLowerCase(), bytes) },
    /differ in any byte/,
  ],
  ['one Map for all partitions', { init: () => shared }, /independent|is empty/],
  [
    'a value that is kept',
    { put: (map, key, bytes) => void (map.has(key) || map.set(key, bytes)) },
    /last value put/,
  ],
  ['a delete without effect', { delete: () => {} }, /delete removes/],
  [
    'a reduce that stops early',
    { reduce: (map, visit, initial) => visit([...map][0] ?? ['', Buffer.alloc(0)], initial) },
    /reduce|is empty/,
  ],
  ['a storage that never looks empty', { isEmpty: () => false }, /new storage is empty/],
  ['a text in place of bytes', { get: (map, key) => map.get(key)?.toString() as never }, /last value put/],
  ['an asynchronous put', { put: () => Promise.resolve() }, /last value put/],
  ['an asynchronous delete', { delete: (map, key) => Promise.resolve(map.delete(key)) }, /delete removes/],
  ['an asynchronous dispose', { dispose: () => Promise.resolve() }, /is empty/],
];

test.each(problems)('%s is found', (_, wrong, title) => {
  const failed: string[] = [];
  storageConformance({ ...template, ...wrong }, (name, check) => {
    try {
      check();
    } catch {
      failed.push(name);
    }
  });
  expect(failed.join('\n')).toMatch(title);
});
