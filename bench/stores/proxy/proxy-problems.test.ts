import { expect, test } from 'vitest';
import type { BenchConfigInput } from '../../config/schema.js';
import { prepareRun } from '../../run/prepare-run.js';

const reset = { at: '1s', kind: 'reset', target: 'all' } as const;
const prepare = (config: BenchConfigInput) => prepareRun({ faults: [reset], ...config }, {});

test.each<[string, BenchConfigInput]>([
  ['remove --agents', { driver: 'redis', agents: { count: 1 } }],
  ['the memory driver has none', { driver: 'memory' }],
  ['the null driver has none', { driver: 'null', endpoints: ['127.0.0.1:1'] }],
  ["need the store's address", { driver: 'dynamodb' }],
  ['not on Unix sockets', { driver: 'redis', endpoints: ['unix:/tmp/redis.sock'] }],
  ['a single endpoint', { driver: 'redis', endpoints: ['127.0.0.1:1', '127.0.0.1:2'] }],
  ['a single endpoint', { endpoints: ['postgres://127.0.0.1:1,127.0.0.1:2/shop'] }],
  ['cannot be combined with join', { faults: [reset, { at: '2s', kind: 'join' }] }],
])('a proxy fault is rejected with "%s"', async (message, config) => {
  await expect(prepare(config)).rejects.toThrow(message);
});

test.each<BenchConfigInput>([{}, { driver: 'redis', endpoints: ['127.0.0.1:1', '127.0.0.1:1'] }])(
  'a proxy fault is accepted for %j',
  async (config) => {
    expect((await prepare(config)).plan.faults).toHaveLength(1);
  },
);
