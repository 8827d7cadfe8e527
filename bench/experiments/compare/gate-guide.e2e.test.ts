// Runs the configuration and the scripts of docs/guides/gate-ci.md as they are printed.
import { spawnSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rkv, runRkv, withFolder } from '../../testing/run-rkv.js';

const guide = await readFile(new URL('../../../docs/guides/gate-ci.md', import.meta.url), 'utf8');
const blocks = (language: string): string[] =>
  [...guide.matchAll(new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, 'gs'))].map(([, code]) => code!);
const [gate = '', nightly = ''] = blocks('sh');

/** The driver reports its own latency, so the outcome does not depend on how busy the machine is. */
const driver = `export default {
  name: 'fixed',
  operations: ['get'],
  open: (workerId, { settings }) => ({ run: () => ({ kind: 'ok', elapsedUs: settings.us }) }),
};`;

async function writeSides(folder: string, candidateUs: number): Promise<void> {
  await writeFile(join(folder, 'fixed.mjs'), driver);
  for (const [name, us] of Object.entries({ base: 1000, candidate: candidateUs })) {
    const config = {
      driver: './fixed.mjs',
      operations: { get: 1 },
      maxOperations: 2000,
      driverOptions: { us },
    };
    await writeFile(join(folder, `${name}.json`), JSON.stringify(config));
  }
}

/** Runs a script as GitHub Actions does. `flags` are appended to every rkv command. */
function runStep(script: string, cwd: string, flags = ''): number | null {
  const env = { ...process.env, GITHUB_STEP_SUMMARY: 'summary.md', NODE: process.execPath, RKV: rkv };
  return spawnSync('bash', ['-e', '-c', `rkv() { "$NODE" "$RKV" "$@" ${flags}; }\n${script}`], { cwd, env })
    .status;
}

test('the configuration in the guide is valid', async () => {
  await withFolder(async (folder) => {
    await writeFile(join(folder, 'base.json'), blocks('json')[0]!);
    const { code, stderr } = await runRkv(['bench', 'check', '--config', 'base.json'], folder);
    expect(code, stderr).toBe(0);
  });
});

test.each([
  ['3% slower', 1030, 7, 0, 'PASSED'],
  ['30% slower', 1300, 7, 4, 'FAILED'],
  ['measured too few times', 1300, 2, 5, 'INCONCLUSIVE'],
])('the gate judges a candidate that is %s', async (_, candidateUs, pairs, exitCode, outcome) => {
  await withFolder(async (folder) => {
    await writeSides(folder, candidateUs);
    const status = runStep(gate, folder, `--pairs ${pairs} --noise-pairs 0 --no-charts`);
    expect(await readFile(join(folder, 'summary.md'), 'utf8')).toMatch(new RegExp(`^\\*\\*${outcome}: `));
    expect(status).toBe(exitCode);
  });
});

test('the nightly job is inconclusive on its first night', async () => {
  await withFolder(async (folder) => {
    await writeSides(folder, 1000);
    expect(runStep(nightly, folder)).toBe(5);
  });
});
