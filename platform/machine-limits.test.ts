import { expect, test } from 'vitest';
import { machineLimitMessage, withMachineLimit } from './machine-limits.js';

test('a local resource limit is explained, with a remedy', () => {
  const files = machineLimitMessage('127.0.0.1:6379', 'connect EMFILE 127.0.0.1:6379');
  expect(files).toMatch(/^cannot open another connection to 127\.0\.0\.1:6379 .*open files.*ulimit -n/);
  expect(withMachineLimit('connect EADDRNOTAVAIL 10.0.0.1:80')).toMatch(
    /^connect EADDRNOTAVAIL.*no free port/,
  );
});

test('leaves other errors unchanged', () => {
  expect(machineLimitMessage('a:1', 'connect ECONNREFUSED')).toBeUndefined();
  expect(withMachineLimit('connect ECONNREFUSED')).toBe('connect ECONNREFUSED');
});
