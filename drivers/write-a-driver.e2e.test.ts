// Runs the examples in docs/guides/write-a-driver.md as a reader would: in a separate project with the packed package.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { redisMissing, startRedis, type TestRedis } from '../bench/testing/stores.js';

const root = fileURLToPath(new URL('..', import.meta.url));
const guide = readFileSync(new URL('../docs/guides/write-a-driver.md', import.meta.url), 'utf8');
const [driver, suite] = [...guide.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, code]) => code!);
const folder = mkdtempSync(join(tmpdir(), 'rkv-own-driver-'));
const app = join(folder, 'app');
let redis: TestRedis | undefined;

beforeAll(async () => {
  const packed = join(app, 'node_modules', 'rkv');
  mkdirSync(packed, { recursive: true });
  // This checkout's dependencies take the place of an npm install.
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder];
  const archive = execFileSync('npm', pack, { cwd: root, encoding: 'utf8' }).trim();
  execFileSync('tar', ['-xzf', join(folder, archive), '-C', packed, '--strip-components=1']);
  if (redisMissing === undefined) redis = await startRedis();
  writeFileSync(join(app, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(app, 'my-driver.ts'), driver!);
  writeFileSync(join(app, 'my-driver.test.ts'), suite!.replace('6379', String(redis?.port)));
});

afterAll(async () => {
  await redis?.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Runs a tool in the reader's project. Throws with its output unless it exits with code 0. */
function run(tool: string, ...args: string[]): string {
  const { VITEST: _, ...env } = process.env;
  const options = { cwd: app, encoding: 'utf8', timeout: 120_000, env: { ...env, NO_COLOR: '1' } } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, [tool, ...args], options);
  if (status !== 0) throw new Error(`exit code ${status}\n${stdout}${stderr}`);
  return stdout;
}

test('the example and its tests type-check', () => {
  const check = ['--noEmit', '--strict', '--skipLibCheck', '--allowImportingTsExtensions', '--types', 'node'];
  const target = ['--target', 'es2023', '--module', 'nodenext', 'my-driver.ts', 'my-driver.test.ts'];
  run(join(root, 'node_modules/typescript/bin/tsc'), ...check, ...target);
});

test.skipIf(redisMissing !== undefined)('the example passes the conformance tests, and runs', () => {
  expect(run(join(root, 'node_modules/vitest/vitest.mjs'), 'run')).toMatch(/Tests {2}11 passed \(11\)/);
  // The endpoint is overridden, so that nothing is sent to the default address in the guide.
  const command = /^npx rkv (bench run --driver \.\/my-driver\.ts .*)$/m
    .exec(guide)![1]!
    .replace('10s', '1s')
    .split(' ');
  const printed = run('node_modules/rkv/bin/rkv.js', ...command, '--endpoint', `127.0.0.1:${redis!.port}`);
  expect(printed).toContain('incr');
});
