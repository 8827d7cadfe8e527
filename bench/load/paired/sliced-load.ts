// The main thread's side of loads that share their threads. To its run, a `SlicedLoad` is a `LoadHost` like
// any other. It withholds the messages "ready" and "finished", so that no run starts its timers, or writes its
// files and stops its store, while another one is being prepared or measured.
import type { LoadPlan, WindowReport } from '../load-plan.js';
import { hostOf, type LoadHost, type LoadProbe, type LoadThread } from '../load-threads.js';
import type { TimerLine } from '../precise-timer.js';
import type { SharedThreads, Slicing } from './shared-threads.js';

interface SlicedLoadOptions {
  shared: SharedThreads;
  threads: number;
  /** The number of loads that take turns. */
  sides: number;
  onWindow(window: WindowReport): void;
}

interface ThreadState {
  index: number;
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
    for (const thread of this.#threads) {
      if (thread.state !== 'paused' || thread.nowUs >= untilMs * 1000) continue;
      thread.state = 'running';
      this.#options.shared.startSlice(thread.index, this.#id, untilMs * 1000);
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
    const { shared, sides, onWindow } = this.#options;
    const thread: ThreadState = { index: plan.thread, state: 'opening', nowUs: 0 };
    this.#threads.push(thread);
    const onEvent: Slicing['onEvent'] = (event, deliver) => {
      if (event.kind === 'paused') {
        thread.state = 'paused';
        thread.nowUs = event.nowUs;
      } else if (event.kind === 'ready') {
        thread.state = 'ready';
        this.#afterRelease('ready', deliver);
      } else if (event.kind === 'finished' || event.kind === 'exit') {
        thread.state = 'over';
        this.#afterRelease('finished', deliver);
      } else {
        if (event.kind === 'window') onWindow(event);
        deliver();
      }
      this.#onChange();
    };
    return shared.open(plan, line, { id: this.#id, sides, onEvent });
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
