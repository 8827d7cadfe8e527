import { expect, test } from 'vitest';
import { splitHttpCredentials } from './http-login.js';

test.each([
  ['p%40ss', 'p@ss'],
  ['100%sure', '100%sure'],
])('the password %s is removed from the URL and sent as %s', (written, sent) => {
  expect(splitHttpCredentials(`http://me:${written}@127.0.0.1/metrics`)).toEqual({
    url: 'http://127.0.0.1/metrics',
    headers: { authorization: `Basic ${btoa(`me:${sent}`)}` },
  });
});
