import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { StoreNodeOptions } from '../../drivers/store/store-definition.js';
import { prepareRun } from '../run/prepare-run.js';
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
