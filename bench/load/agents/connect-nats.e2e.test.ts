// Credentials in the NATS URL are used, but never printed.

import { expect, onTestFinished, test } from 'vitest';
import { redactNatsUrls } from '../../../platform/redact.js';
import { missingProgram, startNats } from '../../testing/stores.js';
import { connectNats } from './connect-nats.js';

const connect = (url: string) => connectNats({ url, name: 'test', note: () => {} });

test.each([
  ['nats://u:se/cret@a:1', 'nats://a:1'],
  ['nats://u:se@cret@a:1', 'nats://a:1'],
  ['nats://u:se,cret@a:1', 'nats://a:1'],
  ['u:secret@a:1', 'a:1'],
  ['nats://token@a:1,tls://u:secret@b:2,nats://c', 'nats://a:1,tls://b:2,nats://c'],
])('%s is shown as %s', (url, shown) => {
  expect(redactNatsUrls(url)).toBe(shown);
});

test.each(['se/cret', '12/cret', 'se,cret', 'se%cret', 'se#cret'])(
  'the password %s must be encoded',
  async (password) => {
    await expect(connect(`nats://u:${password}@127.0.0.1:1`)).rejects.toThrow(
      /^cannot connect to NATS at nats:..127.0.0.1:1: the URL is invalid; .* as %25/,
    );
  },
);

test.skipIf(missingProgram('nats-server', '--version'))(
  'credentials work without a scheme, and a refusal says what to do',
  async () => {
    const server = await startNats(['--user', 'u', '--pass', 'p@ss']);
    onTestFinished(() => server.stop());
    const place = `127.0.0.1:${server.port}`;
    for (const url of [`u:p%40ss@${place}`, `nats://u:p@ss@${place}`]) await (await connect(url)).close();
    await expect(connect(place)).rejects.toThrow(/Authorization Violation; check the credentials/);
    await expect(connect(`tls://${place}`)).rejects.toThrow(/use nats:.. instead of tls:/);
  },
);
