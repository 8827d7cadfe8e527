// `rkv new KIND NAME` creates starter files that run unchanged. They are copies of tested templates, with the
// imports rewritten for a user's project.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CommandModule } from 'yargs';
import { ConfigurationError } from '../platform/configuration-error.js';
import { reasonOf } from '../platform/rkv-error.js';

const kinds = ['driver', 'bench', 'storage', 'vnode', 'app'] as const;
type Kind = (typeof kinds)[number];

interface NewArguments {
  kind: Kind;
  name: string;
}

/** The package root, which contains the templates. */
const root = fileURLToPath(new URL('../..', import.meta.url));

const templateBench = `import type { BenchConfigInput } from 'rkv';

// npx rkv bench check NAME.bench.ts; npx rkv bench run --config NAME.bench.ts
export default {
  driver: 'rkv',
  concurrentWorkers: 10,
  duration: '1m',
  operations: [
    ['get', 80],
    ['put', 20],
  ],
  keyGenerator: ['zipfian_int', 100_000],
  valueGenerator: ['fixed_bin', 1000],
  randomSeed: [1, 4, 3],
} satisfies BenchConfigInput;
`;

export const newCommand: CommandModule<object, NewArguments> = {
  command: 'new <kind> <name>',
  describe:
    'Create starter files: a driver, a benchmark configuration (bench), a storage engine, server commands (vnode), or a project with the last two (app)',
  builder: (yargs) =>
    yargs.positional('kind', { type: 'string', choices: kinds, demandOption: true }).positional('name', {
      type: 'string',
      demandOption: true,
      describe: 'File name without the extension, or the folder name of an app',
    }) as never,
  handler: ({ kind, name }) => {
    if (!/^[A-Za-z0-9][A-Za-z0-9_-]*$/.test(basename(name)))
      refuse(`"${name}" is not a valid file name; use letters, digits, - and _`);
    if (!existsSync(dirname(name))) refuse(`the folder "${dirname(name)}" does not exist; create it first`);
    const { files, next } = creations[kind](name);
    const present = [...(kind === 'app' ? [name] : []), ...Object.keys(files)].find((file) =>
      existsSync(file),
    );
    if (present !== undefined) refuse(`"${present}" already exists; choose another name`);
    if (kind === 'app') attempt(name, () => mkdirSync(name));
    for (const [file, text] of Object.entries(files))
      attempt(file, () => writeFileSync(file, text, { flag: 'wx' }));
    console.log(`Created ${Object.keys(files).join(', ')}. ${next}`);
  },
};

interface Creation {
  /** File contents by path. */
  readonly files: Readonly<Record<string, string>>;
  /** The next steps to print for the user. */
  readonly next: string;
}

const creations: Readonly<Record<Kind, (name: string) => Creation>> = {
  driver: (name) => ({
    files: { [`${name}.ts`]: driverText(basename(name)) },
    next: `Run it with: npx rkv bench run --driver ${pathOf(name)}.ts`,
  }),
  bench: (name) => ({
    files: { [`${name}.bench.ts`]: templateBench.replaceAll('NAME', name) },
    next: `Run it with: npx rkv bench run --config ${name}.bench.ts`,
  }),
  storage: (name) => extension('storage', name),
  vnode: (name) => extension('vnode', name),
  app: (name) => ({
    files: {
      [join(name, 'package.json')]: manifestText(basename(name)),
      [join(name, 'storage.ts')]: extensionText('storage'),
      [join(name, 'storage.test.ts')]: extensionText('storage-test'),
      [join(name, 'vnode.ts')]: extensionText('vnode'),
      [join(name, 'vnode.test.ts')]: extensionText('vnode-test'),
      [join(name, 'cluster.test.ts')]: extensionText('cluster-test'),
    },
    next: `Test it with: npx rkv test ${name}\nRun it with: npx rkv cluster --storage ${name}/storage.ts --vnode ${name}/vnode.ts`,
  }),
};

function extension(kind: 'storage' | 'vnode', name: string): Creation {
  const test = extensionText(`${kind}-test`)
    .replaceAll(`./${kind}.js`, `./${basename(name)}.js`)
    .replaceAll(`${kind}.test.ts`, `${name}.test.ts`);
  return {
    files: { [`${name}.ts`]: extensionText(kind), [`${name}.test.ts`]: test },
    next: `Test it with: npx rkv test ${name}.test.ts\nRun it with: npx rkv server --${kind} ${pathOf(name)}.ts`,
  };
}

function pathOf(name: string): string {
  return isAbsolute(name) ? name : `./${name}`;
}

function extensionText(template: string): string {
  const text = readFileSync(join(root, 'bin', 'templates', `${template}.ts`), 'utf8');
  return text.replace(/'\.\.\/[^']*'/g, "'rkv/server'");
}

function manifestText(name: string): string {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  const scripts = { start: 'rkv cluster --storage storage.ts --vnode vnode.ts', test: 'rkv test' };
  const manifest = { name, private: true, type: 'module', scripts, dependencies: { rkv: version } };
  return `${JSON.stringify(manifest, null, 2)}\n`;
}

function driverText(name: string): string {
  return readFileSync(join(root, 'drivers', 'starter.ts'), 'utf8')
    .replace(/^(?:\/\/.*\n)+/, '')
    .replace("'../bench/config/driver.js'; // in your own file: from 'rkv'", "'rkv';")
    .replace("name: 'starter'", `name: '${name}'`);
}

function attempt(file: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    refuse(`"${file}" cannot be written: ${reasonOf(error)}`);
  }
}

function refuse(message: string): never {
  throw new ConfigurationError([{ path: 'name', message }]);
}
