import { expect, test } from 'vitest';
import { quotaCores, throttleReader } from './usable-cores.js';

const root = '/sys/fs/cgroup';
const v1 = { [`${root}/cpu/cpu.cfs_period_us`]: '100000\n' };

test.each<[string, string | undefined, Record<string, string>, number]>([
  ['a system without cgroups', undefined, {}, Infinity],
  ['no limit', '0::/\n', { [`${root}/cpu.max`]: 'max 100000\n' }, Infinity],
  ['a container', '0::/\n', { [`${root}/cpu.max`]: '150000 100000\n' }, 1.5],
  [
    'a limit on an ancestor',
    '0::/pod/app\n',
    { [`${root}/pod/cpu.max`]: '50000 100000\n', [`${root}/pod/app/cpu.max`]: '400000 100000\n' },
    0.5,
  ],
  ['cgroup v1', '4:cpu,cpuacct:/docker/1f\n', { ...v1, [`${root}/cpu/cpu.cfs_quota_us`]: '200000\n' }, 2],
  ['cgroup v1 without a limit', '4:cpu:/\n', { ...v1, [`${root}/cpu/cpu.cfs_quota_us`]: '-1\n' }, Infinity],
])('reads the CPU quota of %s', (_, cgroup, files, cores) => {
  expect(quotaCores((path) => (path === '/proc/self/cgroup' ? cgroup : files[path]))).toBe(cores);
});

test.each<[string, Record<string, string>, number | null]>([
  ['0::/', {}, null],
  ['0::/pod/app', { [`${root}/pod/cpu.max`]: '1 2', [`${root}/pod/cpu.stat`]: 'throttled_usec 7000' }, 7],
  [
    '4:cpu:/a',
    { ...v1, [`${root}/cpu/cpu.cfs_quota_us`]: '1', [`${root}/cpu/cpu.stat`]: 'throttled_time 7000000' },
    7,
  ],
])('reads the throttled time of the cgroup %s', (cgroup, files, ms) => {
  expect(throttleReader((path) => (path === '/proc/self/cgroup' ? cgroup : files[path]))()).toBe(ms);
});
