// Starts the worker thread of a load. One may be started before its load is known, since it takes a while to load its code.
import { Worker } from 'node:worker_threads';
import { thrownAt } from '../thrown-at.js';
import type { LoadPlan } from './load-plan.js';
import type { TimerLine } from './precise-timer.js';
import type { ServedLoad } from './serve-load.js';

/**
 * V8's young generation in a load thread, which is collected when a third of it is full. Nearly nothing survives, so
 * each collection takes well below a millisecond. A higher value makes collections rarer and costs as much memory.
 */
const youngGenerationMb = 12;

let spare: Worker | undefined;

/**
 * Starts a thread for the next load to take. It has a copy of the environment as it is now. The function that is returned
 * ends it, unless it was taken.
 */
export function startSpareWorker(): () => Promise<void> {
  if (spare !== undefined) return async () => {};
  const worker = startWorker();
  const end = async (): Promise<void> => {
    if (spare !== worker) return;
    spare = undefined;
    await worker.terminate();
  };
  // The next load then starts a thread of its own, and reports the error.
  spare = worker.once('error', end);
  return end;
}

export function openWorker(plan: LoadPlan, line: TimerLine | undefined): Worker {
  const worker = spare ?? startWorker();
  spare = undefined;
  const load: Pick<ServedLoad, 'plan' | 'line'> = { plan, line };
  try {
    worker.postMessage(load, line === undefined ? [] : [line.port]);
  } catch (error) {
    void worker.terminate();
    throw error;
  }
  // Before all other listeners, which pass on the message alone.
  return worker.once('error', (error) => {
    const place = thrownAt(error);
    // An assignment would throw where the message is read-only.
    if (place !== undefined) Reflect.set(error, 'message', `${error.message} (${place})`);
  });
}

function startWorker(): Worker {
  return new Worker(new URL('./load-thread.js', import.meta.url), {
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb },
  });
}
