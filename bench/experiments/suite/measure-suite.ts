// Measures a suite pair by pair. The first pair is a trial of every load: it finds the commands that a side rejects,
// compiles rkv's own code, and shows how many cores the stores use.
import { counted } from '../../../results/format.js';
import { pairsMin } from '../../statistics/paired/decide-effect.js';
import { Xoshiro128 } from '../../statistics/random/xoshiro128.js';
import { defaultMaxTime } from '../paired/compare-in-slices.js';
import type { Pair } from '../paired/measure-pair.js';
import type { Series } from '../series/series.js';
import { nextLoads, type Outlook } from './decide-loads.js';
import {
  type Judgement,
  judgeError,
  judgeLoad,
  judgeSupport,
  type SuiteRules,
  withoutSamples,
} from './judge-load.js';
import type { SuiteLoad } from './plan-suite.js';
import type { SharedStores, Visit, VisitRequest } from './shared-stores.js';

export interface MeasuredLoad {
  readonly load: SuiteLoad;
  readonly judgement: Judgement;
}

interface SuiteRequest {
  readonly loads: readonly SuiteLoad[];
  readonly stores: Pick<SharedStores, 'visit' | 'endPair' | 'needsRestart'>;
  readonly rules: SuiteRules;
  /** Whether the signal ends the suite after --max-time. */
  readonly hasDeadline: boolean;
}

/** Without --max-time, a suite gets at least this many pairs, because a failure among many loads needs about ten. */
const defaultPairsMin = 20;
/** A load that has fewer operations in a run doubles its duration, up to a limit. */
const operationsWanted = 100;
const stretchMax = 16;

export async function measureSuite(
  series: Pick<Series, 'note' | 'signal'>,
  { loads, stores, rules, hasDeadline }: SuiteRequest,
): Promise<MeasuredLoad[]> {
  const startedMs = performance.now();
  const all = loads.map((load) => new LoadProgress(load, rules));
  const random = new Xoshiro128(loads[0]!.sides[0]!.plan.randomSeed);
  series.note(`Trying ${counted(loads.length, 'load')} ...`);
  for (let pair = 0, next = all; next.length > 0; pair++, next = nextLoads(all)) {
    // What a load leaves in a process, such as a grown heap, must not always reach the same later load.
    const ordered = next
      .map((one) => ({ one, place: random.next(), isLast: Number(stores.needsRestart(one.load)) }))
      .sort((a, b) => a.isLast - b.isLast || a.place - b.place);
    for (const { one } of ordered) {
      const visit = await stores.visit(one.load, one.request(pair === 0));
      if (series.signal.aborted) return all;
      one.add(visit, pair === 0);
    }
    await stores.endPair();
    const elapsedMs = performance.now() - startedMs;
    if (pair > 0) series.note(progressLine(pair, all, elapsedMs));
    if (!hasDeadline && elapsedMs > defaultMaxTime.ms && pair >= defaultPairsMin) break;
  }
  return all;
}

class LoadProgress implements MeasuredLoad {
  readonly load: SuiteLoad;
  judgement = withoutSamples('undecided');
  readonly #rules: SuiteRules;
  #pairs: Pair[] = [];
  #stretch = 1;
  /** Whether the baseline has shown that it has the load's commands. */
  #isSupported = false;

  constructor(load: SuiteLoad, rules: SuiteRules) {
    this.load = load;
    this.#rules = rules;
  }

  get outlook(): Outlook {
    return this.judgement.outlook;
  }

  request(isTrial: boolean): VisitRequest {
    const isLong = this.load.sides.length === 1 || this.judgement.wantsLongSlice;
    const index = this.#pairs.length;
    // Preparing a load takes about as long as measuring it, so a noisy one gains more from longer runs.
    const isNoisy =
      index >= pairsMin && Math.min(this.outlook.pairsToFail, this.outlook.pairsToPass) > index + pairsMin;
    const stretch = Math.max(this.#stretch, isNoisy && !isLong ? 2 : 1);
    return { kind: isTrial ? 'trial' : isLong ? 'long' : 'short', index, stretch };
  }

  #judgePair(pair: Pair, isTrial: boolean): Judgement {
    const fewest = Math.min(...pair.runs.map(({ short: { total } }) => total.ok + total.failed));
    const isLongest = this.#stretch === stretchMax;
    if (fewest < operationsWanted && !isLongest && !isTrial) this.#stretch *= 2;
    // A slow store or a busy machine can use up a brief run in its warm-up.
    if (fewest === 0)
      return isLongest
        ? withoutSamples('undecided', 'no operation ended in time; raise --duration')
        : this.judgement;
    const unsupported = judgeSupport(this.load, pair, !this.#isSupported);
    this.#isSupported = true;
    if (unsupported !== undefined || isTrial) return unsupported ?? this.judgement;
    this.#pairs.push(pair);
    return judgeLoad(this.load, this.#pairs, this.#rules);
  }

  add(visit: Visit, isTrial: boolean): void {
    this.judgement = this.#judge(visit, isTrial);
    if (this.outlook.state !== 'open') this.#pairs = [];
  }

  #judge(visit: Visit, isTrial: boolean): Judgement {
    switch (visit.kind) {
      case 'measured':
        return this.#judgePair(visit, isTrial);
      case 'error':
        return judgeError(this.load, visit, !this.#isSupported);
      case 'impossible':
        return withoutSamples('skipped', visit.reason);
      case 'unsuitable':
        return withoutSamples('undecided', visit.reason);
      case 'interrupted':
        return withoutSamples('undecided', 'a run ended before it was measured');
    }
  }
}

function progressLine(pair: number, loads: readonly LoadProgress[], elapsedMs: number): string {
  const after = `after ${Math.round(elapsedMs / 1000)} s`;
  if (loads[0]!.load.sides.length === 1) return `Round ${pair} ended ${after}`;
  const counts = (['failed', 'passed', 'open'] as const).map(
    (state) => `${loads.filter(({ outlook }) => outlook.state === state).length} ${state}`,
  );
  return `Pair ${pair}: ${counts.join(', ')} ${after}`;
}
