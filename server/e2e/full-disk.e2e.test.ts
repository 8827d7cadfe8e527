/** A server whose disk is full, on a small one in memory, which only root may mount. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { RkvClient } from '../index.js';
import { startTestServer, until } from '../testing/test-server.js';

const sizeBytes = 40 * 2 ** 20;

const endings: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
});

/** Where a small disk is mounted until the test ends; undefined if none may be. */
function smallDisk(): string | undefined {
  const path = mkdtempSync(join(tmpdir(), 'rkv-full-disk-'));
  const isMounted =
    spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes}`, 'tmpfs', path]).status === 0;
  endings.push(() => {
    if (isMounted) spawnSync('umount', ['-l', path]);
    rmSync(path, { recursive: true, force: true });
  });
  return isMounted ? path : undefined;
}

async function start(directory: string, ports: { clientPort?: number; linkPort?: number } = {}) {
  const server = await startTestServer({ ...ports, data: { directory }, cluster: { clusterId: 'full' } });
  const client = await RkvClient.connect({ host: '127.0.0.1', port: server.clientPort });
  const stop = async () => {
    client.close();
    await server.stop();
  };
  endings.push(() => stop().catch(() => undefined));
  return { server, client, stop };
}

describe('a server on a full disk', () => {
  it('starts and serves what it has, and takes writes as soon as there is room', async (context) => {
    const disk = smallDisk();
    if (disk === undefined) context.skip('no disk in memory may be mounted here');
    const directory = join(disk!, 'data');
    const first = await start(directory);
    const value = 'v'.repeat(10_000);
    await Promise.all(Array.from({ length: 300 }, (_, i) => first.client.put(`key${i}`, `${value}${i}`)));
    const filler = join(disk!, 'filler');
    expect(() => writeFileSync(filler, Buffer.alloc(sizeBytes))).toThrow('ENOSPC');
    await first.stop();

    const { clientPort, linkPort } = first.server;
    const { server, client } = await start(directory, { clientPort, linkPort });
    expect(server.log).toContainEqual(expect.objectContaining({ event: 'storage-full', operations: 300 }));
    const seen = async () =>
      (await Promise.all(Array.from({ length: 300 }, (_, i) => client.get(`key${i}`)))).map((found) =>
        found.value?.toString(),
      );
    const expected = Array.from({ length: 300 }, (_, i) => `${value}${i}`);
    expect(await seen()).toEqual(expected);
    await expect(client.put('new', 'v')).rejects.toThrow(/refused the write/);

    rmSync(filler);
    await until('room for writes', () =>
      client.put('new', 'v').then(
        () => true,
        () => false,
      ),
    );
    expect(await seen()).toEqual(expected);
  });
});
