// Checks the contents of the npm package, and the `rkv` command when it is installed in another project.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { builtinModules } from 'node:module';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '../bench/testing/run-rkv.js';
import { RkvClient } from '../server/index.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  version: string;
  dependencies: Record<string, string>;
  peerDependencies: Record<string, string>;
};
let folder: string;
/** A project that has installed the package. */
let project: string;
/** Paths in the package, with `/` on every system. */
let files: Set<string>;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'rkv-package-'));
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', folder];
  const printed = JSON.parse(execFileSync('npm', pack, { cwd: root, encoding: 'utf8' }));
  // npm 11 prints an object keyed by package name, and earlier versions print an array.
  const [packed] = Object.values(printed) as { filename: string; files: { path: string }[] }[];
  files = new Set(packed!.files.map(({ path }) => path));
  project = join(folder, 'project');
  const installed = join(project, 'node_modules', 'rkv');
  mkdirSync(installed, { recursive: true });
  execFileSync('tar', ['-xzf', join(folder, packed!.filename), '-C', installed, '--strip-components=1']);
  writeFileSync(join(project, 'package.json'), '{ "name": "project", "version": "9.9.9" }');
  // This checkout's node_modules replaces the dependencies that npm would install.
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  mkdirSync(join(project, 'node_modules', '.bin'));
  symlinkSync('../rkv/bin/rkv.js', join(project, 'node_modules', '.bin', 'rkv'));
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('the npm package', () => {
  test('contains the product, but no tests or test helpers', () => {
    const unwanted = /\.test\.|\/testing\/.*(?<!\.md)$|\/golden\/|\/secrets\/|node_modules/;
    expect([...files].filter((file) => unwanted.test(file))).toEqual([]);
    expect([...files]).toEqual(
      expect.arrayContaining([
        'LICENSE',
        'dist/bench/index.d.ts',
        'dist/drivers/conformance.js',
        'dist/results/text/formats.js',
        'dist/charts/page/uplot.LICENSE',
        'platform/user-modules/tsconfig.rkv-paths.json',
      ]),
    );
  });

  test('contains every file and folder that its documents link to', () => {
    const documents = [...files].filter((file) => file.endsWith('.md'));
    expect(documents).toEqual(expect.arrayContaining(['README.md', 'docs/performance.md']));
    const dead = documents.flatMap((document) =>
      [...textOf(document).matchAll(/\]\((?!\w+:)([^)#\s]+)/g)]
        .map(([, link]) => posix.join(posix.dirname(document), link!))
        .filter((target) => !isPacked(target.replace(/\/$/, '')))
        .map((target) => `${document} links to ${target}`),
    );
    expect(dead).toEqual([]);
  });

  test('contains or depends on every module that it imports', () => {
    // The conformance suites run in the user's own test runner.
    const own = ['rkv', 'vitest', 'fast-check'];
    const installed = [...own, ...Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })];
    const modules = [...files].filter((file) => /^dist\/.*\.(js|d\.ts)$/.test(file));
    expect(modules.length).toBeGreaterThan(500);
    const missing = modules.flatMap((file) =>
      importsOf(textOf(file))
        .filter((name) => {
          if (name.startsWith('.')) return !files.has(posix.join(posix.dirname(file), name));
          const [scope, rest] = name.split('/');
          const owner = scope!.startsWith('@') ? `${scope}/${rest}` : scope!;
          return !installed.includes(owner) && !isBuiltIn(name);
        })
        .map((name) => `${file} imports ${name}`),
    );
    expect(missing).toEqual([]);
  });

  test('contains the source file of every source map', () => {
    const maps = [...files].filter((file) => file.endsWith('.js.map'));
    const missing = maps.flatMap((map) =>
      (JSON.parse(textOf(map)) as { sources: string[] }).sources
        .map((source) => posix.join(posix.dirname(map), source))
        .filter((source) => !files.has(source)),
    );
    expect(maps.length).toBeGreaterThan(200);
    expect(missing).toEqual([]);
  });
});

test('rkv --version prints rkv’s version, not that of the enclosing project', () => {
  const printed = execFileSync('npx', ['--no', '--', 'rkv', '--version'], { cwd: project, encoding: 'utf8' });
  expect(printed.trim()).toBe(manifest.version);
});

describe('a new app depends on the installed rkv that created it', () => {
  const create = (cwd: string) =>
    execFileSync(join(project, 'node_modules', '.bin', 'rkv'), ['new', 'app', 'shop'], {
      cwd,
      encoding: 'utf8',
    });
  const npm = (cwd: string, ...args: string[]) =>
    execFileSync('npm', [...args, '--offline'], { cwd, encoding: 'utf8', stdio: 'pipe' });

  test('inside the project that installed rkv, even after the project has moved', () => {
    expect(create(project)).toContain('npx rkv test shop');
    const moved = join(folder, 'moved');
    renameSync(project, moved);
    try {
      npm(join(moved, 'shop'), 'install');
      expect(npm(join(moved, 'shop'), 'test')).toContain('a write to one node can be read from the others');
    } finally {
      renameSync(moved, project);
    }
  });

  test('elsewhere, as after a global installation', () => {
    const elsewhere = join(folder, 'another folder');
    mkdirSync(elsewhere);
    expect(create(elsewhere)).not.toContain('npx');
    const app = join(elsewhere, 'shop');
    npm(app, 'install');
    expect(realpathSync(join(app, 'node_modules', 'rkv'))).toBe(
      realpathSync(join(project, 'node_modules', 'rkv')),
    );
    expect(npm(app, 'test')).toContain('a write to one node can be read from the others');
  });
});

describe('a new service works with the printed commands', () => {
  let printed: string;
  const commandTo = (verb: string) => new RegExp(`${verb} it with: (.*)`).exec(printed)![1]!;
  // npx must fail rather than ask the registry for a package named rkv.
  const options = () => ({
    cwd: project,
    shell: true,
    env: { ...process.env, npm_config_offline: 'true', npm_config_yes: 'false' },
  });
  const run = (command: string) => {
    const { status, stdout, stderr } = spawnSync(command, { ...options(), encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  };

  beforeAll(() => {
    printed = run('npx rkv new service hits');
  });

  test('its tests pass', () => {
    expect(run(commandTo('Test'))).toMatch(/hits: a merge can be repeated.*a node joins/s);
  });

  test('it runs on three nodes, and answers a call', async () => {
    const cluster = spawn(`${commandTo('Run')} --base-port 0`, { ...options(), detached: true });
    const closed = once(cluster, 'close');
    let output = '';
    for (const stream of [cluster.stdout, cluster.stderr])
      stream.on('data', (text) => {
        output += text;
      });
    try {
      const port = await until('the cluster', () => /node3@\S+ .*:(\d+)/.exec(output)?.[1], 60_000);
      const client = await RkvClient.connect({ host: '127.0.0.1', port: Number(port) });
      const words = commandTo('Call').replace('redis-cli -p 7001 ', '').split(' ');
      expect(await client.send(...words).finally(() => client.close())).toBe(5);
    } finally {
      process.kill(-cluster.pid!, 'SIGTERM');
      await closed;
    }
  });

  test('it can be benchmarked', () => {
    const { add } = JSON.parse(run(`${commandTo('Benchmark')} --duration 1s --no-charts --json`)).operations;
    expect(add).toMatchObject({ failed: 0 });
    expect(add.ok).toBeGreaterThan(0);
  });

  test('its files and those of custom commands type-check', () => {
    const typed = join(project, 'typed');
    mkdirSync(typed);
    run('npx rkv new service typed/hits && npx rkv new vnode typed/counter');
    writeFileSync(join(typed, 'package.json'), '{ "type": "module" }');
    const compilerOptions = {
      module: 'nodenext',
      strict: true,
      noEmit: true,
      skipLibCheck: true,
      types: ['node'],
    };
    writeFileSync(join(typed, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    run(`node "${join(root, 'node_modules', 'typescript', 'bin', 'tsc')}" -p typed`);
  });
});

function textOf(file: string): string {
  return readFileSync(join(folder, 'project', 'node_modules', 'rkv', file), 'utf8');
}

function isPacked(path: string): boolean {
  return path === '.' || files.has(path) || [...files].some((file) => file.startsWith(`${path}/`));
}

function importsOf(code: string): string[] {
  const statements =
    /^(?:import|export) (?:[\w*{][^;'"]*? from )?['"]([^'"]+)['"]|\bimport\(['"]([^'"]+)['"]\)/gm;
  return [...code.matchAll(statements)].map(([, atTop, later]) => atTop ?? later!);
}

function isBuiltIn(name: string): boolean {
  return name.startsWith('node:') || builtinModules.includes(name);
}
