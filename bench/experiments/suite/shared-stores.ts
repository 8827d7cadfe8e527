// The processes that the loads of a suite share. Each load is an ordinary pair of runs that borrows them.
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { ExitCode } from '../../../platform/exit-codes.js';
import { RkvError, reasonOf } from '../../../platform/rkv-error.js';
import { type BenchPlan, startsStore } from '../../config/bench-plan.js';
import { groupPlans, threadsOf } from '../../config/client-groups.js';
import { isPaced } from '../../load/dispatch-load.js';
import { mayBeInProcess } from '../../load/in-process.js';
import { SharedThreads } from '../../load/paired/shared-threads.js';
import { servedPlan } from '../../run/run-bench.js';
import { withMaintenance } from '../../run/store-data/inspect-store.js';
import { canListKeys } from '../../run/store-data/store-data.js';
import { groupOf } from '../../statistics/metric.js';
import { startStore } from '../../stores/start-store.js';
import type { StartedStore } from '../../stores/started-store.js';
import { measurePair, ownThreadsOf, type Pair } from '../paired/measure-pair.js';
import { pinStores } from '../paired/pin-pair.js';
import type { Series, SeriesRun } from '../series/series.js';
import { type Isolation, isolateLoad } from './isolate-load.js';
import { loadDurationMsMin, type SuiteLoad, type SuitePlan } from './plan-suite.js';

/** A `trial` is as short as possible, and gives no sample. `long` adds a slice as long as all short ones together. */
type VisitKind = 'trial' | 'short' | 'long';

export interface VisitRequest {
  readonly kind: VisitKind;
  /** Counts the load's pairs. */
  readonly index: number;
  /** Multiplies the load's duration. */
  readonly stretch: number;
}

export type Visit =
  | ({ readonly kind: 'measured' } & Pair)
  | { readonly kind: 'error'; readonly side: number; readonly reason: string }
  | { readonly kind: 'unsuitable' | 'impossible'; readonly reason: string }
  | { readonly kind: 'interrupted' };

export class SharedStores {
  /** The product and version of each side, once it is known. */
  readonly versions: (string | null)[] = [];
  readonly #series: Series;
  readonly #signal: AbortSignal;
  readonly #suite: SuitePlan;
  /** The load with the most workers decides how many connections the stores must allow. */
  readonly #widest: readonly SeriesRun[];
  readonly #shared = new SharedThreads();
  #ownThreads: readonly SharedThreads[] | undefined;
  #stores: (StartedStore | undefined)[] = [];
  readonly #listsKeys: boolean[] = [];
  /** The cores that each side used in the trial of each load. */
  readonly #usedCores: number[][] = [[], []];
  #starts = 0;

  /** `signal` must include that of the series. */
  constructor(series: Series, suite: SuitePlan, signal: AbortSignal) {
    this.#signal = signal;
    this.#series = series;
    this.#suite = suite;
    const workers = ({ sides }: SuiteLoad): number =>
      groupPlans(sides[0]!.plan).reduce((sum, load) => sum + load.concurrentWorkers, 0);
    this.#widest = suite.loads.reduce((most, load) => (workers(load) > workers(most) ? load : most)).sides;
  }

