import { describe, expect, test } from 'vitest';
import { readFlags, readLayer } from './config-layer.js';
import { type BenchFlags, otherNameOf, settingFlags, settingOf } from './flags.js';
import { type BenchConfigInput, benchConfigSchema } from './schema.js';

/** Returns the settings that the flags produce, keyed by name. */
function settingsOf(flags: BenchFlags & Record<string, unknown>) {
  const { config, problems } = readFlags(flags);
  expect(problems).toEqual([]);
  return readLayer(config, '').config;
}

describe('flags', () => {
  test('become the same settings as the keys of a module', () => {
    const module: BenchConfigInput = {
      concurrentWorkers: 50,
      operations: [
        ['get', 1],
        ['put', 2.5],
        ['get_own_puts', 1],
      ],
      keyGenerator: 'uniform_int:100000',
      valueGenerator: ['fixed_bin', 100],
      randomSeed: [7, 8, 9],
      endpoints: ['a:1', 'b:2', 'c:3'],
      testDir: 'out',
      cluster: { nodes: 1, n: 1 },
      login: { user: 'app' },
      tls: { ca: 'ca.pem' },
      agents: { count: 2, nats: 'nats://a:4222' },
      mode: { stages: [{ duration: '1s', rate: 5 }] },
      thinkTime: { exponential: '5ms' },
      faults: [{ at: '10s', kind: 'pause', target: 'node2', duration: '2s' }],
      verify: { expect: ['linearizable'] },
    };
    const settings = settingsOf({
      workers: '50',
      operations: 'get=1,put=2.5,get_own_puts',
      keyGenerator: 'uniform_int:100000',
      valueGenerator: '["fixed_bin", 100]',
      randomSeed: '7,8,9',
      endpoint: ['a:1,b:2', 'c:3'],
      results: 'out',
      nodes: '1',
      n: '1',
      user: 'app',
      tls: true,
      tlsCa: 'ca.pem',
      agents: '2',
      nats: 'nats://a:4222',
      stages: '1s@5',
      thinkTime: 'exponential:5ms',
      fault: ['10s pause node2 2s'],
      verify: 'linearizable',
    });
    expect(settings).toEqual(readLayer(module, '').config);
  });

  test('take numbers as people write them, and as they are printed', () => {
    const written = settingsOf({
      workers: '1k',
      maxOperations: '1,234,568',
      rate: '3,511 ops/s',
      operations: 'get:90,put:10',
      duration: '1m 30s',
    });
    const plain = { workers: 1000, maxOperations: 1_234_568, rate: 3511, duration: '90s' };
    expect(written).toEqual(
      readLayer(
        {
          ...plain,
          operations: [
            ['get', 90],
            ['put', 10],
          ],
        },
        '',
      ).config,
    );
  });

  test('are all named at once when they are wrong', () => {
    const { problems } = readFlags({ workers: '0', nodes: 'three', operations: 'get=', randomSeed: '1,2' });
    expect(problems.map(({ path }) => path).sort()).toEqual([
      '--nodes',
      '--operations',
      '--random-seed',
      '--workers',
    ]);
  });
});

describe('a setting whose flag has another name', () => {
  const renamed = settingFlags.filter((name) => settingOf(name) !== name);

  test('is a key of a configuration under both names', () => {
    expect(renamed).toEqual(expect.arrayContaining(['workers', 'results', 'endpoint', 'nodes', 'user']));
    for (const name of renamed) {
      expect(Object.keys(benchConfigSchema.shape)).toContain(name);
      expect(Object.keys(benchConfigSchema.shape)).toContain(settingOf(name).split('.')[0]);
    }
    const { config, problems } = readLayer({ workers: 5, endpoint: 'a:1', ring_size: 16, rate: 100 }, '');
    expect(problems).toEqual([]);
    const keys: BenchConfigInput = {
      concurrentWorkers: 5,
      endpoints: ['a:1'],
      cluster: { ringSize: 16 },
      mode: { rate: 100 },
    };
    expect(config).toEqual(readLayer(keys, '').config);
  });

  test('is a flag under both names', () => {
    const others = renamed.flatMap((name) => otherNameOf(name) ?? []);
    const names = [
      'commands',
      'concurrentWorkers',
      'endpoints',
      'faults',
      'outcomes',
      'sinks',
      'tags',
      'testDir',
      'thresholds',
    ];
    expect(others.sort()).toEqual(names);
    expect(settingsOf({ concurrentWorkers: '5', testDir: 'out' })).toEqual({
      concurrentWorkers: 5,
      testDir: 'out',
    });
  });

  test('may be given under both with one value, and not with two', () => {
    expect(readLayer({ workers: 5, concurrentWorkers: 5 }, '').problems).toEqual([]);
    expect(readLayer({ workers: 5, concurrentWorkers: 6 }, '').problems).toMatchObject([
      { path: 'workers', message: expect.stringContaining('"concurrentWorkers"') },
    ]);
    expect(readLayer({ nodes: 5, cluster: { nodes: 6 } }, '').problems).toMatchObject([
      { path: 'nodes', message: expect.stringContaining('"cluster.nodes"') },
    ]);
    expect(readFlags({ workers: '5', concurrentWorkers: '6' } as BenchFlags).problems).toMatchObject([
      { path: '--workers', message: expect.stringContaining('--concurrent-workers') },
    ]);
    expect(readFlags({ rate: '5', stages: '1s@5' }).problems).toMatchObject([
      { path: '--stages', message: expect.stringContaining('--rate') },
    ]);
  });
});

describe('numbers of a configuration', () => {
  test('may have commas between their digits in stages', () => {
    const { config, problems } = readLayer({ stages: '30s@..1,000,100s@1,000,000/s,500ms@5' }, '');
    expect(problems).toEqual([]);
    expect(config).toEqual(readLayer({ stages: '30s@..1000,100s@1000000,500ms@5' }, '').config);
  });

  test('may be texts, wherever they stand', () => {
    const { config, problems } = readLayer(
      {
        workers: '50',
        operations: { get: '1k', put: 5 },
        mode: { stages: [{ duration: '1m30s', rate: '10k/s' }] },
        cluster: { nodes: '5' },
      },
      '',
    );
    expect(problems).toEqual([]);
    const plain = {
      workers: 50,
      operations: { get: 1000, put: 5 },
      mode: { stages: [{ duration: '90s', rate: 10_000 }] },
      cluster: { nodes: 5 },
    };
    expect(config).toEqual(readLayer(plain, '').config);
  });

  test('that are none are refused as they were written', () => {
    expect(readLayer({ workers: 'many' }, '').problems).toMatchObject([{ path: 'workers', found: '"many"' }]);
  });
});
