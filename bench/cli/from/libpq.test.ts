import { expect, test } from 'vitest';
import { propertyRuns } from '../../../platform/testing/property-runs.js';
import { createRandom } from '../../statistics/random/index.js';
import { connectionParameters } from './libpq.js';

test.each([
  ['shop', { dbname: 'shop' }],
  [
    "host = db port=5433 password='a \\'b' user=a\\ b",
    { host: 'db', port: '5433', password: "a 'b", user: 'a b' },
  ],
  ['postgresql://', {}],
  ['postgresql:///shop?host=%2Frun%2Fpostgresql', { dbname: 'shop', host: '/run/postgresql' }],
  [
    'postgres://app:p%40ss@[::1]:5433/shop?sslmode=require',
    { user: 'app', password: 'p@ss', host: '::1', port: '5433', dbname: 'shop', sslmode: 'require' },
  ],
])('parses the connection string %s', (text, expected) => {
  expect(connectionParameters(text)).toEqual(expected);
});

test.each(["password='s3cret", 'password=s3cret x', 'postgres://a:s3cret@@db/', 'postgres://a:s3cret%@db/'])(
  '%s is refused without its password',
  (text) => {
    const message = connectionParameters(text);
    expect(message).toMatch(/is invalid/);
    expect(message).not.toContain('s3cret');
  },
);

const rounds = propertyRuns(2000);

test('round-trips both forms, and never throws', { tags: 'slow' }, () => {
  const random = createRandom('exsss', [1, 2, 3]);
  const letters = [..."ab1 '\\=@:/?&%[]é\n"];
  const drawn = (): string =>
    Array.from({ length: random.uniform(8) }, () => letters[random.uniform(letters.length) - 1]).join('');
  for (let round = 0; round < rounds; round++) {
    const given = { user: drawn(), password: drawn(), dbname: drawn() };
    const pairs = Object.entries(given).map(([key, value]) => `${key}='${value.replace(/['\\]/g, '\\$&')}'`);
    expect(connectionParameters(pairs.join(' '))).toEqual(given);
    const [user, password, dbname] = Object.values(given).map(encodeURIComponent);
    expect(connectionParameters(`postgres://${user}:${password}@/${dbname}`)).toEqual(given);
    for (const start of ['postgres://', 'host='])
      expect(() => connectionParameters(start + drawn() + drawn())).not.toThrow();
  }
});
