import { expect, test } from 'vitest';
import { availableBytes } from './available-memory.js';

const unified = {
  '/proc/self/cgroup': '0::/job/step\n',
  '/sys/fs/cgroup/job/memory.max': '1000\n',
  '/sys/fs/cgroup/job/memory.current': '990\n',
  '/sys/fs/cgroup/job/memory.stat': 'anon 200\nfile 780\nshmem 80\ninactive_file 600\nactive_file 100\n',
  '/sys/fs/cgroup/job/step/memory.max': 'max\n',
  '/sys/fs/cgroup/job/step/memory.current': '990\n',
};
const legacy = {
  '/proc/self/cgroup': '4:memory:/docker/1\n',
  '/sys/fs/cgroup/memory/memory.limit_in_bytes': '1000\n',
  '/sys/fs/cgroup/memory/memory.usage_in_bytes': '990\n',
  '/sys/fs/cgroup/memory/memory.stat': 'inactive_file 1\ntotal_inactive_file 600\ntotal_active_file 100\n',
};

test.each<Record<string, string>>([unified, legacy])(
  "a container's page cache counts as available",
  (files) => {
    expect(availableBytes((path) => files[path], 5000)).toBe(710);
    expect(availableBytes((path) => files[path], 300)).toBe(300);
  },
);

test('without cgroups, only the machine sets the limit', () => {
  expect(availableBytes(() => undefined, 5000)).toBe(5000);
});
