import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { benchConfigSchema } from '../config/schema.js';
import { benchJsonSchema } from './json-schema.js';

const published = new URL('../config/rkv-bench.schema.json', import.meta.url);

test('the published JSON schema matches the code (UPDATE=1 rewrites it)', () => {
  const text = `${JSON.stringify(benchJsonSchema(), null, 2)}\n`;
  if (process.env.UPDATE === '1') writeFileSync(published, text);
  expect(JSON.parse(readFileSync(published, 'utf8'))).toEqual(JSON.parse(text));
});

test('it says that a duration without a unit is in minutes', () => {
  const { properties } = JSON.parse(readFileSync(published, 'utf8')) as {
    properties: Record<string, unknown>;
  };
  for (const key of ['duration', 'warmUp'])
    expect(JSON.stringify(properties[key])).toContain('5 is five minutes');
});

test('it covers every key', () => {
  const { properties } = JSON.parse(readFileSync(published, 'utf8')) as { properties: object };
  const keys = Object.keys(benchConfigSchema.shape);
  expect(Object.keys(properties).sort()).toEqual(expect.arrayContaining([...keys].sort()));
});
