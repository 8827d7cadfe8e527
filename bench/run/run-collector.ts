// Collects the load threads' windows. Complete windows go to the files and sinks, and running totals are kept
// for the verdict and the live view.

import { SlicedWork, type Steps } from '../../platform/sliced-work.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { SliceTimeline } from '../faults/index.js';
import { plannedMs, type ThreadReport, type WindowReport } from '../load/load-plan.js';
import { BusyShares, LoopDelays, measuredShare } from '../load/resource-probe.js';
import type { RunWatch } from '../report/live/run-watch.js';
import { type LiveSinks, windowFigures } from '../report/sinks/index.js';
import {
  historyMax,
  type LiveOperation,
  type LiveState,
  type LiveWindow,
} from '../report/terminal/live-block.js';
import { FineSeries, LatencyHistogram, latencyStatistics, type SilenceWatch } from '../statistics/index.js';
import { CollectedWindow, limitedShare, type MergedWindow, WindowMerger } from './collected-window.js';
import type { RunFiles } from './run-files.js';
import { RunTotals } from './run-totals.js';
import { SuccessWatch } from './success-watch.js';

type LiveFigures = Pick<LiveState, 'opsPerSecond' | 'operations' | 'schedule'>;

/** Delays of the load threads in the measured phase. */
interface GeneratorHealth extends Pick<ThreadReport, 'gcPauses' | 'gcMs' | 'gcMaxMs'> {
  loopDelays: LoopDelays;
  /**
   * Time in the measured phase during which a due operation waited for a worker, averaged over the threads.
   */
  limitedMs: number;
  /** Operations that were due and had not started when the measured phase ended. */
  backlog: number;
  busyShares: BusyShares;
}

export class RunCollector {
  readonly totals: RunTotals;
  /** Samples of the measured phase until the first fault, after which the load is not expected to be steady. */
  readonly series: FineSeries;
  readonly silences: SilenceWatch;
  /** Fine-grained counts for measuring faults. Empty in a run without faults. */
  readonly timeline = new SliceTimeline();
  readonly health: GeneratorHealth = {
    loopDelays: new LoopDelays(),
    gcPauses: 0,
    gcMs: 0,
    gcMaxMs: 0,
    limitedMs: 0,
    backlog: 0,
    busyShares: new BusyShares(),
  };
  /** The end of the last complete window, in milliseconds since the start. */
  endMs = 0;
  readonly #plan: BenchPlan;
  readonly #names: readonly string[];
  readonly #merger: WindowMerger;
  readonly #window: CollectedWindow;
  readonly #files: RunFiles;
  readonly #sinks: LiveSinks | undefined;
  readonly #watcher: RunWatch | undefined;
  readonly #successes: SuccessWatch;
  readonly #spread = new LatencySpread();
  readonly #work = new SlicedWork();
  #live: LiveFigures;
  readonly #history: LiveWindow[] = [];
  #startedMs = 0;

