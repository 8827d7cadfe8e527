import { expect, test } from 'vitest';
import type { Driver, WorkerOptions } from '../../config/driver.js';
import { prepareRun } from '../../run/prepare-run.js';
import { DriverGuard } from './driver-guard.js';

type Use = (options: WorkerOptions) => unknown;

/** Opens a driver that makes no connection, and reads its options in `onOpen` and `onRun`. */
async function open(store: string, onOpen: Use, onRun: Use = () => {}): Promise<DriverGuard> {
  const driver: Driver = {
    name: 'mine',
    open(_, options) {
      onOpen(options);
      return {
        run() {
          onRun(options);
          return { kind: 'missing' };
        },
      };
    },
  };
  const { endpoints, driverOptions: settings } = (await prepareRun({ store }, {}, undefined, { driver }))
    .plan;
  const guard = new DriverGuard(
    driver,
    { endpoints, settings, connections: 'shared', timeoutMs: 1000, concurrentWorkers: 1 },
    false,
  );
  await guard.driver.open!(1, { ...guard.options, ownPuts: { add() {}, pick: () => undefined } });
  return guard;
}

const hostAndPort: Use = ({ endpoints }) => ({ ...endpoints[0] });

test.each([
  ['redis://127.0.0.1:1/5', 'database'],
  ['rediss://127.0.0.1:1', 'TLS'],
  ['mine+tls://127.0.0.1:1', 'TLS'],
  ['mine://app:s3cret@127.0.0.1:1', 'credentials'],
  ['redis://127.0.0.1:1?family=4', 'parameters'],
])('%s is refused unless the driver uses its %s', async (url, part) => {
  await expect(open(url, hostAndPort)).rejects.toThrow(`does not use the URL's ${part},`);
  await open(url, ({ endpoints }) => expect(endpoints[0]!.url).toBe(url));
  await open(url, ({ settings }) => ({ ...settings }));
  await open(url, hostAndPort, ({ endpoints }) => endpoints[0]!.url);
});

test.each(['127.0.0.1:1', 'mine://127.0.0.1:1/', 'redis://127.0.0.1:1/0'])(
  '%s needs only the host and port',
  async (store) => {
    await open(store, ({ endpoints }) => expect(endpoints).toEqual([{ host: '127.0.0.1', port: 1 }]));
  },
);

test.each(['redis://default:s3cret@127.0.0.1:1', 'redis://:s3cret@127.0.0.1:1'])(
  '%s names no user with other rights, so ignoring its password is only noted',
  async (url) => {
    expect((await open(url, ({ settings }) => settings.password)).mistakes).toEqual({});
    expect((await open(url, hostAndPort)).mistakes).toEqual({ ignoresPassword: true });
  },
);

test("an error of a client library is reported with the driver's name", async () => {
  const fail: Use = () => {
    throw new Error('Connection is closed.');
  };
  await expect(open('127.0.0.1:1', fail)).rejects.toThrow(
    'driver mine could not open a session: Connection is closed.',
  );
});
