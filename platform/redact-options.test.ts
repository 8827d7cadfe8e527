import { expect, test } from 'vitest';
import { keptOptions, redactOptions } from './redact.js';

const options = {
  user: 'bench',
  password: 'p1',
  passwordFile: '/run/secrets/p',
  headers: { Authorization: 'Bearer t1', Accept: '*/*', 'X-Api-Key': 'k1', cookie: 'c1' },
  tls: { key: 'client.key', passphrase: 'f1' },
  hosts: ['a', 'b'],
  table: null,
};

/** Options that are not secret. */
const rest = {
  user: 'bench',
  passwordFile: '/run/secrets/p',
  headers: { Accept: '*/*' },
  tls: { key: 'client.key' },
  hosts: ['a', 'b'],
  table: null,
};

test('redacts secrets at any depth and leaves everything else unchanged', () => {
  const kept = redactOptions(options);
  expect(JSON.stringify(kept)).not.toMatch(/p1|t1|k1|c1|f1/);
  expect(kept).toMatchObject(rest);
  expect(options.password).toBe('p1');
});

test('reports which options were redacted when they are read back', () => {
  expect(keptOptions(redactOptions(options))).toEqual({
    kept: rest,
    missing: ['password', 'headers.Authorization', 'headers.X-Api-Key', 'headers.cookie', 'tls.passphrase'],
  });
});

test('also reports a partly redacted string', () => {
  const options = { path: '/kv/{key}?token=(not kept)', table: 'a' };
  expect(keptOptions(options)).toEqual({ kept: { table: 'a' }, missing: ['path'] });
});

test.each([
  'X-Auth',
  'X-Auth-Key',
  'x-functions-key',
  'Ocp-Apim-Subscription-Key',
  'X-Session-Id',
  'X-JWT',
  'api_key',
  'secretAccessKey',
])('%s is a secret', (name) => {
  expect(redactOptions({ [name]: 's1' })).toEqual({ [name]: '(not kept)' });
});

test('redacts a secret inside a list and reports the list', () => {
  const kept = redactOptions({ servers: [{ password: 'p1' }], partitionKey: 'id', auth: false });
  expect(JSON.stringify(kept)).not.toContain('p1');
  expect(keptOptions(kept)).toEqual({ kept: { partitionKey: 'id', auth: false }, missing: ['servers'] });
});
