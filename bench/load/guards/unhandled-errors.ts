// Keeps a thread alive when a custom driver leaves an error unhandled, such as the `error` event of a socket.
import { reasonOf } from '../../../platform/rkv-error.js';
import { thrownAt } from '../../../platform/thrown-at.js';

const listeners = new Set<(description: string) => void>();
const fatal = new Set<unknown>();

/** Marks an error that is not the driver's, so that it still ends the thread. Returns the error. */
export function asFatal(error: unknown): unknown {
  fatal.add(error);
  return error;
}

/**
 * Reports uncaught exceptions and unhandled rejections, and returns an unsubscribe function. The thread survives later
 * ones too, because a driver's sockets can outlive its sessions.
 */
export function onUnhandledError(listener: (description: string) => void): () => void {
  if (!process.listeners('uncaughtException').includes(report)) process.on('uncaughtException', report);
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function report(error: unknown): void {
  if (fatal.has(error)) throw error;
  const place = thrownAt(error);
  for (const listener of listeners)
    listener(place === undefined ? reasonOf(error) : `${reasonOf(error)} (${place})`);
}
