import { afterEach, expect, test, vi } from 'vitest';
import { builtInDriver } from '../../drivers/index.js';
import type { BenchConfigInput } from '../schema.js';
import { driverNameOf, resolveBenchPlan } from './bench-plan.js';
import { configOf } from './redact-plan.js';

async function planOf(config: BenchConfigInput) {
  return resolveBenchPlan((await builtInDriver(driverNameOf(config)))!, config);
}

afterEach(() => vi.unstubAllEnvs());

test.each<BenchConfigInput>([
  { endpoint: 'redis://hunter2@host' },
  { endpoint: 'nats://hunter2@host' },
  { endpoint: 'nats://host', login: { user: 'hunter2' } },
])('the one word of %j is the password, which results do not keep', async (config) => {
  vi.stubEnv('REDISCLI_AUTH', '').stubEnv('NATS_PASSWORD', '');
  const plan = await planOf(config);
  expect(plan.driverOptions).toEqual({ password: 'hunter2' });
  expect(JSON.stringify(configOf(plan))).not.toContain('hunter2');
});

test('the URL of a flag wins over the options of a file, and leaves its others', async () => {
  const file = {
    driverOptions: { database: 3, readFrom: 'replicas' },
    login: { user: 'old', passwordFile: 'old' },
  };
  const redis = (await builtInDriver('redis'))!;
  const optionsAt = (endpoint: string) => resolveBenchPlan(redis, file, { endpoint }).driverOptions;
  expect(optionsAt('redis://app:x@host/4')).toEqual({
    database: 4,
    readFrom: 'replicas',
    user: 'app',
    password: 'x',
  });
  expect(optionsAt('host:6379')).toEqual({ ...file.driverOptions, ...file.login });
});

test('a driver of the user keeps its own option "user", whatever its name', () => {
  const driverOptions = { user: 'app' };
  expect(resolveBenchPlan({ name: 'nats' }, { driverOptions }).driverOptions).toEqual(driverOptions);
});

test('the one word of an HTTP URL is sent as curl sends it, and not kept either', async () => {
  vi.stubEnv('RKV_PASSWORD', '');
  const plan = await planOf({ endpoint: 'http://hunter2@host' });
  expect(plan.driverOptions).toEqual({ headers: { authorization: `Basic ${btoa('hunter2:')}` } });
  expect(configOf(plan).driverOptions).toEqual({ headers: { authorization: '(not kept)' } });
});

test.each<[BenchConfigInput, string]>([
  [{ endpoint: 'redis://app@host' }, 'secret'],
  [{ endpoint: 'redis://app@host', login: { passwordFile: 'file' } }, ''],
  [{ endpoint: 'redis://host', login: { user: 'app' } }, ''],
  [{ endpoint: 'postgres://app@host' }, ''],
])('that of %j is a user, where REDISCLI_AUTH is "%s"', async (config, variable) => {
  vi.stubEnv('REDISCLI_AUTH', variable);
  const { driverOptions } = await planOf(config);
  expect([driverOptions.user, driverOptions.password]).toEqual(['app', undefined]);
});
