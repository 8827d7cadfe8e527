// Tells the user about a decision of a driver. Every worker of every load thread may make it, but it is printed once.
import { createHash } from 'node:crypto';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const dataKey = 'rkv: announcements';
const messagesMax = 64;

/** Holds the hash of each printed message. The main thread loads the driver first, so load threads inherit its memory. */
const memory = (getEnvironmentData(dataKey) as SharedArrayBuffer) ?? new SharedArrayBuffer(4 * messagesMax);
setEnvironmentData(dataKey, memory);
const printed = new Int32Array(memory);

export function announce(message: string): void {
  const hash = createHash('sha256').update(message).digest().readInt32LE() || 1;
  for (let slot = 0; slot < messagesMax; slot++) {
    const previous = Atomics.compareExchange(printed, slot, 0, hash);
    if (previous === hash) return;
    if (previous === 0) break;
  }
  console.error(message);
}
