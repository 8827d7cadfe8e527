// The tutorial's last step: its driver with its own settings, the raw CSV files, and a graph drawn from one of them.
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { startLocalCluster } from '../../server/index.js';
import { runRkv, startRkv, withFolder } from '../testing/run-rkv.js';

const driver = fileURLToPath(new URL('../../docs/examples/tutorial-driver.mjs', import.meta.url));
const short = ['--max-operations', '300', '--no-charts', '--quiet'];

test('the ported driver runs with its settings functions, and flags override them', async () => {
  const server = await startLocalCluster({ nodes: 1, ringSize: 8 });
  try {
    await withFolder(async (folder) => {
      const args = ['bench', 'run', '--driver', driver, '--workers', '3', ...short];
      const { code, stderr } = await startRkv(args, folder, {
        RKV_PORT: String(server.members[0]!.clientPort),
      }).ended;
      expect([code, stderr]).toEqual([0, '']);
      const { run, config, total } = JSON.parse(
        await readFile(join(folder, 'tests/current/results.json'), 'utf8'),
      );
      expect([run.plannedSeconds, config.concurrentWorkers, total.ok]).toEqual([60, 3, 300]);
    });
  } finally {
    await server.stop();
  }
});

test('a run on the bundled cluster leaves the raw files unless --no-raw is given', async () => {
  await withFolder(async (folder) => {
    const current = join(folder, 'results/current');
    const rawFiles = async (...flags: string[]) => {
      const { code } = await runRkv(['bench', 'run', '--nodes', '1', ...short, ...flags], folder);
      expect(code).toBe(0);
      return (await readdir(current)).filter((name) => name.endsWith('_single.csv')).sort();
    };
    expect(await rawFiles('--no-raw')).toEqual([]);
    expect(await rawFiles()).toEqual(['get-own-puts_single.csv', 'get_single.csv', 'put_single.csv']);
    const drawn = await runRkv(
      ['charts', 'latency', 'put', join(current, 'put_single.csv'), 'put.png'],
      folder,
    );
    expect(drawn.code, drawn.stderr).toBe(0);
    expect(existsSync(join(folder, 'put.png'))).toBe(true);
  });
});
