// The entry point of a load thread. It runs the load described by its first message and reports to its
// parent.
import { parentPort } from 'node:worker_threads';
import { useRoutes } from '../../drivers/wire/routes.js';
import { type ServedLoad, serveLoad } from './serve-load.js';

parentPort!.once('message', (given: Pick<ServedLoad, 'plan' | 'line'>) => {
  useRoutes(given.plan.routes);
  return serveLoad({ ...given, ownsThread: true, port: parentPort!, abandon: () => process.exit() });
});
