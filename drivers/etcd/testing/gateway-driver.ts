// The etcd driver with the JSON gateway as its transport, for tests that take a driver without settings.
import type { Driver } from '../../../bench/config/driver.js';
import { etcdDriver } from '../etcd.js';

export const etcdGatewayDriver: Driver = {
  ...etcdDriver,
  name: 'etcd gateway',
  open: (workerId, options) =>
    etcdDriver.open!(workerId, { ...options, settings: { ...options.settings, transport: 'gateway' } }),
};