  /** Rejects if a store does not start, or if keys remain in a running one. */
  async visit(load: SuiteLoad, request: VisitRequest): Promise<Visit> {
    const { kind } = request;
    const signal = this.#signal;
    if (this.#stores.length === 0 && !signal.aborted)
      await this.#start(kind).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    if (signal.aborted) return { kind: 'interrupted' };
    const isolations = this.#isolate(load);
    const impossible = isolations.find((one) => one.kind === 'impossible');
    if (impossible !== undefined) return impossible;
    const { visit, isClean } = await this.#measure(load, request);
    if (visit.kind === 'measured' && kind === 'trial') this.#learn(visit);
    const crashed = this.#stores.findIndex((store) => store !== undefined && store.lost.length > 0);
    if (!isClean || crashed >= 0 || this.needsRestart(load)) await this.#stopStores();
    return crashed < 0 ? visit : { kind: 'error', side: crashed, reason: 'the store stopped unexpectedly' };
  }

  needsRestart(load: SuiteLoad): boolean {
    return this.#isolate(load).some(({ kind }) => kind === 'restart');
  }

  /** Returns the load's runs with their cleanup. They also work by themselves. */
  runsOf(load: SuiteLoad): SuiteLoad['sides'] {
    return this.#isolate(load).map((isolation, side) => {
      if (isolation.kind === 'impossible') throw new RkvError(`${load.name} ${isolation.reason}`);
      return { ...load.sides[side]!, plan: isolation.plan };
    });
  }

  /** The next visit gets new processes, and new threads for custom drivers. */
  async endPair(): Promise<void> {
    await Promise.all([this.#stopStores(), ...(this.#ownThreads ?? []).map((threads) => threads.close())]);
    this.#ownThreads = undefined;
  }

  async close(): Promise<void> {
    await Promise.all([this.endPair(), this.#shared.close()]);
  }

  #isolate({ sides }: SuiteLoad): Isolation[] {
    const { isBuiltIn } = this.#suite;
    return sides.map((side, at) => isolateLoad(side, { isBuiltIn, listsKeys: this.#listsKeys[at] ?? false }));
  }

  async #start(kind: VisitKind): Promise<void> {
    const sides = this.#widest;
    const order = this.#starts++ % 2 === 0 ? [...sides.keys()] : [...sides.keys()].reverse();
    for (const at of order) {
      const side = sides[at]!;
      const signal = this.#signal;
      const warn = (line: string): void => this.#series.warnOnce(line);
      this.#stores[at] = await startStore({
        plan: side.plan,
        signal,
        note: () => {},
        warn,
        mayGetFaults: false,
      });
      this.#listsKeys[at] ??= await listsKeys(side, this.#stores[at]);
    }
    // An in-process store gets new threads for each load, which are what holds its data.
    if (!sides.some(({ plan, found }) => mayBeInProcess(plan, found.driver)))
      this.#ownThreads ??= ownThreadsOf(sides);
    if (kind === 'trial') return;
    const threads = Math.max(...this.#suite.loads.map((load) => threadsOf(load.sides[0]!.plan)));
    const pinning = pinStores(
      this.#stores.map((store, side) => ({ store, usedCores: upperQuartile(this.#usedCores[side]!) })),
      threads,
    );
    if (pinning !== undefined)
      for (const one of [this.#shared, ...(this.#ownThreads ?? [])]) one.pin(pinning.generator);
  }

  async #stopStores(): Promise<void> {
    const stores = this.#stores;
    this.#stores = [];
    await Promise.all(stores.map((store) => store?.stop()));
  }

  #learn({ runs }: Pair): void {
    for (const [side, { results, short }] of runs.entries()) {
      const { product, version } = results.store ?? {};
      this.versions[side] ??= version ? `${product ?? ''} ${version}`.trim() : null;
      const { cpuUs = 0, seconds = 1 } = short.store?.totals ?? {};
      this.#usedCores[side]!.push(cpuUs / 1e6 / seconds);
    }
  }

  async #measure(load: SuiteLoad, request: VisitRequest): Promise<{ visit: Visit; isClean: boolean }> {
    const sides = this.runsOf(load).map((side) => ({
      ...side,
      plan: timed(side.plan, request),
    }));
    const needsSizes = load.metrics?.some((metric) => groupOf(metric) === 'store-size') === true;
    const errors = new Map<number, unknown>();
    const leftovers = new Map<number, string>();
    const run: Series['run'] = (side, choices) => {
      const at = sides.findIndex(({ label }) => label === side.label);
      const store = this.#stores[at];
      const borrowed = {
        store,
        asksStore:
          needsSizes || store === undefined || process.platform !== 'linux' || this.versions.length === 0,
        onLeftovers: (problem: string) => void leftovers.set(at, problem),
      };
      const outcome = this.#series.run(side, {
        ...choices,
        note: () => {},
        slices: { ...choices!.slices!, borrowed },
      });
      return outcome.catch((error: unknown) => void errors.set(at, error));
    };
    const pair = await measurePair({
      series: { run, signal: this.#signal },
      sides,
      index: request.index,
      shared: this.#shared,
      ownThreads: this.#ownThreads,
      hasLongSlice: request.kind === 'long',
      isForced: true,
      skipsPinning: true,
      // A trial's slices must let a store use all of its cores.
      hasBriefSlices: request.kind !== 'trial' && sides.length > 1 && sides.every(suitsBriefSlices),
    });
    for (const [at, problem] of leftovers)
      if (!startsStore(sides[at]!.plan))
        throw new RkvError(
          `${sides[at]!.label}: the cleanup after ${load.name} failed (${problem}); delete the keys that begin with ${this.#suite.keyPrefix}`,
          { exitCode: ExitCode.incomplete },
        );
    return { visit: errors.size > 0 ? failedVisit(errors) : pair, isClean: leftovers.size === 0 };
  }
}

function suitsBriefSlices({ plan, found }: SeriesRun): boolean {
  return threadsOf(plan) === 1 && !groupPlans(plan).some(isPaced) && !mayBeInProcess(plan, found.driver);
}

/** A single thread seems to be several in a few trials, for example while it is being compiled. */
function upperQuartile(values: readonly number[]): number {
  return values.toSorted((a, b) => b - a)[values.length >> 2] ?? 0;
}

function timed(plan: BenchPlan, { kind, stretch }: VisitRequest): BenchPlan {
  if (kind === 'trial')
    return { ...plan, durationMs: Math.max(loadDurationMsMin, plan.durationMs / 4), warmUpMs: 0 };
  return { ...plan, durationMs: (kind === 'long' ? 2 : 1) * stretch * plan.durationMs };
}

/** The subclasses of RkvError, such as a full disk or a changed program, are not the fault of a store. */
function failedVisit(errors: ReadonlyMap<number, unknown>): Visit {
  for (const error of errors.values()) if (Object.getPrototypeOf(error) !== RkvError.prototype) throw error;
  const side = Math.min(...errors.keys());
  return { kind: 'error', side, reason: reasonOf(errors.get(side)).replace('; nothing was measured', '') };
}

async function listsKeys(side: SeriesRun, store: StartedStore | undefined): Promise<boolean> {
  try {
    const [plan] = groupPlans(await servedPlan(side, store));
    return await withMaintenance({ plan: plan!, driver: side.found.driver }, async (opened) =>
      canListKeys(opened),
    );
  } catch (error) {
    throw error instanceof ConfigurationError ? error : new RkvError(`${side.label}: ${reasonOf(error)}`);
  }
}
