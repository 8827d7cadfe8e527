// The driver of the Riak Core Lite tutorial, ported line by line. It needs a server on port 6379, or on RKV_PORT:
//   npx rkv server --port 6379
//   npx rkv bench run --driver ./tutorial-driver.mjs --raw
import { portedDriver } from 'rkv';
import { RkvClient } from 'rkv/server';

export default portedDriver({
  name: 'tutorial',

  async new(id) {
    const client = await RkvClient.connect({ host: '127.0.0.1', port: Number(process.env.RKV_PORT ?? 6379) });
    return ['ok', { id, client, existing: [] }];
  },

  async run(operation, keygen, valuegen, state) {
    const { client, existing } = state;
    if (operation === 'get') await client.get(String(keygen()));
    else if (operation === 'put') {
      const key = String(keygen());
      await client.put(key, valuegen());
      existing.push(key);
    } else if (existing.length > 0) {
      const key = existing[Math.floor(Math.random() * existing.length)];
      const { value } = await client.get(key);
      if (value === null) return ['error', 'not_found', state];
    }
    return ['ok', state];
  },

  terminate: (_reason, { client }) => client.close(),

  mode: () => ['ok', ['rate', 'max']],
  concurrent_workers: () => ['ok', 2],
  // In minutes.
  duration: () => ['ok', 1],
  operations: () => [
    'ok',
    [
      ['get_own_puts', 3],
      ['put', 10],
      ['get', 2],
    ],
  ],
  test_dir: () => ['ok', 'tests'],
  key_generator: () => ['ok', ['uniform_int', 100_000]],
  value_generator: () => ['ok', ['fixed_bin', 100]],
  random_algorithm: () => ['ok', 'exsss'],
  random_seed: () => ['ok', [1, 4, 3]],
  shutdown_on_error: () => false,
});
