/**
 * Starts a real Redis on a free loopback port to compare against, and runs Redis's own test suite. The test
 * that starts the server must stop it. RKV_REDIS_SUITE is the suite's directory.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from './launched-server.js';

/** The reason to skip tests that need Redis, or undefined if they can run. */
export const redisMissing: string | undefined =
  spawnSync('redis-server', ['--version']).status === 0 ? undefined : 'redis-server is not installed';

export async function startRedis(): Promise<{ port: number; stop: () => Promise<void> }> {
  const port = await freePort();
  const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--databases', '1'];
  const child = spawn('redis-server', args, { stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  await new Promise<void>((resolve, reject) => {
    let log = '';
    child.stdout.on('data', (chunk) => {
      log += chunk;
      if (log.includes('Ready to accept connections')) resolve();
    });
    child.once('exit', (code) => reject(new Error(`redis-server ended with ${code}: ${log.slice(-500)}`)));
  });
  return {
    port,
    stop: async () => {
      child.kill('SIGTERM');
      await exited;
    },
  };
}

const folder = process.env.RKV_REDIS_SUITE;

/** The reason to skip tests that need the suite, or undefined if they can run. */
export const suiteMissing: string | undefined = missing();

function missing(): string | undefined {
  if (folder === undefined) return 'RKV_REDIS_SUITE does not say where the suite is';
  if (!existsSync(join(folder, 'tests', 'test_helper.tcl'))) return `there is no suite in ${folder}`;
  return spawnSync('tclsh', [], { input: '' }).status === 0 ? undefined : 'tclsh is not installed';
}

type NamesByUnit = Readonly<Record<string, readonly string[]>>;

interface SuiteTests {
  /** Tests that must pass. */
  readonly passing: NamesByUnit;
  /** Tests that only set up keys for later tests. Their result is ignored. */
  readonly before: NamesByUnit;
}

const tests = JSON.parse(
  readFileSync(new URL('./redis-suite-tests.json', import.meta.url), 'utf8'),
) as SuiteTests;

export const passingTests = namesIn(tests.passing);

/**
 * Runs the tests listed in redis-suite-tests.json against a running server. These are Redis's own Tcl tests,
 * which .ci/fetch-redis-suite gets from Debian's source package. Returns the names of those that passed, and
 * the output.
 */
export async function runSuite(port: number): Promise<{ passed: Set<string>; output: string }> {
  const names = [...passingTests, ...namesIn(tests.before)];
  const args = [
    ['--host', '127.0.0.1', '--port', String(port), '--singledb', '--ignore-encoding', '--ignore-digest'],
    ['--clients', '1', '--durable', '--timeout', '300'],
    ['--tags', '-needs:repl -needs:debug -needs:save -needs:config-maxmemory -slow -largemem'],
    ...Object.keys(tests.passing).map((unit) => ['--single', unit]),
    ...names.map((name) => ['--only', name]),
  ].flat();
  const child = spawn('tclsh', ['tests/test_helper.tcl', ...args], {
    cwd: folder,
    env: { ...process.env, TERM: 'dumb' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  await once(child, 'close');
  const passed = [...output.matchAll(/^\[ok\]: (.*) \(\d+ ms\)$/gm)].map(([, name]) => name!);
  return { passed: new Set(passed.filter((name) => !namesIn(tests.before).includes(name))), output };
}

function namesIn(units: NamesByUnit): string[] {
  return Object.values(units).flat();
}
