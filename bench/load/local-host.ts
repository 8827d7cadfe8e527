// Runs load threads on this machine, and gives them their timer and their say in V8's compiler.

import { MessageChannel } from 'node:worker_threads';
import { leavesNoCore, needsTimerThread } from './choose-pacing.js';
import { CompilerVote, compileLate, isSlowLoad } from './late-compiling.js';
import type { LoadPlan, ToLoadThread } from './load-plan.js';
import type { LoadHost } from './load-threads.js';
import { type LoadThread, openWorker } from './load-worker.js';
import { type TimerLine, timerThread } from './precise-timer.js';
import { ResourceProbe } from './resource-probe.js';

export const localHost = hostOf((plan, line) =>
  'object' in plan.driver ? openInThisThread(plan, line) : openWorker(plan, line),
);

/** Returns a host on this machine whose threads come from `open`. */
export function hostOf(open: (plan: LoadPlan, line: TimerLine | undefined) => LoadThread): LoadHost {
  return {
    startDelayMs: 25,
    openThread: (plan) => {
      const line = needsTimerThread(plan) ? timerThread.open() : undefined;
      const thread = open(plan, line);
      if (line !== undefined) thread.once('exit', () => timerThread.close(line));
      // V8's setting applies to the whole process, and so to the other groups too.
      if (plan.machine?.hasFastLoad === undefined ? isSlowLoad(plan) : !plan.machine.hasFastLoad)
        thread.on('message', ({ kind }) => {
          // Wait until the thread is ready, because preparing a load needs the optimizing compiler.
          if (kind === 'ready') thread.once('exit', compileLate());
        });
      const vote = new CompilerVote({ mayStop: leavesNoCore(plan) });
      thread.on('message', (message) => {
        if (message.kind === 'window') vote.onWindow(message);
        else if (message.kind === 'finished') vote.end();
      });
      thread.once('exit', () => vote.end());
      return thread;
    },
    watch: (options) => new ResourceProbe(options),
  };
}

/**
 * Runs the load in the current thread, behind the same `LoadThread` interface as a worker thread. This is
 * needed for a driver object, which cannot be sent to another thread.
 */
function openInThisThread(plan: LoadPlan, line: TimerLine | undefined): LoadThread {
  const { port1: port, port2: loadPort } = new MessageChannel();
  const gone = new Promise<void>((resolve) => port.once('close', resolve));
  // Imported here, since the main thread does not need it otherwise.
  void import('./serve-load.js').then(({ serveLoad }) =>
    serveLoad({ plan, port: loadPort, line, ownsThread: false, abandon: () => loadPort.close() }),
  );
  return {
    postMessage: (message) => port.postMessage(message),
    on: (_, listener) => port.on('message', listener),
    once: (event: 'error' | 'exit', listener: (error: Error) => void) =>
      event === 'exit' ? gone.then(listener as () => void) : undefined,
    terminate: () => {
      port.postMessage({ kind: 'leave' } satisfies ToLoadThread);
      return gone;
    },
  };
}
