// Starts memcached for tests, and queries it without the driver.
import type { SpawnOptions } from 'node:child_process';
import { connect } from 'node:net';
import { freePort, missingProgram, startStore, type TestStore } from '../../../bench/testing/stores.js';

export const memcachedMissing: string | undefined = missingProgram('memcached', '-V');

/** memcached refuses to run as root. */
const user = process.getuid?.() === 0 ? ['-u', 'nobody'] : [];

export async function startMemcached(
  flags: readonly string[] = [],
  options: SpawnOptions = {},
): Promise<TestStore> {
  const port = await freePort();
  return startStore(
    port,
    'memcached',
    ['-p', String(port), '-l', '127.0.0.1', '-U', '0', ...user, ...flags],
    options,
  );
}

/** Returns the reply to one text command. */
export async function askMemcached(port: number, command: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(`${command}\r\nquit\r\n`);
  return (await socket.toArray()).join('').trimEnd();
}

export async function statisticOf(port: number, name: string): Promise<number> {
  return Number(new RegExp(`^STAT ${name} (\\d+)`, 'm').exec(await askMemcached(port, 'stats'))![1]);
}
