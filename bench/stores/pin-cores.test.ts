import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { allowedCores, pinGenerator, splitCores } from './pin-cores.js';

test('hardware threads of one core stay on one side, and each load thread gets a core', () => {
  const cores = [0, 1, 2, 3, 4].map((cpu) => [cpu, cpu + 5]);
  expect(splitCores(cores, 1)).toEqual({ generator: '0,5,1,6', store: '2,7,3,8,4,9' });
  expect(splitCores(cores, 2)).toBeUndefined();
  expect(splitCores(cores.slice(0, 3), 1)).toBeUndefined();
});

const canPin = isMainThread && availableParallelism() > 1 && spawnSync('taskset', ['-V']).status === 0;

test.runIf(canPin)('the process is pinned until its last run releases it', () => {
  const allowed = () => /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'latin1'))![1];
  const before = allowed();
  const pinned = pinGenerator(1, (cores) => {
    const [first, ...others] = cores.flat();
    return { generator: `${first}`, store: others.join() };
  })!;
  const second = pinGenerator(1)!;
  expect(second.store).toBe(pinned.store);
  pinned.release();
  const during = allowed();
  second.release();
  expect([during, allowed()]).toEqual([pinned.generator, before]);
});

test.each<[string, (cpu: number) => unknown, string]>([
  ['cpu_atom/cpus', () => '2-5', '0,2,4'],
  ['cpu_capacity', (cpu) => (cpu < 4 ? 400 : 1024), '4,0,2'],
  ['cpuinfo_max_freq', (cpu) => (cpu < 2 ? 5100 : 3300), '0,2,4'],
  ['cpuinfo_max_freq', (cpu) => (cpu < 2 ? 5100 : 4900), '3,4,5'],
])('the store gets its share of the fast cores, by %s', (file, contentOf, store) => {
  const cores = allowedCores((path) => {
    const cpu = /cpu(\d+)/.exec(path)?.[1];
    if (path === '/proc/self/status') return 'Cpus_allowed_list:\t0-4,5\n';
    if (path.endsWith('siblings_list')) return cpu;
    return path.endsWith(file) ? String(contentOf(Number(cpu))) : undefined;
  });
  expect(splitCores(cores, 1)!.store).toBe(store);
});
