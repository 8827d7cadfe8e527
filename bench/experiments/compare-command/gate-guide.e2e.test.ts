// Runs the scripts of docs/guides/gate-ci.md as they are printed, with Redis in place of both builds.
import { spawnSync } from 'node:child_process';
import { mkdir, readFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { findProgram } from '../../stores/find-store.js';
import { rkv, withFolder } from '../../testing/run-rkv.js';
import { redisMissing } from '../../testing/stores.js';

const guide = await readFile(new URL('../../../docs/guides/gate-ci.md', import.meta.url), 'utf8');
const blocks = (language: string): string[] =>
  [...guide.matchAll(new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, 'gs'))].map(([, code]) => code!);

/** Runs a script as GitHub Actions does. `flags` are appended to every rkv command that measures. */
async function runStep(script: string, cwd: string, flags: string): Promise<number | null> {
  for (const build of ['src', 'base/src']) {
    await mkdir(join(cwd, build), { recursive: true });
    await symlink(findProgram('redis-server')!, join(cwd, build, 'valkey-server'));
  }
  const env = { ...process.env, GITHUB_STEP_SUMMARY: 'summary.md', NODE: process.execPath, RKV: rkv };
  const wrapper = `rkv() { [ "$2" = history ] || set -- "$@" ${flags}; "$NODE" "$RKV" "$@"; }`;
  const small = script.replace('ycsb-b', 'ycsb-b:1000');
  return spawnSync('bash', ['-e', '-c', `${wrapper}\n${small}`], { cwd, env }).status;
}

test.skipIf(redisMissing)('the job publishes its answer, and fails unless the comparison passed', () =>
  withFolder(async (folder) => {
    const steps: { name?: string; run?: string }[] = parse(blocks('yaml')[0]!).jobs.compare.steps;
    const script = steps.find(({ name }) => name === 'Compare')!.run!;
    const status = await runStep(script, folder, '--load eval --max-time 1ms --no-charts');
    expect(await readFile(join(folder, 'summary.md'), 'utf8')).toMatch(/^\*\*INCONCLUSIVE: .*\| eval \|/s);
    expect(status).toBe(5);
  }),
);

test.skipIf(redisMissing)('the nightly job is inconclusive on its first night', () =>
  withFolder(async (folder) => {
    expect(await runStep(blocks('sh').at(-1)!, folder, '--duration 200ms')).toBe(5);
  }),
);
