// Builds of a small checkout, which has the real build.js, rkv.js and tsconfig.json, and a few lines of source.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';

const root = fileURLToPath(new URL('..', import.meta.url));
let checkout: string;
let running: ChildProcess[];

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'rkv-build-'));
  running = [];
  for (const folder of ['server', 'bench', 'drivers', 'charts', 'results', 'bin'])
    mkdirSync(join(checkout, folder));
  for (const file of [
    'bin/build.js',
    'bin/bundle.js',
    'bin/rkv.js',
    'charts/font.ts',
    'tsconfig.json',
    'package.json',
    'package-lock.json',
  ])
    copyFileSync(join(root, file), join(checkout, file));
  symlinkSync(join(root, 'node_modules'), join(checkout, 'node_modules'));
  // Prints a line from a module that it loads only after its first line of input.
  write(
    'bin/main.ts',
    `process.stdout.write('ready\\n');
process.stdin.once('data', async () => {
  const { text } = await import('../charts/late.js');
  process.stdout.write(text);
  process.exit();
});`,
  );
  write('charts/late.ts', `export const text = 'first';`);
  // The build bundles these modules, and the page for browsers.
  for (const folder of [
    'bin/user-modules',
    'server/process',
    'server/cli',
    'bench/cli',
    'bench/load',
    'charts/page',
  ])
    mkdirSync(join(checkout, folder));
  write('bin/user-modules/compile-typescript.ts', 'export const compile = undefined;');
  write('server/process/server-process.ts', 'export const server = undefined;');
  write('server/cli/server-command.ts', 'export const serverCommand = undefined;');
  write('bench/cli/bench-command.ts', `export { parse } from 'yaml'; export const place = import.meta.url;`);
  write('bench/cli/charts-command.ts', 'export {};');
  write('bench/load/load-thread.ts', 'export {};');
  for (const script of ['page.ts', 'report-page.ts']) write(`charts/page/${script}`, 'export {};');
  for (const file of ['page.css', 'report.css', 'index.html']) write(`charts/page/${file}`, '');
});

afterEach(async () => {
  for (const child of running.filter(
    ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
  )) {
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
  rmSync(checkout, { recursive: true, force: true });
});

test('two builds of the same sources have the same load generator, as agents demand', () => {
  const [first, second] = [1, 2].map(() => {
    expect(build()).toMatchObject({ status: 0 });
    return readFileSync(join(checkout, 'dist/bench/cli/bench-command.js'), 'utf8');
  });
  expect(second === first).toBe(true);
  expect(first).not.toContain(root);
});

test('prepare builds only when a source has changed, and says so', () => {
  expect(build('--if-changed')).toMatchObject({ status: 0, stderr: expect.stringContaining('Building') });
  const first = newestBuild();
  expect(build('--if-changed')).toMatchObject({ status: 0, stderr: '', stdout: '' });
  expect(newestBuild()).toBe(first);
  write('charts/late.ts', `export const text = 'second';`);
  expect(build('--if-changed')).toMatchObject({ status: 0, stderr: expect.stringContaining('Building') });
  expect(newestBuild()).not.toBe(first);
  rmSync(join(checkout, 'dist'), { recursive: true });
  expect(build('--if-changed').status).toBe(0);
  expect(existsSync(join(checkout, 'dist', 'bin', 'main.js'))).toBe(true);
});

test('a program keeps the build that it was started from until it ends', async () => {
  expect(build().status).toBe(0);
  const first = newestBuild();
  const program = await start();
  write('charts/late.ts', `export const text = 'second';`);
  expect(build().status).toBe(0);
  expect(await outputAfterInput(program)).toBe('first');
  expect(await outputAfterInput(await start())).toBe('second');
  expect(build().status).toBe(0);
  expect(readdirSync(checkout)).not.toContain(first);
});

test('a build that fails or is interrupted leaves the last one as it was', async () => {
  expect(build().status).toBe(0);
  const first = newestBuild();
  write('charts/late.ts', `export const text: number = 'wrong';`);
  const failed = build();
  expect(failed.status).not.toBe(0);
  expect(failed.stdout).toContain('late.ts');

  write('charts/late.ts', `export const text = 'second';`);
  const interrupted = spawn(process.execPath, [join('bin', 'build.js')], { cwd: checkout, stdio: 'ignore' });
  running.push(interrupted);
  await vi.waitFor(() => expect(builds().length).toBe(2), { timeout: 30_000, interval: 5 });
  interrupted.kill('SIGKILL');
  await once(interrupted, 'exit');
  expect(newestBuild()).toBe(first);
  expect(await outputAfterInput(await start())).toBe('first');

  expect(build().status).toBe(0);
  expect(builds()).toEqual([newestBuild()]);
  expect(await outputAfterInput(await start())).toBe('second');
});

function write(file: string, text: string): void {
  writeFileSync(join(checkout, file), text);
}

/** In a session of its own, which has no terminal: there, build.js prints to standard error. */
function build(...flags: string[]) {
  const options = { cwd: checkout, encoding: 'utf8', detached: true } as const;
  return spawnSync(process.execPath, [join('bin', 'build.js'), ...flags], options);
}

function builds(): string[] {
  return readdirSync(checkout).filter((name) => /^\.build-\w{6}$/.test(name));
}

function newestBuild(): string {
  return readlinkSync(join(checkout, '.build-current'));
}

async function start(): Promise<ChildProcess> {
  const program = spawn(process.execPath, [join('bin', 'rkv.js')], { cwd: checkout });
  running.push(program);
  await once(program.stdout, 'data');
  return program;
}

async function outputAfterInput(program: ChildProcess): Promise<string> {
  const output = once(program.stdout!, 'data');
  program.stdin!.write('\n');
  const [text] = await output;
  await once(program, 'exit');
  return String(text);
}
