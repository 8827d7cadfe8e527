import { expect, test } from 'vitest';
import { unreachableMessage } from './connect-errors.js';

test.each([
  "server does not support 'tls'",
  'write EPROTO C0D6:error:0A00010B:SSL routines:ssl3_get_record:wrong version number:ssl3_record.c:350:\n',
])('a server without TLS is not reported as down: %s', (reason) => {
  expect(unreachableMessage({ host: 'a', port: 1 }, reason)).toMatch(/^a:1 .*TLS.*; remove --tls[^\n]*$/);
});

const alert = (text: string): string =>
  `C0E6:error:0A00045C:SSL routines:ssl3_read_bytes:${text}:../deps/openssl/rec_layer_s3.c:1601:SSL alert number 116\n`;

test.each([
  [alert('tlsv13 alert certificate required'), '--tls-cert'],
  [alert('tlsv1 alert unknown ca'), '--tls-cert'],
  [alert('sslv3 alert certificate expired'), '--tls-cert'],
  [alert('tlsv1 alert protocol version'), 'TLS 1.2'],
  [
    "Hostname/IP does not match certificate's altnames: IP: ::1 is not in the cert's list: ",
    '--tls-server-name',
  ],
  ['certificate has expired', 'renew it'],
  ['self-signed certificate', '--tls-ca'],
])('a failed handshake is one line with specific advice: %s', (reason, advice) => {
  const message = unreachableMessage({ host: 'a', port: 1 }, reason);
  expect(message).toContain(advice);
  expect(message).not.toMatch(/\n|openssl|start the store/);
  expect(message.includes('--tls-ca')).toBe(advice === '--tls-ca');
});
