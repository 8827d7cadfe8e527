// Checks what `--clean-up` relies on: a table driver finds and deletes the keys with a prefix, and no others.
import { expect } from 'vitest';
import type { Driver, DriverOptions, Outcome, StoreMaintenance } from '../../../bench/config/driver.js';

interface OpenDriver {
  run(operation: string, key: number | Buffer, value?: Buffer): Promise<Outcome>;
  close(): Promise<void>;
}

/** `open` is the conformance suite's `openDriver`. */
export async function checkMaintenance(
  open: (...given: [Driver, DriverOptions['endpoints'], DriverOptions['settings']]) => Promise<OpenDriver>,
  driver: Driver,
  endpoints: DriverOptions['endpoints'],
  settings: DriverOptions['settings'] = {},
): Promise<void> {
  const options: DriverOptions = {
    endpoints,
    connections: 'shared',
    timeoutMs: 5000,
    concurrentWorkers: 1,
    settings: { ...settings, table: 'kept_clean' },
  };
  const use = async <T>(work: (maintenance: StoreMaintenance) => Promise<T>): Promise<T> => {
    const maintenance = await driver.openMaintenance!(options);
    return work(maintenance).finally(() => maintenance.close());
  };
  const prefix = Buffer.from([98, 255]);
  // A missing table has no keys.
  await use(async (store) => {
    expect(store.place).toContain('kept_clean');
    expect(await store.findKeys!(prefix)).toEqual([]);
    expect(await store.deleteKeys!(prefix)).toBe(0);
  });
  const { run, close } = await open(driver, endpoints, options.settings);
  const inside = [prefix, Buffer.from([98, 255, 0]), Buffer.from([98, 255, 255, 255])];
  const outside = [Buffer.from([98]), Buffer.from([98, 254, 255]), Buffer.from([99])];
  for (const key of [...inside, ...outside])
    expect(await run('put', key, Buffer.from('x'))).toEqual({ kind: 'ok' });
  await use(async (store) => {
    expect(await store.findKeys!(prefix)).toEqual(inside);
    expect(await store.findKeys!(Buffer.from([98, 255, 1]))).toEqual([]);
    expect(await store.deleteKeys!(prefix)).toBe(inside.length);
    expect(await store.findKeys!(prefix)).toEqual([]);
  });
  for (const key of outside) expect(await run('get', key)).toMatchObject({ kind: 'ok' });
  await close();
}
