// The main thread's side of loads that share their threads. To its run, a `SlicedLoad` is a `LoadHost` like
// any other. It withholds the messages "ready" and "finished", so that no run starts its timers, or writes its
// files and stops its store, while another one is being prepared or measured.
import { EventEmitter } from 'node:events';
import { MessageChannel, type Worker } from 'node:worker_threads';
import type { FromLoadThread, LoadPlan, WindowReport } from '../load-plan.js';
import { hostOf, type LoadHost, type LoadProbe, type LoadThread } from '../load-threads.js';
import { startWorker } from '../load-worker.js';
import type { TimerLine } from '../precise-timer.js';
import type { PausedMessage, ToSharedThread } from './shared-thread.js';

/** A load that has not closed its port this long after it was told to leave has blocked its thread. */
const leaveMsMax = 1500;

/** The threads of a series of sliced loads. They outlive each load, so that their code stays compiled. */
export class SharedThreads {
  readonly #workers = new Map<number, Worker>();
  #loads = 0;

  worker(thread: number): Worker {
    const known = this.#workers.get(thread);
    if (known !== undefined) return known;
    const worker = startWorker(new URL('./shared-thread.js', import.meta.url)).setMaxListeners(0);
    // The loads report an error. Without one, the next load starts a new thread.
    worker.on('error', () => {}).once('exit', () => this.#workers.delete(thread));
    this.#workers.set(thread, worker);
    return worker;
  }

  nextId(): number {
    return this.#loads++;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#workers.values()].map((worker) => worker.terminate()));
  }
}

interface SlicedLoadOptions {
  shared: SharedThreads;
  threads: number;
  /** The number of loads that take turns. */
  sides: number;
  onWindow(window: WindowReport): void;
}

interface ThreadState {
  worker: Worker;
  state: 'opening' | 'ready' | 'running' | 'paused' | 'over';
  nowUs: number;
}

export class SlicedLoad {
  readonly host: LoadHost;
  readonly #options: SlicedLoadOptions;
  readonly #id: number;
  readonly #threads: ThreadState[] = [];
  readonly #withheld: Record<'ready' | 'finished', (() => void)[] | undefined> = { ready: [], finished: [] };
  #onChange = (): void => {};

  constructor(options: SlicedLoadOptions) {
    this.#options = options;
    this.#id = options.shared.nextId();
    const local = hostOf((plan, line) => this.#open(plan, line));
    this.host = {
      ...local,
      sharedBy: options.sides,
      watch: (own) => shareOf(local.watch(own), options.sides),
    };
  }

  /** Resolves when every thread has connected to the store, or has failed to. */
  opened(): Promise<void> {
    return this.#until(({ state }) => state !== 'opening');
  }

  /** Lets the run start. Resolves when its loops wait for their first slice. */
  begin(): Promise<void> {
    this.#release('ready');
    return this.#until(isResting);
  }

  /** Runs the load until its own clock shows `untilMs`. Does nothing if an earlier slice went past that time. */
  runUntil(untilMs: number): Promise<void> {
    const message: ToSharedThread = { kind: 'slice', id: this.#id, untilUs: untilMs * 1000 };
    for (const thread of this.#threads) {
      if (thread.state !== 'paused' || thread.nowUs >= message.untilUs) continue;
      thread.state = 'running';
      thread.worker.postMessage(message);
    }
    return this.#until(isResting);
  }

  /** Lets the run finish. */
  end(): void {
    this.#release('finished');
  }

  #until(holds: (thread: ThreadState) => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#onChange = () => {
        if (this.#threads.length === this.#options.threads && this.#threads.every(holds)) resolve();
      };
      this.#onChange();
    });
  }

  #release(kind: 'ready' | 'finished'): void {
    const waiting = this.#withheld[kind] ?? [];
    this.#withheld[kind] = undefined;
    for (const deliver of waiting) deliver();
  }

  #open(plan: LoadPlan, line: TimerLine | undefined): LoadThread {
    const { shared, sides } = this.#options;
    const worker = shared.worker(plan.thread);
    const { port1: port, port2 } = new MessageChannel();
    const opening: ToSharedThread = { kind: 'open', id: this.#id, sides, plan, port: port2, line };
    worker.postMessage(opening, line === undefined ? [port2] : [port2, line.port]);
    const thread: ThreadState = { worker, state: 'opening', nowUs: 0 };
    this.#threads.push(thread);
    const events = new EventEmitter();
    const onError = (error: Error): void => {
      if (events.listenerCount('error') > 0) events.emit('error', error);
    };
    worker.once('error', onError);
    port.on('message', (message: FromLoadThread | PausedMessage) => this.#receive(thread, message, events));
    const closed = new Promise<void>((resolve) => port.once('close', resolve)).then(() => {
      thread.state = 'over';
      this.#onChange();
      this.#afterRelease('finished', () => {
        worker.off('error', onError);
        events.emit('exit');
      });
    });
    return Object.assign(events, {
      postMessage: (message: unknown) => port.postMessage(message),
      terminate: async () => {
        port.postMessage({ kind: 'leave' });
        const blocked = setTimeout(() => void worker.terminate(), leaveMsMax);
        await closed;
        clearTimeout(blocked);
      },
    });
  }

  #receive(thread: ThreadState, message: FromLoadThread | PausedMessage, events: EventEmitter): void {
    const deliver = (): void => void events.emit('message', message);
    if (message.kind === 'paused') {
      thread.state = 'paused';
      thread.nowUs = message.nowUs;
    } else if (message.kind === 'ready' || message.kind === 'finished') {
      thread.state = message.kind === 'ready' ? 'ready' : 'over';
      this.#afterRelease(message.kind, deliver);
    } else {
      if (message.kind === 'window') this.#options.onWindow(message);
      deliver();
    }
    this.#onChange();
  }

  #afterRelease(kind: 'ready' | 'finished', deliver: () => void): void {
    if (this.#withheld[kind]?.push(deliver) === undefined) deliver();
  }
}

/** The process works for all loads, so each is charged an equal share of its CPU time. */
function shareOf(probe: LoadProbe, sides: number): LoadProbe {
  return {
    start: (startedMs) => probe.start(startedMs),
    stop: async () => {
      const totals = await probe.stop();
      return { ...totals, cpuUs: totals.cpuUs / sides };
    },
  };
}

function isResting({ state }: ThreadState): boolean {
  return state === 'paused' || state === 'over';
}
