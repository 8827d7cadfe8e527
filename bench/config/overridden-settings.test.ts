import { expect, test } from 'vitest';
import { prepareRun } from '../run/prepare-run.js';
import type { BenchFlags } from './flags.js';
import type { BenchConfigInput } from './schema.js';

type Groups = BenchConfigInput['groups'];
const endpoint = 'redis://127.0.0.1:1';

test('only the settings of the user count as given', async () => {
  const { given } = await prepareRun({ endpoint }, { rate: '5', workload: 'ycsb-a' }, { duration: '1s' });
  expect([...given].sort()).toEqual(['endpoints', 'mode', 'workload']);
});

test.each<[BenchFlags, Groups, string[]]>([
  [{ rate: '9' }, { a: { rate: 1 }, b: { stages: '1s@5' } }, ['mode']],
  [{ rate: '9', duration: '5s' }, { a: { rate: 1, duration: '1s' }, b: { duration: '1s' } }, []],
  [{ workers: '9' }, { a: { workers: 1 }, b: { rate: 0 } }, ['concurrentWorkers']],
  [{ operations: 'get' }, { a: { workload: 'ycsb-a' }, b: { commands: { n: 'PING' } } }, ['operations']],
  [{ ttl: '9s', workers: '2' }, { a: { produce: 'pubsub', workers: 1 }, b: { consume: 'a' } }, ['ttl']],
])('%j with the groups %j leaves %j without effect', async (flags, groups, expected) => {
  const { overridden, notes } = await prepareRun({ endpoint, groups }, flags);
  expect([...overridden]).toEqual(expected);
  expect(notes.filter((note) => note.includes('no effect'))).toHaveLength(expected.length);
});

test.each<BenchFlags>([{ endpoint: ['redis://127.0.0.1:2'] }, { keyPrefix: 'safe:' }])(
  'a flag that says where to write is refused if no group follows it: %j',
  async (flags) => {
    const a = { endpoint, keyPrefix: 'a:' };
    await expect(prepareRun({ endpoint, groups: { a } }, flags)).rejects.toThrow('every group has its own');
    await prepareRun({ endpoint, groups: { a, b: {} } }, flags);
  },
);
