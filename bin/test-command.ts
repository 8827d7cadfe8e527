// `rkv test`: runs the tests of a user's modules with the test runner of Node.js, which needs no installation and, with the
// loader of rkv, takes TypeScript.
import { spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CommandModule } from 'yargs';
import { ConfigurationError } from '../bench/configuration-error.js';

interface TestArguments {
  paths: string[];
}

const runner = fileURLToPath(new URL('./test-runner/run-tests.js', import.meta.url));
const reporters = ['spec', new URL('./test-runner/end-of-tests.js', import.meta.url).href];

export const testCommand: CommandModule<object, TestArguments> = {
  command: 'test [paths..]',
  describe: 'Run tests of your storage engines, commands and drivers, written with node:test',
  builder: (yargs) =>
    yargs
      .positional('paths', {
        type: 'string',
        array: true,
        default: ['.'],
        describe: 'Test files, or folders with files that end in .test.ts or .test.js',
      })
      .example('$0 test kv.test.ts', 'the tests that rkv new storage kv has written') as never,
  handler: ({ paths }) => {
    const files = paths.flatMap(testFiles);
    if (files.length === 0)
      throw new ConfigurationError(
        `there are no files that end in .test.ts or .test.js in ${paths.join(', ')}`,
      );
    const flags = reporters.flatMap((one) => [
      `--test-reporter=${one}`,
      '--test-reporter-destination=stdout',
    ]);
    const words = [...flags, runner, ...files];
    const { status } = spawnSync(process.execPath, words, { stdio: 'inherit' });
    process.exitCode = status ?? 2;
  },
};

function testFiles(path: string): string[] {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw new ConfigurationError(`there is no file or folder "${path}"`);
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
