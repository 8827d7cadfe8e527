import { expect, test } from 'vitest';
import { nearestName } from '../platform/nearest-name.js';

test('the nearest name is that of a misspelling, and nothing far-fetched', () => {
  const known = ['redis', 'rkv', 'memory', 'null'];
  expect(nearestName('reids', known)).toBe('redis');
  expect(nearestName('postgres', known)).toBeUndefined();
});
