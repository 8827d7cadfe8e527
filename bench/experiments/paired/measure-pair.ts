// Measures one pair: a fresh run of every side, with all stores up at once and the same load threads taking
// turns between them. There may be more than two sides. Each run is an ordinary one, so it announces its
// writes, preloads, judges itself and cleans up as usual.
import { freemem } from 'node:os';
import type { SharedThreads } from '../../load/paired/shared-threads.js';
import { SlicedLoad, type Turn } from '../../load/paired/sliced-load.js';
import type { RunOutcome } from '../../run/measured-run.js';
import { formatMetric } from '../../statistics/index.js';
import { Xoshiro128 } from '../../statistics/random/xoshiro128.js';
import type { Pinning } from '../../stores/pin-cores.js';
import type { Series, SeriesRun } from '../series/series.js';
import { allCpus, pinStores } from './pin-pair.js';
import { sameServerReason } from './slice-obstacle.js';
import { type SlicedRun, SlicedSide } from './sliced-side.js';
import { chooseSliceMs, slicedPlan, sliceEnds, sliceMsMin, watchedGroups } from './timetable.js';

export interface PairOptions {
  readonly series: Pick<Series, 'run' | 'signal'>;
  /** Their plans must have no `sliceObstacle`. */
  readonly sides: readonly SeriesRun[];
  readonly shared: SharedThreads;
  /** Counts the pairs from 0. It decides which side starts first, and seeds the order of the slices. */
  readonly index: number;
  /** Whether the second half of each run is one long slice. */
  readonly hasLongSlice: boolean;
  /** Set if the user insists on slices, which are then used however slow the store is. */
  readonly isForced?: boolean;
}

export interface Pair {
  /** In the order of the sides. */
  readonly runs: readonly SlicedRun[];
  readonly sliceMs: number;
  readonly longSliceMs: number | undefined;
}

export type PairOutcome =
  | ({ readonly kind: 'measured' } & Pair)
  /** `reason` completes the sentence "rkv uses whole runs, because ...". */
  | { readonly kind: 'unsuitable'; readonly reason: string }
  | { readonly kind: 'interrupted' };

/** The next store starts only if this many times the memory of the largest so far is available. */
const memoryFactor = 1.25;

/** Rejects with the error of a run, after all runs have cleaned up. */
export async function measurePair(options: PairOptions): Promise<PairOutcome> {
  const pair = new RunningPair(options);
  let sliced: number | string | undefined;
  try {
    sliced = await pair.measure();
  } finally {
    pair.end(typeof sliced === 'number');
    await pair.settled();
  }
  const runs = await pair.runs();
  if (typeof sliced === 'string') return { kind: 'unsuitable', reason: sliced };
  if (sliced === undefined || runs === undefined) return { kind: 'interrupted' };
  if (runs.some(({ results }) => results.run.end === 'all-workers-stopped'))
    return { kind: 'unsuitable', reason: 'the keys run out before the duration ends' };
  return { kind: 'measured', runs, sliceMs: sliced, longSliceMs: pair.longSliceMs };
}

class RunningPair {
  readonly longSliceMs: number | undefined;
  readonly #options: PairOptions;
  readonly #planned: readonly SeriesRun[];
  readonly #sides: readonly SlicedSide[];
  readonly #outcomes = new Map<SlicedSide, Promise<RunOutcome | undefined>>();
  readonly #cancel = new AbortController();
  readonly #random: Xoshiro128;
  readonly #longFromMs: number;
  #pinning: Pinning | undefined;

