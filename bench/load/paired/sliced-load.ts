// The main thread's side of loads that share their threads. To its run, a `SlicedLoad` is a `LoadHost` like
// any other. It withholds "ready" until all loads can begin, and everything after it until all have ended. No
// run therefore starts its timers, writes its files or stops its store while another is prepared or measured.
import type { LoadPlan, WindowReport } from '../load-plan.js';
import { hostOf, type LoadHost, type LoadProbe } from '../load-threads.js';
import type { LoadThread } from '../load-worker.js';
import type { TimerLine } from '../precise-timer.js';
import type { SharedThreads, Slicing } from './shared-threads.js';

interface SlicedLoadOptions {
  shared: SharedThreads;
  threads: number;
  /** The number of loads that take turns. */
  sides: number;
  /** Receives each window at once. */
  onWindow(window: WindowReport): void;
}

interface ThreadState {
  state: 'opening' | 'ready' | 'running' | 'paused' | 'over';
}

/** A load runs until its own clock shows `untilMs`, unless an earlier slice went past that time. */
export interface Turn {
  readonly load: SlicedLoad;
  readonly untilMs: number;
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

  /**
   * Runs the turns in order. A single thread switches between them itself, because a thread that sleeps between
   * slices often wakes on another core, which makes slices much noisier. Several threads must wait for each other.
   */
  static async run(turns: readonly Turn[]): Promise<void> {
    if (turns.length === 0) return;
    const { shared, threads } = turns[0]!.load.#options;
    for (const batch of threads === 1 ? [turns] : turns.map((turn) => [turn])) {
      const loads = [...new Set(batch.map(({ load }) => load))];
      const slices = batch.map(({ load, untilMs }) => ({ id: load.#id, untilUs: untilMs * 1000 }));
      for (const thread of loads.flatMap((load) => load.#threads))
        if (thread.state === 'paused') thread.state = 'running';
      for (let thread = 0; thread < threads; thread++) shared.startSlices(thread, slices);
      await Promise.all(loads.map((load) => load.#until(isResting)));
    }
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
    const thread: ThreadState = { state: 'opening' };
    this.#threads.push(thread);
    const onEvent: Slicing['onEvent'] = (event, deliver) => {
      if (event.kind === 'paused') {
        if (thread.state !== 'over') thread.state = 'paused';
      } else if (event.kind === 'ready') {
        thread.state = 'ready';
        this.#afterRelease('ready', deliver);
      } else if (event.kind === 'finished' || event.kind === 'exit') {
        thread.state = 'over';
        this.#afterRelease('finished', deliver);
      } else if (event.kind === 'window') {
        onWindow(event);
        this.#afterRelease('finished', deliver);
      } else {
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
