// A store whose first requests are planted to cost a hundred times as much, as if they were interpreted.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Results } from '../../../results/schema.js';
import type { SuiteReport } from '../../../results/suite.js';
import { runRkv, withFolder } from '../../testing/run-rkv.js';
import { redisMissing } from '../../testing/stores.js';

const cold = { requests: 150, cpuUs: 4000 };
const coldCode = `let served = 0;
const cpuUs = () => process.cpuUsage().user + process.cpuUsage().system;
function interpret(requests) {
  if (++served <= requests) for (const until = cpuUs() + ${cold.cpuUs}; cpuUs() < until; );
}`;
const server = `${coldCode}
require('node:net').createServer((socket) => socket.on('error', () => {}).on('data', (requests) => {
  for (const _ of requests.toString().matchAll(/ HTTP\\/1.1\\r\\n/g)) {
    interpret(Number(process.argv[3]));
    socket.write('HTTP/1.1 200 OK\\r\\nContent-Length: 1\\r\\n\\r\\nv');
  }
})).listen(Number(process.argv[2]), '127.0.0.1');`;
const driver = `${coldCode}
export default { name: 'cold', operations: ['get'], open: (_, { settings }) => ({
  run() { interpret(settings.cold); return { kind: 'ok' }; },
}) };`;

const store = (label: string, requests: number) => ['--store', `${label}=node server.cjs {port} ${requests}`];
const stores = [...store('old', 0), ...store('new', cold.requests), '--driver', 'http'];
const load = ['--operations', 'get=1', '--workers', '2', '--duration', '200ms'];
const twoPairs = ['--pairs', '2', ...load];

/** Resolves with the output, and with the results of every run that the command saved. */
function bench(args: string[], files = {}) {
  return withFolder(async (folder) => {
    for (const [name, text] of Object.entries({ 'server.cjs': server, 'driver.mjs': driver, ...files }))
      await writeFile(join(folder, name), text);
    const ended = await runRkv(['bench', ...args, '--no-charts'], folder);
    const names = (await readdir(folder, { recursive: true })).filter((name) =>
      /(?<!current).results\.json$/.test(name),
    );
    const runs: Results[] = await Promise.all(
      names.map(async (name) => JSON.parse(await readFile(join(folder, name), 'utf8'))),
    );
    return { ...ended, runs };
  });
}

const costsUs = (runs: Results[]) => runs.map(({ store, total }) => store!.totals!.cpuUs! / total.ok);
const warmUps = (runs: Results[]) => [...new Set(runs.map(({ config }) => config.warmUpSeconds))];
const coldSeconds = (cold.requests * cold.cpuUs) / 1e6;

describe.runIf(process.platform === 'linux')('the automatic warm-up', { timeout: 300_000 }, () => {
  test('gives both sides what the colder one needs', async () => {
    const { runs, stderr } = await bench(['compare', ...stores, ...twoPairs]);
    expect(stderr.match(/^Warming up for .* after each start/gm)).toHaveLength(1);
    expect([runs.length, warmUps(runs).length]).toEqual([4, 1]);
    expect(warmUps(runs)[0]).toBeGreaterThanOrEqual(0.8 * coldSeconds);
  });

  test('leaves an explicit warm-up alone, and then measures the cold code', async () => {
    const { runs, stderr } = await bench(['compare', ...stores, ...twoPairs, '--warm-up', '0s']);
    expect([stderr.includes('warm-up that'), warmUps(runs)]).toEqual([false, [0]]);
    expect(Math.max(...costsUs(runs))).toBeGreaterThan(cold.cpuUs / 2);
  });

  test('says that the code is cold if there is no time', async () => {
    const { stdout, stderr } = await bench(['compare', ...stores, ...twoPairs, '--max-time', '1s']);
    expect(stdout).toContain('the result is for cold code: --max-time leaves no time to warm up old and new');
    expect(stderr).not.toContain('warm-up that');
  });

  test('warms up a store at full speed before a paced sweep', async () => {
    const { runs, stdout } = await bench([
      'sweep',
      ...stores,
      ...load,
      '--rate',
      '100',
      '--repeats',
      '1',
      '--json',
    ]);
    const { operations } = JSON.parse(stdout).warmUp.burst;
    expect(operations).toBeGreaterThanOrEqual(0.8 * cold.requests);
    expect(runs.map(({ config, total }) => [config.warmUpOperations, total.ok <= 21])).toEqual([
      [operations, true],
      [operations, true],
    ]);
  });

  test.each([
    ['a store', [...store('new', cold.requests), '--driver', 'http']],
    ['an in-process store', ['--driver', './driver.mjs', '--driver-option', `cold=${cold.requests}`]],
  ])('warms up %s for every load of a suite', async (_, side) => {
    const loads = { one: { workers: 1 }, two: { workers: 2 } };
    const suite = JSON.stringify({ operations: { get: 1 }, duration: '40ms', metrics: ['p50'], loads });
    const { stdout } = await bench(['run', '--suite', 'suite.json', ...side, '--json'], {
      'suite.json': suite,
    });
    const medians = (JSON.parse(stdout) as SuiteReport).loads.map(({ metrics }) => metrics[0]!.values[0]!);
    expect(medians).toHaveLength(2);
    expect(Math.max(...medians)).toBeLessThan(cold.cpuUs / 1000 / 2);
  });

  test.skipIf(redisMissing)('costs a native store nothing', async () => {
    const sides = ['--store', 'kind=redis', '--store', 'command=redis-server --port {port} --dir {dir}'];
    const { runs, stderr } = await bench(['compare', ...sides, '--driver', 'redis', ...twoPairs]);
    expect([stderr.includes('warm-up that'), runs.length, warmUps(runs)]).toEqual([false, 4, [0]]);
  });
});
