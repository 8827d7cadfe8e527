import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import template from '../../bin/templates/storage.js';
import { checkedStorage } from './storage-definition.js';

test('reports all missing functions at once', () => {
  const { isEmpty: _, dispose, ...rest } = template;
  expect(() => checkedStorage(rest, 'kv.ts')).toThrow(
    /^kv\.ts is missing isEmpty, dispose\. .* functions: init, /,
  );
  expect(() => checkedStorage(undefined, 'kv.ts')).toThrow(
    /^kv\.ts does not export a storage engine\. Use export default defineStorage/,
  );
  expect(() => checkedStorage({ ...template, dispose: async () => {} }, 'kv.ts')).toThrow(
    /^kv\.ts declares dispose as async\. /,
  );
  const asInTheTutorial = { ...rest, dispose, is_empty: () => true };
  expect(checkedStorage(asInTheTutorial, 'kv.ts').isEmpty(new Map())).toBe(true);
});

test('accepts a class instance as a storage', () => {
  class Mine {
    readonly text = 'mine';
    init = () => this.text;
    get() {
      return Buffer.from(this.text);
    }
    put() {}
    delete() {}
    isEmpty = () => true;
    reduce() {}
    dispose() {}
  }
  expect(String(checkedStorage(new Mine(), 'mine.ts').get(undefined, 'k'))).toBe('mine');
});

test('the guide lists the required functions', () => {
  const manual = readFileSync(new URL('../../docs/reference/server-extensions.md', import.meta.url), 'utf8');
  const listed = [...manual.matchAll(/^\| `(\w+)\(/gm)].map(([, name]) => name);
  expect(listed).toEqual(Object.keys(checkedStorage(template, 'kv.ts')));
});
