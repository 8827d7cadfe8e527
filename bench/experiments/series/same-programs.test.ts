import { mkdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { withFolder } from '../../testing/run-rkv.js';
import { FileDigests } from './measured-files.js';
import { sameModules, samePrograms } from './same-programs.js';

test('copies of a binary are named, but not other binaries or copies of a script', () =>
  withFolder(async (folder) => {
    const files = { old: 'ELF\0one', fixed: 'ELF\0two', stale: 'ELF\0one', a: '#!/bin/sh', b: '#!/bin/sh' };
    for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
    const paths = [...Object.keys(files), 'missing'].map((name) => join(folder, name));
    expect(await samePrograms(paths, new FileDigests())).toEqual([
      expect.stringMatching(/old and .*stale have the same contents/),
    ]);
  }));

test('two modules are the same only if the files that they import are too', () =>
  withFolder(async (folder) => {
    const paths = ['1', '2', '1'].map((value, at) => {
      mkdirSync(join(folder, `${at}/lib`), { recursive: true });
      writeFileSync(join(folder, `${at}/hits.ts`), "export { default } from './lib';");
      writeFileSync(join(folder, `${at}/lib/index.ts`), "import '../hits.js';\nimport '../value.js';");
      writeFileSync(join(folder, `${at}/value.ts`), value);
      return join(folder, `${at}/hits.ts`);
    });
    expect(sameModules([...paths, paths[0]!])).toEqual([
      expect.stringMatching(/0.hits\.ts and .*2.hits\.ts have the same contents/),
    ]);
  }));
