// Runs the containers of docs/examples/kubernetes-job.yaml as local processes. Only the addresses, the results
// folder and the duration are replaced.
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { runRkv, withFolder } from '../../testing/run-rkv.js';
import { freePort, missingProgram, redisMissing, startRedis, startStore } from '../../testing/stores.js';

const manifest = readFileSync(new URL('../../../docs/examples/kubernetes-job.yaml', import.meta.url), 'utf8');
const missing = missingProgram('nats-server', '--version') ?? redisMissing;

test.skipIf(missing !== undefined)('the run and its agents all finish, and leave results', () =>
  withFolder(async (folder) => {
    const [redis, port] = [await startRedis(), await freePort()];
    const secret = { NATS_USER: 'rkv', NATS_PASSWORD: 'pass-of-this-test' };
    const local = manifest
      .replace('redis://redis:6379', `redis://127.0.0.1:${redis.port}`)
      .replaceAll('4222', `${port}`)
      .replaceAll('rkv-nats', '127.0.0.1')
      .replace('=/results', `=${folder}`)
      .replace('=60s', '=1s')
      .replace(/\$\((\w+)\)/g, (_, name: keyof typeof secret) => secret[name]);
    const [bench, agents] = parseAllDocuments(local)
      .map((document) => document.toJS())
      .filter((object) => object?.kind === 'Job')
      .map(({ spec }) => ({ ...spec, ...spec.template.spec }));
    for (const [name, value] of Object.entries(secret)) vi.stubEnv(name, value);
    const startAgent = async () => {
      const [, ...wait] = agents.initContainers[0].command;
      await promisify(execFile)(process.execPath, wait, { timeout: 60_000 });
      return runRkv(agents.containers[0].args);
    };
    const agentEnds = Promise.all(Array.from({ length: agents.parallelism }, startAgent));
    const nats = await startStore(port, 'nats-server', ['-a', '127.0.0.1', ...bench.initContainers[0].args]);
    try {
      const run = await runRkv([...bench.containers[0].args, '--no-charts']);
      expect([run.code, ...(await agentEnds).map(({ code }) => code)], run.stderr).toEqual([0, 0, 0]);
      const { generator, total } = JSON.parse(readFileSync(join(folder, 'current', 'results.json'), 'utf8'));
      expect([generator.agents.length, total.failed]).toEqual([agents.completions, 0]);
      expect(existsSync(join(folder, 'current', 'summary.csv'))).toBe(true);
    } finally {
      vi.unstubAllEnvs();
      await Promise.all([nats.stop(), redis.stop()]);
    }
  }),
);
