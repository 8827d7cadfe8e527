import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withFolder } from '../../testing/run-rkv.js';
import { FileDigests } from './measured-files.js';
import { samePrograms } from './same-programs.js';

test('copies of a binary are named, but not other binaries or copies of a script', () =>
  withFolder(async (folder) => {
    const files = { old: 'ELF\0one', fixed: 'ELF\0two', stale: 'ELF\0one', a: '#!/bin/sh', b: '#!/bin/sh' };
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
    const paths = [...Object.keys(files), 'missing'].map((name) => join(folder, name));
    expect(await samePrograms(paths, new FileDigests())).toEqual([
      expect.stringMatching(/old and .*stale have the same contents/),
    ]);
  }));
