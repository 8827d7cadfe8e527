// Helpers for testing built-in drivers with `driverLedger`, which compares rkv's counts with the store's.
// Exports the public suite, its building blocks for custom scenarios, and a way to start HAProxy in front of
// a store.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, missingProgram, startStore, type TestStore } from '../../bench/testing/stores.js';

export { driverLedger, ledgerProblems, runLedger } from '../conformance/ledger.js';

/** The reason to skip tests that need HAProxy, or undefined if it is installed. */
export const haproxyMissing: string | undefined = missingProgram('haproxy', '-v');

/**
 * Starts HAProxy in front of a loopback port. HAProxy's retries are turned off, because they would repeat
 * requests without rkv knowing.
 */
export async function startHaproxy(storePort: number, mode: 'tcp' | 'http' = 'tcp'): Promise<TestStore> {
  const port = await freePort();
  const folder = await mkdtemp(join(tmpdir(), 'rkv-haproxy-'));
  const file = join(folder, 'haproxy.cfg');
  const lines = [
    'global',
    '  maxconn 256',
    '  nbthread 1',
    'listen store',
    `  mode ${mode}`,
    `  bind 127.0.0.1:${port}`,
    '  retries 0',
    ...['connect', 'client', 'server'].map((phase) => `  timeout ${phase} 60s`),
    `  server store 127.0.0.1:${storePort}`,
  ];
  await writeFile(file, `${lines.join('\n')}\n`);
  try {
    return await startStore(port, 'haproxy', ['-db', '-f', file]);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
