import { expect, test } from 'vitest';
import { unreachableMessage } from './connect-errors.js';

test.each([
  "server does not support 'tls'",
  'write EPROTO C0D6:error:0A00010B:SSL routines:ssl3_get_record:wrong version number:ssl3_record.c:350:\n',
])('a server without TLS is not said to be down: %s', (reason) => {
  expect(unreachableMessage({ host: 'a', port: 1 }, reason)).toMatch(/^a:1 .*TLS.*; leave out --tls[^\n]*$/);
});
