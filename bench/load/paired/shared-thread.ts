// The entry point of a load thread that several loads share. Each load has a port of its own, and behaves on
// it like an ordinary load thread. The main thread decides whose slice is next.
import { type MessagePort, parentPort } from 'node:worker_threads';
import type { LoadPlan } from '../load-plan.js';
import type { TimerLine } from '../precise-timer.js';
import { serveLoad } from '../serve-load.js';
import { SliceGate } from './slice-gate.js';

export type ToSharedThread =
  /** Without `turns`, the load runs freely. */
  | {
      kind: 'open';
      plan: LoadPlan;
      port: MessagePort;
      line: TimerLine | undefined;
      turns: { id: number; sides: number } | undefined;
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
  const { plan, port, line, turns } = message;
  const served = { plan, port, line, ownsThread: true, abandon: () => port.close() };
  port.once('close', () => line?.port.close());
  if (turns === undefined) return void serveLoad(served);
  const onPaused = (nowUs: number): void =>
    port.postMessage({ kind: 'paused', nowUs } satisfies PausedMessage);
  const gate = new SliceGate({ workers: plan.workerIds.length, sides: turns.sides }, onPaused);
  gates.set(turns.id, gate);
  port.once('close', () => gates.delete(turns.id));
  void serveLoad({ ...served, gate, clock: gate.clock, probe: gate.probe });
});
