// One side of one pair: its load, and what it did in short slices, in its long slice and between its slices.
import type { Results } from '../../../results/schema.js';
import type { BenchPlan } from '../../config/bench-plan.js';
import { threadsOf } from '../../config/client-groups.js';
import type { WindowReport } from '../../load/load-plan.js';
import type { SharedThreads } from '../../load/paired/shared-threads.js';
import { SlicedLoad } from '../../load/paired/sliced-load.js';
import type { RunOutcome } from '../../run/measured-run.js';
import { PhaseTotals } from '../../run/phase-totals.js';
import { LatencyHistogram, latencyStatistics } from '../../statistics/index.js';
import { listeningProcesses } from '../../stores/listening-processes.js';
import { ServerMemory } from '../../stores/probes/process-memory.js';
import { busiestThreads, ServerUsage, type ThreadTimes } from '../../stores/probes/process-usage.js';
import type { StartedStore } from '../../stores/started-store.js';
import type { WarmStore } from './pin-pair.js';

/** An ordinary run with a folder of its own, whose load ran in slices. */
export interface SlicedRun extends RunOutcome {
  /** The run's results with only the operations of its short slices, or of its long one. */
  readonly short: Results;
  readonly long: Results | undefined;
  /** The store's CPU time during the other sides' short slices, per time in its own, if rkv sees its processes. */
  readonly outsideShare: number | undefined;
  /** The CPU time of the store's busiest thread, per time in its short slices, if rkv sees its processes. */
  readonly threadShare?: number | undefined;
}

interface SlicedSideOptions {
  plan: BenchPlan;
  shared: SharedThreads;
  sides: number;
  /** Set if the sides differ only in their drivers. A running store then serves all of them. */
  isClient: boolean;
  /** When the long slice begins. It is the end of the run if there is none. */
  longFromMs: number;
}

/** A process at a URL is not the whole store if the store itself reports this many times its CPU time. */
const reportedFactorMax = 2;

export class SlicedSide {
  readonly load: SlicedLoad;
  readonly #options: SlicedSideOptions;
  readonly #short: Phase;
  readonly #long: Phase;
  readonly #warmUpLatencies = new LatencyHistogram();
  readonly #usage = new ServerUsage();
  #pids: readonly number[] = [];
  #store: StartedStore | undefined;
  readonly #cpuUs = { from: 0, outside: 0, short: 0, all: 0 };
  #watchedMs = 0;
  #threadsFrom: ThreadTimes = new Map();
  #busiestUs = 0;

  constructor(options: SlicedSideOptions) {
    const { plan, shared, sides } = options;
    this.#options = options;
    this.#short = new Phase(plan);
    this.#long = new Phase(plan);
    this.load = new SlicedLoad({
      shared,
      sides,
      threads: threadsOf(plan),
      onWindow: (thread, window) => this.#add(thread, window),
    });
  }

  /** `store` is undefined unless rkv started it. */
  findProcesses(store: StartedStore | undefined): void {
    this.#store = store;
    this.#pids =
      store?.pids() ?? (this.#options.isClient ? [] : listeningProcesses(this.#options.plan.endpoints));
  }

  get pids(): readonly number[] {
    return this.#pids;
  }

  /** The memory of a store that rkv started, or 0. */
  get startedBytes(): number {
    return this.#store === undefined ? 0 : new ServerMemory().read(this.#pids);
  }

  /** The median service time of the warm-up, or 0 if no operation succeeded. */
  get latencyMs(): number {
    return latencyStatistics(this.#warmUpLatencies)?.p50 ?? 0;
  }

  /** Call this after the warm-up, with a mark 'from' before it. */
  get warmStore(): WarmStore {
    const usedCores = (this.#readCpuUs() - this.#cpuUs.from) / 1000 / this.#options.plan.warmUpMs;
    return { store: this.#store, usedCores };
  }

  /** Reads the store's CPU time at the start of a phase, at the end of the short slices, or at the end of the run. */
  mark(edge: 'from' | 'short' | 'all'): void {
    const { cpuUs = 0, threads = new Map() } = this.#usage.read(this.#pids) ?? {};
    this.#cpuUs[edge] = cpuUs - (edge === 'from' ? 0 : this.#cpuUs.from);
    if (edge === 'from') this.#threadsFrom = threads;
    if (edge === 'short') this.#busiestUs = busiestThreads(this.#threadsFrom, threads)[0]?.cpuUs ?? 0;
  }

  /** Counts the store's CPU time as outside its slices, until the returned function is called. */
  watchOutside(): () => void {
    const beforeUs = this.#readCpuUs();
    return () => {
      this.#cpuUs.outside += this.#readCpuUs() - beforeUs;
    };
  }

  /** Counts the side's own slice in a round that was watched. */
  countWatched(sliceMs: number): void {
    this.#watchedMs += sliceMs;
  }

  conclude({ results, folder }: RunOutcome): SlicedRun {
    const { outside, short: cpuUs, all } = this.#cpuUs;
    const isWhole =
      this.#store !== undefined || (results.store?.totals?.cpuUs ?? 0) <= reportedFactorMax * all;
    const isSeen = cpuUs > 0 && isWhole;
    const short = this.#short.resultsOf(results, isSeen ? cpuUs : undefined);
    return {
      results,
      folder,
      short: short ?? results,
      long: this.#long.resultsOf(results, undefined),
      outsideShare: isSeen && short ? outside / 1000 / this.#watchedMs : undefined,
      threadShare: isSeen && short ? this.#busiestUs / 1e6 / short.run.measuredSeconds : undefined,
    };
  }

  #readCpuUs(): number {
    return this.#usage.read(this.#pids)?.cpuUs ?? 0;
  }

  #add(thread: number, window: WindowReport): void {
    const { plan, longFromMs } = this.#options;
    if (window.fromMs >= plan.warmUpMs) {
      const hasLong = longFromMs < plan.warmUpMs + plan.durationMs;
      (hasLong && window.fromMs >= longFromMs ? this.#long : this.#short).add(thread, window);
      return;
    }
    for (const { latencies, service } of window.outside?.operations ?? [])
      this.#warmUpLatencies.mergeEncoded(service ?? latencies);
  }
}

/** The totals of some of a run's windows. */
class Phase {
  readonly #totals: PhaseTotals;
  #clientCpuUs = 0;

  constructor(plan: BenchPlan) {
    this.#totals = new PhaseTotals(plan);
  }

  add(thread: number, window: WindowReport): void {
    this.#totals.add(thread, window);
    const { processUs = 0, waitedUs = 0 } = window.thread.sliceCpu ?? {};
    // Every thread reads the CPU time of the whole process, in the same slices.
    this.#clientCpuUs += (thread === 0 ? processUs : 0) - waitedUs;
  }

  /** Returns undefined if no operation succeeded. Of the store's totals, only `cpuUs` is known for a phase. */
  resultsOf(results: Results, cpuUs: number | undefined): Results | undefined {
    if (this.#totals.ok === 0) return undefined;
    const phase = this.#totals.resultsOf(results);
    const unnamed = { label: '', product: null, version: null, settings: {}, started: false, pinning: null };
    return {
      ...phase,
      generator: { ...results.generator, cpuUsPerOp: this.#clientCpuUs / this.#totals.ok },
      store: {
        ...unnamed,
        ...results.store,
        totals: { seconds: phase.run.measuredSeconds, ...(cpuUs && { cpuUs }) },
      },
    };
  }
}
