// Prints a notice from a driver. Every worker of every load thread may announce the same message, but it is
// printed only once.
import { createHash } from 'node:crypto';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

const dataKey = 'rkv: announcements';
const messagesMax = 64;

/**
 * Shared memory with the hash of each printed message. The main thread loads the driver first and creates the
 * buffer, and load threads inherit it.
 */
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
