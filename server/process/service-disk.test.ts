import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import type { SavedKeys, SavedVnode } from '../services/service.js';
import { ServiceFiles, savedServices } from './service-disk.js';

const directory = mkdtempSync(join(tmpdir(), 'rkv-service-disk-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const vnode: SavedVnode = {
  name: '0-a',
  partition: 64,
  role: 'owned',
  clusterId: 'c',
  hasFolder: false,
  completeIn: 1,
};
const batches: SavedKeys[] = [
  { vnode, keys: [['ü', 'text']] },
  { vnode, keys: [['', Buffer.from([0, 255])]] },
];

function opened(service: string): ServiceFiles {
  const files = new ServiceFiles(directory, service);
  expect([...files.load()]).toEqual([]);
  return files;
}

it('a snapshot is loaded until it is removed', () => {
  const files = opened('kept');
  expect(savedServices(directory)).not.toContain('kept');
  files.saveSnapshot(batches);
  expect([[...files.load()], [...files.load()], savedServices(directory)]).toEqual([
    batches,
    batches,
    expect.arrayContaining(['kept']),
  ]);
  files.removeSnapshot();
  expect([...files.load()]).toEqual([]);
});

it('a snapshot that is truncated or has any wrong bit is refused', () => {
  const files = opened('damaged');
  files.saveSnapshot(batches);
  const path = join(directory, 'services', 'damaged', 'snapshot');
  const bytes = readFileSync(path);
  fc.assert(
    fc.property(fc.nat(bytes.length - 1), fc.nat(8), (at, bit) => {
      const damaged = Buffer.from(bit === 8 ? bytes.subarray(0, at) : bytes);
      if (bit < 8) damaged[at]! ^= 1 << bit;
      writeFileSync(path, damaged);
      expect(() => [...files.load()]).toThrow(`${path} is damaged`);
    }),
  );
});

it("a vnode's folder is loaded with its last role, and other files are left alone", () => {
  const files = opened('folders');
  const own = join(directory, 'services', 'folders', 'notes.json');
  writeFileSync(own, 'not ours');
  const folder = files.keepFolder(vnode);
  expect(files.keepFolder({ ...vnode, role: 'held' })).toBe(folder);
  expect([...files.load()]).toEqual([{ vnode: { ...vnode, role: 'held' }, keys: [] }]);
  files.removeFolder(vnode.name);
  expect([[...files.load()], existsSync(folder), existsSync(own)]).toEqual([[], false, true]);
});
