import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { StoreNodeOptions } from '../../drivers/store/store-definition.js';
import { prepareRun } from '../run/prepare-run.js';
import { withFolder } from '../testing/run-rkv.js';
import { definitionOf } from './find-store.js';

const node = `"${process.execPath}"`;

test('a command line gets its placeholders, and runs where it was typed', async () => {
  const store = `${node} bin/rkv.js --listen={host}:{port} {dir}/data "a {b}" ./x`;
  const launch = (await prepareRun({ store, driver: 'redis' }, {})).plan.store!.launch!;
  const { args, cwd } = await definitionOf(launch);
  const options = { host: 'h', port: 7, folder: '/$&', args: launch.args } as StoreNodeOptions;
  expect(args(options)).toEqual(['bin/rkv.js', '--listen=h:7', '/$&/data', 'a {b}', './x']);
  expect([cwd, launch.command!.source]).toEqual([process.cwd(), resolve('bin/rkv.js')]);
});

test.each([
  [`${node} a.js {port}`, 'add --driver'],
  ['127.0.0.1:1', 'add --driver'],
  ['mine://127.0.0.1:1', 'your own driver module'],
  ['PORT={port} node a.js', 'begin with env'],
  [`${node} a.js {port} > log`, 'without a shell'],
  [`${node} a.js {port} {folder}`, '{folder}, which is not a placeholder'],
  ['./package.json {port}', 'not executable'],
  ['no-such-program {port}', 'in PATH'],
])('%s is refused', (store, message) => expect(prepareRun({ store }, {})).rejects.toThrow(message));

const store = "{ name: 'S', program: process.execPath, driver: 'redis', args: ({ args }) => args }";

test.each([
  ['a module', `export default ${store};`, 0o644, 'S'],
  ['a module on a disk where every file is executable', `export default ${store};`, 0o755, 'S'],
  ['a script', '#!/usr/bin/env node\nthrow new Error("imported"); export default {};', 0o755, 'own.mjs'],
])('%s can be followed by {port}', (_, source, mode, name) =>
  withFolder(async (folder) => {
    await writeFile(join(folder, 'own.mjs'), source, { mode });
    const { plan } = await prepareRun({ store: `${folder}/own.mjs -p {port}`, driver: 'redis' }, {});
    expect(await definitionOf(plan.store!.launch!)).toMatchObject({ name });
    expect(plan.store!.launch!.args).toEqual(['-p', '{port}']);
  }),
);

test('a server that is not executable is not imported', () =>
  withFolder(async (folder) => {
    await writeFile(join(folder, 'own.mjs'), 'throw new Error("imported");');
    await expect(prepareRun({ store: `${folder}/own.mjs {port}` }, {})).rejects.toThrow('not executable');
  }));

test.each([
  ['>log', '>'],
  ['2>/dev/null', '2>'],
  ['&>>log', '&>>'],
  ['--user app on >s3cret', undefined],
  ['--match a>b', undefined],
])('the argument %s gets a warning about %s', async (words, operator) => {
  const { notes } = await prepareRun({ store: `${node} a.js {port} ${words}`, driver: 'redis' }, {});
  expect(notes).toEqual(operator ? [expect.stringContaining(`begins with ${operator} `)] : []);
});