  constructor(options: PairOptions) {
    const { sides, shared, index, hasLongSlice } = options;
    this.#options = options;
    this.#planned = sides.map((side) => ({ ...side, plan: slicedPlan(side.plan) }));
    const { warmUpMs, durationMs, randomSeed } = this.#planned[0]!.plan;
    this.longSliceMs = hasLongSlice ? durationMs / 2 : undefined;
    const longFromMs = warmUpMs + durationMs - (this.longSliceMs ?? 0);
    this.#longFromMs = longFromMs;
    this.#sides = this.#planned.map(
      ({ plan }) => new SlicedSide({ plan, shared, sides: sides.length, longFromMs }),
    );
    this.#random = new Xoshiro128([randomSeed[0], randomSeed[1], randomSeed[2] + index]);
  }

  /** Resolves with the slice length, with the reason against slices, or with undefined if a run ended early. */
  async measure(): Promise<number | string | undefined> {
    const sides = this.#sides;
    // The stores start one after the other, so that their preloads do not compete.
    for (const turn of sides.keys()) {
      const neededBytes = memoryFactor * Math.max(...sides.map((side) => side.startedBytes));
      if (neededBytes > (process.availableMemory?.() ?? freemem()))
        return 'the stores do not fit in memory together';
      if (!(await this.#unlessEnded(this.#start((turn + this.#options.index) % sides.length))))
        return undefined;
    }
    const pids = sides.flatMap((side) => side.pids);
    if (new Set(pids).size < pids.length) return sameServerReason;
    if (!(await this.#unlessEnded(Promise.all(sides.map(({ load }) => load.begin()))))) return undefined;
    return this.#alternate();
  }

  end(isComplete: boolean): void {
    if (!isComplete) this.#cancel.abort();
    if (this.#pinning !== undefined) this.#options.shared.pin(allCpus(this.#pinning));
    for (const { load } of this.#sides) load.end();
  }

  async settled(): Promise<void> {
    await Promise.allSettled(this.#outcomes.values());
  }

  /** Resolves with undefined unless every side has a complete run. */
  async runs(): Promise<SlicedRun[] | undefined> {
    const outcomes = await Promise.all(this.#sides.map((side) => this.#outcomes.get(side)));
    if (outcomes.includes(undefined)) return undefined;
    return this.#sides.map((side, index) => side.conclude(outcomes[index]!));
  }

  #start(index: number): Promise<void> {
    const { series } = this.#options;
    const side = this.#sides[index]!;
    const outcome = series.run(this.#planned[index]!, {
      signal: AbortSignal.any([series.signal, this.#cancel.signal]),
      slices: {
        host: side.load.host,
        unmeasuredHost: this.#options.shared.unmeasuredHost,
        onStore: (store) => side.findProcesses(store),
      },
    });
    this.#outcomes.set(side, outcome);
    return side.load.opened();
  }

  /** Resolves with false if a run ends first, which it does after an error or an interruption. */
  #unlessEnded(step: Promise<unknown>): Promise<boolean> {
    const ended = [...this.#outcomes.values()].map((outcome) =>
      Promise.allSettled([outcome]).then(() => false),
    );
    return Promise.race([step.then(() => true), ...ended]);
  }

  async #alternate(): Promise<number | string> {
    const sides = this.#sides;
    const { warmUpMs, durationMs, reportIntervalMs } = this.#planned[0]!.plan;
    for (const side of sides) side.mark('from');
    await SlicedLoad.run(this.#rounds(sliceEnds(0, warmUpMs, sliceMsMin)).flat());
    const latencyMs = Math.max(...sides.map((side) => side.latencyMs));
    // One slow warm-up in a later pair is no reason to give up the pairs so far.
    const mayRefuse = this.#options.index === 0 && this.#options.isForced !== true;
    const sliceMs = chooseSliceMs(reportIntervalMs, latencyMs) ?? (mayRefuse ? undefined : reportIntervalMs);
    if (sliceMs === undefined)
      return `a latency of ${formatMetric(latencyMs, 'p50')} is too high for slices of this --duration`;
    this.#pin();
    for (const side of sides) side.mark('from');
    for (const rounds of watchedGroups(
      this.#rounds(sliceEnds(warmUpMs, this.#longFromMs, sliceMs)),
      sliceMs,
    )) {
      await SlicedLoad.run(rounds.slice(0, -1).flat());
      await this.#runWatched(rounds.at(-1)!, sliceMs);
    }
    for (const side of sides) side.mark('short');
    await SlicedLoad.run(this.#rounds([warmUpMs + durationMs]).flat());
    for (const side of sides) side.mark('all');
    return sliceMs;
  }

  #pin(): void {
    const stores = this.#sides.map((side) => side.warmStore);
    this.#pinning = pinStores(stores, this.#planned[0]!.plan.threads);
    if (this.#pinning !== undefined) this.#options.shared.pin(this.#pinning.generator);
  }

  /** Measures what each store does during the slices of the others. */
  async #runWatched(round: readonly Turn[], sliceMs: number): Promise<void> {
    for (const turn of round) {
      const watches = this.#sides.filter(({ load }) => load !== turn.load).map((side) => side.watchOutside());
      await SlicedLoad.run([turn]);
      for (const stop of watches) stop();
    }
    for (const side of this.#sides) side.countWatched(sliceMs);
  }

  /** In each round, every side has one turn. */
  #rounds(endsMs: Iterable<number>): Turn[][] {
    return Array.from(endsMs, (untilMs) => this.#shuffled().map(({ load }) => ({ load, untilMs })));
  }

  #shuffled(): SlicedSide[] {
    const left = [...this.#sides];
    return this.#sides.flatMap(() => left.splice(this.#random.next() % left.length, 1));
  }
}
