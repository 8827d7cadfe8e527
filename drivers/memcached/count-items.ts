// Counts the items of a memcached pool before a run writes to it. memcached cannot list its keys reliably, so `--clean-up`
// reads and deletes them one by one.
import {
  type Driver,
  type DriverOptions,
  type StoreMaintenance,
  ticketFailed,
  ticketOk,
} from '../../bench/config/driver.js';

const itemsLine = /^STAT curr_items (\d+)/;

/**
 * Opens a regular session of the driver, so that counting uses the same credentials and TLS settings as the
 * load.
 */
export async function openItemCount(
  openTicketed: NonNullable<Driver['openTicketed']>,
  options: DriverOptions,
): Promise<StoreMaintenance> {
  const noSlots = { buffers: [], start: new Int32Array(1), end: new Int32Array(1) };
  let items = 0;
  let resolve: (count: number | undefined) => void = () => {};
  const session = await openTicketed({
    options: { ...options, connections: 'shared' },
    workers: 1,
    // A command without a key goes to every server.
    operations: [{ name: 'stats', kind: 'get', commands: [[['stats']]] }],
    keys: noSlots,
    values: noSlots,
    keyIntegers: new Float64Array(1),
    failure: () => ticketFailed,
    arrived: () => {},
    settled: () => {},
    observe: (_, source, start, end) => {
      items += Number(itemsLine.exec(source.toString('latin1', start, end))?.[1] ?? 0);
    },
    complete: (_, result) => resolve(result === ticketOk ? items : undefined),
  });
  return {
    countKeys: () =>
      new Promise((settle) => {
        resolve = settle;
        items = 0;
        session.submit(0, 0);
        session.flush();
      }),
    close: () => session.close(),
  };
}
