// Starts twemproxy in front of Redis or memcached servers on loopback.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, missingProgram, startStore, type TestStore } from '../../bench/testing/stores.js';

/** The reason to skip tests that need twemproxy, or undefined if it is installed. */
export const twemproxyMissing: string | undefined = missingProgram('nutcracker', '-V');

/** The proxy shards by ketama with MD5. */
export async function startTwemproxy(
  protocol: 'redis' | 'memcached',
  ports: readonly number[],
): Promise<TestStore> {
  const port = await freePort();
  const folder = await mkdtemp(join(tmpdir(), 'rkv-twemproxy-'));
  const file = join(folder, 'twemproxy.yml');
  const lines = [
    'pool:',
    `  listen: 127.0.0.1:${port}`,
    `  redis: ${protocol === 'redis'}`,
    '  hash: md5',
    '  distribution: ketama',
    '  servers:',
    ...ports.map((server) => `   - 127.0.0.1:${server}:1`),
  ];
  await writeFile(file, `${lines.join('\n')}\n`);
  try {
    return await startStore(port, 'nutcracker', [
      '-c',
      file,
      '-a',
      '127.0.0.1',
      '-s',
      String(await freePort()),
    ]);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
