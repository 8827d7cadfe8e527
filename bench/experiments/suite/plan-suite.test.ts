import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { propertyRuns } from '../../../platform/testing/property-runs.js';
import { groupPlans } from '../../config/client-groups.js';
import { withFolder } from '../../testing/run-rkv.js';
import type { CompareLine } from '../compare/compare-line.js';
import { isolateLoad } from './isolate-load.js';
import { planSuite } from './plan-suite.js';
import { parseSuite, readSuite } from './read-suite.js';
import { repeatCommand } from './repeat-command.js';

function planOf(written: object, flags: CompareLine = {}) {
  return withFolder(async (folder) => {
    const suite = join(folder, 'suite.json');
    await writeFile(suite, JSON.stringify(written));
    return planSuite({ store: ['redis://127.0.0.1:1'], ...flags, suite });
  });
}

const sending = (command: string) => ({ operations: [{ name: 'a', weight: 1, command }] });

test('a load overrides the top level in any spelling, and a flag overrides both', async () => {
  const written = { concurrent_workers: 3, loads: { a: {}, b: { workers: 5 } } };
  const workers = async (flags: CompareLine) =>
    (await planOf(written, flags)).loads.map(({ sides }) => groupPlans(sides[0]!.plan)[0]!.concurrentWorkers);
  expect(await workers({})).toEqual([3, 5]);
  expect(await workers({ workers: '7' })).toEqual([7, 7]);
});

test.for<[object, RegExp]>([
  [sending('FLUSHALL'), /outside the key prefix/],
  [sending('CONFIG SET dbfilename {key}'), /outside the key prefix/],
  [sending('GET {key} ; RENAME {key} users'), /outside the key prefix/],
  [sending('SET "a {key}" 1'), /outside the key prefix/],
  [{ preload: { command: 'SET users {key}' } }, /outside the key prefix/],
  [{ teardown: ['FLUSHDB'] }, /setup or teardown/],
  [{ groups: { g: { keyPrefix: 'users:' } } }, /one key prefix/],
  [{ groups: { f: {}, g: { endpoints: ['127.0.0.1:2'] } } }, /one store/],
  [{ thresholds: ['p99 < 1ms'] }, /uninterrupted/],
  [{ maxOperations: 5 }, /runs in slices/],
  [{ wokers: 5 }, /^loads.a: wokers/],
  [{ metrics: ['speed'] }, /^loads.a: metrics/],
])('a running store does not get the load %j', async ([a, message]) => {
  await expect(planOf({ loads: { a } })).rejects.toThrow(message);
});

test('a started program may be a proxy, so it is cleaned up or restarted, and never flushed', async () => {
  const { loads } = await planOf(
    { loads: { plain: {}, configures: { setup: ['CONFIG SET hz 100'] }, stray: sending('INCR hits') } },
    { store: [`'${process.execPath}' --title {port}`], driver: 'redis' },
  );
  const found = loads.map(({ sides }) => isolateLoad(sides[0]!, { listsKeys: true, isBuiltIn: false }));
  expect(found.map(({ kind }) => kind)).toEqual(['cleans up', 'restart', 'restart']);
  expect(JSON.stringify(found)).not.toContain('FLUSH');
});

test('--load takes names, lists and wildcards, and each must match', async () => {
  const picked = await readSuite('redis', ['geo*,eval', 'eval']);
  expect(picked.map(({ name }) => name)).toEqual(['geodist', 'geosearch', 'eval']);
  await expect(readSuite('kv', ['insert', 'read.(hot'])).rejects.toThrow(/no load matches.*read-hot/);
});

test('any content is read as loads or rejected as a configuration', () => {
  const loads = fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 2 }), { maxKeys: 2 });
  fc.assert(
    fc.property(fc.oneof(fc.jsonValue(), fc.record({ loads })), (written) => {
      try {
        return parseSuite(written).length > 0;
      } catch (error) {
        return error instanceof ConfigurationError;
      }
    }),
    { numRuns: propertyRuns(200) },
  );
});

test('the command that repeats a load has the settings, and no password', () => {
  const store = ['a=./a --hz 1', 'redis://me:hunter2@host'];
  const command = repeatCommand('compare', {
    store,
    suite: 'kv',
    load: ['x'],
    busyPoll: false,
    markdown: true,
  });
  expect(command).toMatch(
    /^rkv bench compare --store 'a=.\/a --hz 1' --store .* --no-busy-poll --suite kv --load$/,
  );
  expect(command).not.toContain('hunter2');
});
