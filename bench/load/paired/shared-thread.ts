// The entry point of a load thread that several loads share. Each load has a port of its own, and behaves on
// it like an ordinary load thread. The main thread decides whose slice is next.
import { type MessagePort, parentPort } from 'node:worker_threads';
import type { LoadPlan } from '../load-plan.js';
import type { TimerLine } from '../precise-timer.js';
import { serveLoad } from '../serve-load.js';
import { SliceGate } from './slice-gate.js';

export type ToSharedThread =
  | {
      kind: 'open';
      id: number;
      sides: number;
      plan: LoadPlan;
      port: MessagePort;
      line: TimerLine | undefined;
    }
  | { kind: 'slice'; id: number; untilUs: number };

/** Sent on a load's port when its slice has ended and nothing is in flight. */
export interface PausedMessage {
  kind: 'paused';
  nowUs: number;
}

const gates = new Map<number, SliceGate>();

parentPort!.on('message', (message: ToSharedThread) => {
  if (message.kind === 'slice') {
    gates.get(message.id)?.runUntil(message.untilUs);
    return;
  }
  const { id, sides, plan, port, line } = message;
  const onPaused = (nowUs: number): void =>
    port.postMessage({ kind: 'paused', nowUs } satisfies PausedMessage);
  const gate = new SliceGate({ workers: plan.workerIds.length, sides }, onPaused);
  gates.set(id, gate);
  port.once('close', () => {
    gates.delete(id);
    line?.port.close();
  });
  const { clock, probe } = gate;
  void serveLoad({ plan, port, line, ownsThread: true, abandon: () => port.close(), gate, clock, probe });
});
