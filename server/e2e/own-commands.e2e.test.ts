/** A benchmark can call custom commands. Each call is applied once on a three-node cluster. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it } from 'vitest';
import counter from '../../bin/templates/vnode.js';
import { RkvClient } from '../client/index.js';
import { freePort } from '../testing/launched-server.js';
import { startTestServer } from '../testing/test-server.js';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
const main = join(resolve(root, process.env.RKV_DIST ?? 'dist'), 'bin', 'main.js');
const host = '127.0.0.1';
const endings: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

/** Starts three servers with the template's commands and returns their client ports. */
async function startCluster(): Promise<number[]> {
  const members: { name: string; host: string; clientPort: number; linkPort: number }[] = [];
  for (const number of [1, 2, 3])
    members.push({
      name: `node${number}@${host}`,
      host,
      clientPort: await freePort(),
      linkPort: await freePort(),
    });
  const cluster = { clusterId: 'own-commands', quorum: { n: 3, r: 2, w: 2 } };
  const servers = await Promise.all(
    members.map((own) => startTestServer({ ...own, vnode: counter, cluster, members: () => members })),
  );
  for (const server of servers) endings.push(() => server.stop());
  await Promise.all(servers.map((server) => server.ready(60_000)));
  return members.map(({ clientPort }) => clientPort);
}

it('a benchmark calls COUNTER.ADD, and the counters match its calls', async () => {
  const [port, other] = await startCluster();
  const folder = mkdtempSync(join(tmpdir(), 'rkv-own-commands-'));
  endings.push(() => rmSync(folder, { recursive: true }));
  const keys = 10;
  const flags = ['--driver', 'rkv', '--endpoint', `${host}:${port}`, '--duration', '1s']
    .concat(['--command', 'add=COUNTER.ADD c:{key} 5', '--key-generator', `uniform_int:${keys}`])
    .concat(['--json', '--no-charts', '--results', folder]);
  const report = await new Promise<string>((done, fail) =>
    execFile(process.execPath, [main, 'bench', 'run', ...flags], { cwd: folder }, (error, out, err) =>
      error === null ? done(out) : fail(new Error(`${error.message}\n${err}`)),
    ),
  );
  const { add } = JSON.parse(report).operations;
  expect(add).toMatchObject({ failed: 0 });
  expect(add.ok).toBeGreaterThan(0);
  const client = await RkvClient.connect({ host, port: other! });
  endings.push(() => client.close());
  let sum = 0;
  for (let key = 0; key <= keys; key++) sum += Number(await client.send('COUNTER.GET', `c:${key}`));
  expect(sum).toBe(5 * add.ok);
}, 300_000);
