// `rkv test` runs a user's tests with Node's built-in test runner. It needs no installation, and rkv's loader
// adds TypeScript support.
import { spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CommandModule } from 'yargs';
import { ExitCode } from '../platform/exit-codes.js';
import { RkvError } from '../platform/rkv-error.js';

interface TestArguments {
  paths: string[];
}

const runner = fileURLToPath(new URL('./test-runner/run-tests.js', import.meta.url));
const reporters = ['spec', new URL('./test-runner/end-of-tests.js', import.meta.url).href];

export const testCommand: CommandModule<object, TestArguments> = {
  command: 'test [paths..]',
  describe: 'Run the node:test tests of your drivers, services, storage engines and commands',
  builder: (yargs) =>
    yargs
      .positional('paths', {
        type: 'string',
        array: true,
        default: ['.'],
        describe: 'Test files, or folders to search for .test.ts and .test.js files',
      })
      .example('$0 test kv.test.ts', 'run the tests created by rkv new storage kv') as never,
  handler: ({ paths }) => {
    const files = paths.flatMap(testFiles);
    if (files.length === 0) throw new RkvError(`no .test.ts or .test.js files found in ${paths.join(', ')}`);
    const flags = reporters.flatMap((one) => [
      `--test-reporter=${one}`,
      '--test-reporter-destination=stdout',
    ]);
    const words = [...flags, runner, ...files];
    const { status } = spawnSync(process.execPath, words, { stdio: 'inherit' });
    process.exitCode = status ?? ExitCode.incomplete;
  },
};

function testFiles(path: string): string[] {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new RkvError(`"${path}" does not exist`);
  if (found.isFile()) return [path];
  return readdirSync(path, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules' && !name.startsWith('.'))
    .flatMap((entry) => {
      const inner = join(path, entry.name);
      if (entry.isDirectory()) return testFiles(inner);
      return /\.test\.m?[jt]s$/.test(entry.name) ? [inner] : [];
    })
    .sort();
}
