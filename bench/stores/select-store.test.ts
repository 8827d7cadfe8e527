import { expect, test } from 'vitest';
import type { BenchConfigInput } from '../config/schema.js';
import { selectStore } from './select-store.js';

const merged = async (...layers: BenchConfigInput[]): Promise<BenchConfigInput> =>
  Object.assign({}, ...(await selectStore(layers)).layers);

test('the highest layer with a store or an endpoint wins', async () => {
  const file = { driver: 'redis', endpoint: 'db:6379', user: 'app', workers: 7 };
  expect(await merged(file, { store: 'rkv --nodes=1 --w 1' })).toEqual({
    driver: 'rkv',
    endpoints: [],
    workers: 7,
    nodes: 1,
    w: 1,
  });
  expect((await selectStore([{ store: 'rkv' }, { endpoint: 'db:6379' }])).store).toBeUndefined();
  expect(await selectStore([{ store: 'prod=redis://db' }])).toMatchObject({ store: { label: 'prod' } });
});

test.each<[BenchConfigInput, string]>([
  [{ store: ['redis', 'valkey'] }, 'rkv bench sweep'],
  [{ store: 'redis', endpoint: 'db:6379' }, 'cannot be combined'],
  [{ store: './missing/redis-server' }, 'is not an executable file'],
  [{ store: './missing.mjs' }, 'there is no file'],
  [{ store: 'rkv --workers 2' }, 'has no flag'],
])('%j is rejected', async (layer, message) => {
  await expect(selectStore([layer])).rejects.toThrow(message);
});
