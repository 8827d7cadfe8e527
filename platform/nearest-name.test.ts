import { expect, test } from 'vitest';
import { nearestName } from '../platform/nearest-name.js';

test('suggests a name for a misspelling, but not for an unrelated word', () => {
  const known = ['redis', 'rkv', 'memory', 'null'];
  expect(nearestName('reids', known)).toBe('redis');
  expect(nearestName('postgres', known)).toBeUndefined();
});