  constructor(plan: BenchPlan, files: RunFiles, sinks?: LiveSinks, watch?: RunWatch) {
    this.#watcher = watch;
    this.#plan = plan;
    this.#files = files;
    this.#sinks = sinks?.isEmpty === false ? sinks : undefined;
    const names = plan.operations.map(({ name }) => name);
    this.#names = names;
    const isOpen = plan.mode.kind === 'rate';
    this.totals = new RunTotals(names, isOpen || plan.retries.max > 0);
    const steadyToMs = Math.min(
      plan.warmUpMs + plan.durationMs,
      ...plan.faults.slice(0, 1).map(({ atMs }) => atMs),
    );
    this.series = new FineSeries({ fromMs: plan.warmUpMs, toMs: steadyToMs });
    this.#successes = new SuccessWatch(plan);
    this.silences = this.#successes.silences;
    this.#merger = new WindowMerger(plan.threads, (window) => this.#work.begin(this.#complete(window)));
    this.#window = new CollectedWindow(names.length, isOpen);
    this.#live = {
      opsPerSecond: 0,
      operations: names.map((name) => ({ name, opsPerSecond: 0, p50Ms: undefined, p99Ms: undefined })),
      schedule: undefined,
    };
  }

  /** `startedMs` is the run's start time on the `performance.now()` clock. */
  begin(startedMs: number): void {
    this.#startedMs = startedMs;
  }

  add(thread: number, report: WindowReport): void {
    this.totals.add(report);
    this.#watch(thread, report);
    if (report.slices !== null) this.timeline.add(report.slices);
    this.#files.thread(thread, report.toMs, report.thread);
    this.#merger.add(thread, report);
  }

  /** Completes the remaining windows, including those of a thread that died. */
  flush(): void {
    this.#merger.flush();
    this.#work.finish();
  }

  /** How much of the measured phase has elapsed, in milliseconds. */
  get measuredMs(): number {
    const { warmUpMs, durationMs, coolDownMs } = this.#plan;
    // Without a cool-down, the phase lasts until its last operation completes.
    const toMs = coolDownMs > 0 ? Math.min(this.endMs, warmUpMs + durationMs) : this.endMs;
    return Math.max(0, toMs - warmUpMs);
  }

  liveState(): LiveState {
    const { reportIntervalMs, warmUpMs, durationMs } = this.#plan;
    const elapsedMs = Math.max(0, performance.now() - this.#startedMs);
    const isOver = elapsedMs >= warmUpMs + durationMs;
    return {
      phase:
        elapsedMs < warmUpMs ? 'warm-up' : isOver && this.#plan.coolDownMs > 0 ? 'cool-down' : 'measuring',
      latencies: this.#spread.counts(),
      durationMs: plannedMs(this.#plan),
      elapsedMs,
      nextWindowMs: (Math.floor(this.endMs / reportIntervalMs) + 1) * reportIntervalMs,
      errors: this.totals.failed,
      ...this.#live,
      history: this.#history,
    };
  }

  #watch(index: number, report: WindowReport): void {
    const { health } = this;
    const { thread, schedule } = report;
    const share = measuredShare(this.#plan, report);
    if (share === 0) return;
    health.loopDelays.add(thread, report.toMs - report.fromMs);
    health.gcPauses += thread.gcPauses;
    health.gcMs += thread.gcMs;
    health.gcMaxMs = Math.max(health.gcMaxMs, thread.gcMaxMs);
    health.busyShares.add(index, thread.busyShare, share * (report.toMs - report.fromMs));
    if (schedule === null) return;
    health.limitedMs += (limitedShare(report) * share * (report.toMs - report.fromMs)) / this.#plan.threads;
  }

  *#complete({ fromMs, toMs, parts }: MergedWindow): Steps {
    const window = this.#window;
    window.take(fromMs, toMs, parts);
    yield;
    this.endMs = toMs;
    if (window.schedule !== undefined && measuredShare(this.#plan, window) > 0)
      this.health.backlog = window.schedule.backlog;
    this.#live = liveOf(this.#plan, window);
    const { opsPerSecond, operations } = this.#live;
    this.#history.push({ opsPerSecond, p99Ms: operations.map(({ p99Ms }) => p99Ms) });
    if (this.#history.length > historyMax) this.#history.shift();
    yield;
    if (measuredShare(this.#plan, window) > 0) this.#spread.add(window);
    for (const { fine } of parts) this.series.add(fine);
    this.#successes.add(window, parts);
    yield;
    yield* this.#files.window(window, this.totals.errors);
    this.#sinks?.window(windowFigures(this.#names, window));
    yield;
    this.#watcher?.window(window);
  }
}

function liveOf(plan: BenchPlan, { fromMs, toMs, operations, schedule }: CollectedWindow): LiveFigures {
  const seconds = Math.max(toMs - fromMs, 1) / 1000;
  const shown = operations.map(({ ok, latencies }, index): LiveOperation => {
    const statistics = latencyStatistics(latencies);
    return {
      name: plan.operations[index]!.name,
      opsPerSecond: ok / seconds,
      p50Ms: statistics?.p50,
      p99Ms: statistics?.p99,
    };
  });
  return {
    opsPerSecond: shown.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0),
    operations: shown,
    schedule:
      schedule === undefined
        ? undefined
        : { offeredPerSecond: schedule.offered / seconds, backlog: schedule.backlog },
  };
}

/** The latency distribution of the measured phase. It is computed on demand, at most once per window. */
class LatencySpread {
  readonly #all = new LatencyHistogram();
  #counts: ReadonlyMap<number, number> | undefined;

  add({ operations }: CollectedWindow): void {
    for (const { latencies } of operations) this.#all.merge(latencies);
    this.#counts = undefined;
  }

  counts(): ReadonlyMap<number, number> {
    this.#counts ??= this.#all.stepCounts();
    return this.#counts;
  }
}
