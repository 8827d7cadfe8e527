import { expect, test } from 'vitest';
import { sampleResults } from '../../charts/testing/samples.js';
import type { Results } from '../../results/schema.js';
import { renderReport } from '../terminal/console-report.js';
import { prepareTrace } from './prepare-trace.js';
import { prepareReplay, replayNotes } from './replay-command.js';

const sample = sampleResults();
const { cluster: _, ...config } = sample.config;
const run: Results = {
  ...sample,
  config: { ...config, driver: 'redis' },
  target: { description: 'driver redis at db1:7000', endpoints: ['db1:7000'] },
};

test('a replay without an endpoint says that it does not go to the store of its run', () => {
  expect(replayNotes(run, {})).toEqual([expect.stringContaining('add --endpoint db1:7000')]);
  expect(replayNotes(run, { endpoint: ['db2:7000'] })).toEqual([]);
  expect(replayNotes(run, { driver: 'null' })).toEqual([]);
});

test('the command that a recorded run prints names its store', () => {
  const report = renderReport({ ...run, recorded: { operations: 5, isWhole: true } } as Results, 'out/a');
  expect(report).toContain('rkv bench replay out/a --endpoint db1:7000\n');
});

test('a replay names the commands that lost a secret', () => {
  const operations = [{ ...config.operations[0]!, name: 'read', command: 'GET /kv?token=(not kept)' }];
  expect(replayNotes({ ...run, config: { ...config, operations } }, { driver: 'http' })).toEqual([
    expect.stringContaining('read will send "(not kept)"'),
  ]);
});

test('a limit of operations for a recorded run is told of --no-recorded', async () => {
  const recorded = { settings: {}, durationMs: 1000, warmUpMs: 0, coolDownMs: 0 };
  await expect(prepareTrace({ trace: 'a', maxOperations: '100' }, recorded)).rejects.toThrow('--no-recorded');
});

test('a replay keeps the connections of its run, and advises --record only where that is possible', async () => {
  const replay = (one: object) => {
    const operations = [{ name: 'get', weight: 1, ...one }];
    const own = { ...run.config, mode: 'max', connections: 'per-worker', operations, driverOptions: {} };
    return prepareReplay({ ...run, config: own } as Results, {
      endpoint: ['127.0.0.1:19001'],
      charts: false,
      json: false,
      quiet: true,
      strict: false,
    });
  };
  const plain = await replay({});
  expect(plain.plan.connections).toBe('per-worker');
  expect(plain.notes.join()).toContain('--record');
  expect((await replay({ command: 'GET {key}' })).notes.join()).not.toContain('--record');
});

test.each([
  ['127.0.0.1:19001', { database: 3, tls: true, readFrom: 'replicas' }],
  ['redis://127.0.0.1:19001/4', { database: 4, readFrom: 'replicas' }],
  ['redis://127.0.0.1:19001', { readFrom: 'replicas' }],
  ['postgres://127.0.0.1:19001/shop', { database: 'shop' }],
])('a replay to %s goes to the database that this address means', async (endpoint, expected) => {
  const driverOptions = { database: 3, tls: true, readFrom: 'replicas' };
  const own = { ...run.config, mode: 'max', operations: [{ name: 'get', weight: 1 }], driverOptions };
  const flags = { endpoint: [endpoint], charts: false, json: false, quiet: true, strict: false };
  const { plan } = await prepareReplay({ ...run, config: own } as Results, flags);
  expect(plan.driverOptions).toEqual(expected);
});

test('a replay says that it does not clean up as its run did', () => {
  const cleaned = { ...run, cleanUp: { keyPrefix: 'b:', deleted: 1, problem: null } };
  expect(replayNotes(cleaned, { driver: 'null' })).toEqual([expect.stringContaining("run's --clean-up")]);
  expect(replayNotes(cleaned, { driver: 'null', cleanUp: true })).toEqual([]);
});
