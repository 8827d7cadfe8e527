import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { thrownAt } from './thrown-at.js';

function errorWith(...frames: string[]): Error {
  const error = new TypeError('x is not a function');
  error.stack = ['TypeError: x is not a function', ...frames.map((frame) => `    at ${frame}`)].join('\n');
  return error;
}

const own = join(process.cwd(), 'my driver.ts');

test('an error is located in the user’s own file', () => {
  const inPackage = 'Client.send (/app/node_modules/ioredis/built/Redis.js:5:1)';
  expect(thrownAt(errorWith(inPackage, `Object.run (${pathToFileURL(own).href}:12:7)`))).toBe(
    'my driver.ts:12:7',
  );
  expect(thrownAt(errorWith(`async ${own}:3:1`))).toBe('my driver.ts:3:1');
  expect(thrownAt(errorWith('node:internal/x:1:2', inPackage))).toBe(
    '/app/node_modules/ioredis/built/Redis.js:5:1',
  );
});

test('an error without a source location gets none', () => {
  expect(thrownAt(errorWith('node:internal/process/task_queues:95:5'))).toBeUndefined();
  expect(thrownAt('text')).toBeUndefined();
});
