// The entry point of a load thread: runs the load of its first message, and communicates over the thread's own port.
import { parentPort } from 'node:worker_threads';
import { type ServedLoad, serveLoad } from './serve-load.js';

parentPort!.once('message', (given: Pick<ServedLoad, 'plan' | 'line'>) =>
  serveLoad({ ...given, ownsThread: true, port: parentPort!, abandon: () => process.exit() }),
);
