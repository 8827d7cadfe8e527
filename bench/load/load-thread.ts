// The entry point of a load thread. It runs the load described by its first message and reports to its
// parent.
import { parentPort } from 'node:worker_threads';
import { useRoutes } from '../../drivers/wire/routes.js';
import { type ServedLoad, serveLoad } from './serve-load.js';

/** Time for the driver's last console output to reach the main thread. */
const outputMs = 100;

parentPort!.once('message', (given: Pick<ServedLoad, 'plan' | 'line'>) => {
  useRoutes(given.plan.routes);
  // A timer or a socket that the driver left open would keep the thread alive.
  parentPort!.once('close', () => setTimeout(() => process.exit(), outputMs).unref());
  return serveLoad({ ...given, ownsThread: true, port: parentPort!, abandon: () => process.exit() });
});
