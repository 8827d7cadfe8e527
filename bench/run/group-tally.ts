// The totals of one client group: overall, and with and without each group that runs for a part of its time. It also
// translates the reports of the group's threads, which number only their own operations, to the run's list.
import { runAtOnce } from '../../platform/sliced-work.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { asideNames, type ClientGroup, hasServiceTimes, periodOf } from '../config/client-groups.js';
import { withoutSuccesses, withShiftedOperations } from '../faults/slice-timeline.js';
import {
  type OperationWindow,
  type PhaseReport,
  plannedMs,
  sampleNumbers,
  type WindowReport,
} from '../load/load-plan.js';
import { FineSeries, LatencyHistogram } from '../statistics/index.js';
import { CollectedWindow, WindowMerger } from './collected-window.js';
import { LoadTally, steadyToMs } from './load-tally.js';
import { RunTotals } from './run-totals.js';
import { isConstantLoad } from './success-watch.js';

type Period = ReturnType<typeof periodOf>;

/** The windows on one side of another group's start and end. `ms` is their length, summed over the threads. */
export interface Side {
  readonly totals: RunTotals;
  ms: number;
}

/** A period in which no group starts or ends. */
interface Stretch extends Period {
  readonly series: FineSeries;
  /** Whether every group that runs in it offers a constant load. */
  readonly isConstant: boolean;
}

export class GroupTally extends LoadTally {
  readonly group: ClientGroup;
  readonly beside: readonly {
    other: ClientGroup;
    during: Side;
    outside: Side;
    aftermath: Map<number, 'backlog' | 'in flight'>;
  }[];
  readonly stretches: readonly Stretch[];
  readonly #run: BenchPlan;
  readonly #runHasService: boolean;
  readonly #merger: WindowMerger;
  /** A thread that sends nothing still reports its placeholder operation. */
  readonly #unsent: number;

  constructor(group: ClientGroup, all: readonly ClientGroup[], run: BenchPlan) {
    const { plan, operations } = group;
    // Deliveries are no requests of the run, but they are all that a consumer does.
    const aside = plan.delivery === undefined ? asideNames(run) : [];
    const newTotals = () => new RunTotals(operations, hasServiceTimes(plan), aside);
    super(plan, newTotals());
    this.group = group;
    this.#run = run;
    this.#runHasService = hasServiceTimes(run);
    this.#unsent = group.role.isIdle ? 1 : 0;
    const own = periodOf(group);
    this.beside = all
      .filter((other) => overlap(periodOf(other), own) && !contains(periodOf(other), own))
      .map((other) => ({
        other,
        during: { totals: newTotals(), ms: 0 },
        outside: { totals: newTotals(), ms: 0 },
        aftermath: new Map(),
      }));
    this.stretches = stretchesOf({ fromMs: own.fromMs, toMs: steadyToMs(plan) }, all);
    const window = new CollectedWindow(operations.length, plan.mode.kind === 'rate');
    this.#merger = new WindowMerger(plan.threads, ({ fromMs, toMs, parts }) => {
      runAtOnce(window.take(fromMs, toMs, parts));
      this.countWindow(window, parts);
    });
  }

  /** `thread` counts within the run. Returns the report as a part of the whole run. */
  add(thread: number, given: WindowReport): WindowReport {
    const { operations, firstOperation, firstThread, isPartTime } = this.group;
    const report = moved(given, { by: -this.#unsent, length: operations.length, needsService: false });
    this.count(thread - firstThread, report);
    this.#merger.add(thread - firstThread, report);
    for (const { series } of this.stretches) series.add(report.fine);
    const boundaryMs = report.index * this.plan.reportIntervalMs;
    this.#addToSides(report, boundaryMs, thread);
    const slices = report.slices && withShiftedOperations(report.slices, firstOperation - this.#unsent);
    return {
      ...moved(report, {
        by: firstOperation,
        length: this.#run.operations.length,
        needsService: this.#runHasService,
      }),
      // The last operations of a group that ends early must not stretch the window of the others.
      toMs:
        report.isLast && boundaryMs < plannedMs(this.#run) ? Math.min(report.toMs, boundaryMs) : report.toMs,
      // A planned change of throughput is not the effect of a fault, but failures and stalls are.
      slices: slices && isPartTime ? withoutSuccesses(slices) : slices,
    };
  }

  /** Renumbers the operations of raw samples in place. */
  renumber(samples: Float64Array): void {
    for (let at = 0; at < samples.length; at += sampleNumbers)
      samples[at]! += this.group.firstOperation - this.#unsent;
  }

  flush(): void {
    this.#merger.flush();
  }

  /**
   * A window in which the other group starts or ends belongs to neither side, and so does the next one, in which the
   * operations in flight end. A backlog that the other group leaves behind counts as its effect.
   */
  #addToSides(report: WindowReport, boundaryMs: number, thread: number): void {
    const { reportIntervalMs } = this.plan;
    const own = periodOf(this.group);
    const fromMs = Math.max(own.fromMs, Math.floor(report.fromMs / reportIntervalMs) * reportIntervalMs);
    const window = { fromMs, toMs: Math.min(own.toMs, boundaryMs, report.toMs) };
    if (window.toMs <= window.fromMs) return;
    for (const { other, during, outside, aftermath } of this.beside) {
      const period = periodOf(other);
      const after = aftermath.get(thread);
      const isWith = overlap(period, window) || after === 'backlog';
      if (isWith) aftermath.set(thread, hasBacklog(report) ? 'backlog' : 'in flight');
      else aftermath.delete(thread);
      if (overlap(period, window) ? !contains(period, window) : after === 'in flight') continue;
      const side = isWith ? during : outside;
      side.totals.add(report);
      side.ms += window.toMs - window.fromMs;
    }
  }
}

/** At a high rate, a few operations are overdue at any moment. */
const backlogShareMin = 0.1;

function hasBacklog({ schedule }: WindowReport): boolean {
  return schedule !== null && schedule.backlog > backlogShareMin * schedule.offered;
}

function overlap(a: Period, b: Period): boolean {
  return a.fromMs < b.toMs && b.fromMs < a.toMs;
}

function contains(outer: Period, inner: Period): boolean {
  return outer.fromMs <= inner.fromMs && inner.toMs <= outer.toMs;
}

function stretchesOf(own: Period, all: readonly ClientGroup[]): Stretch[] {
  const changes = all.map(periodOf).flatMap(({ fromMs, toMs }) => [fromMs, toMs]);
  const edges = [own.fromMs, ...new Set(changes.filter((ms) => ms > own.fromMs && ms < own.toMs))];
  return edges
    .sort((a, b) => a - b)
    .map((fromMs, index) => {
      const period = { fromMs, toMs: edges[index + 1] ?? own.toMs };
      const running = all.filter((group) => overlap(periodOf(group), period));
      // A late group has no warm-up in which its ramp-up could pass.
      const isRamping = ({ role, plan: { mode } }: ClientGroup): boolean =>
        mode.kind === 'max' && (role.startMs ?? -Infinity) + (mode.rampUpMs ?? 0) > fromMs;
      const isConstant = running.every((group) => isConstantLoad(group.plan) && !isRamping(group));
      return { ...period, series: new FineSeries(period), isConstant };
    });
}

const noLatencies = new LatencyHistogram().encode();
const noOperations: OperationWindow = {
  ...{ ok: 0, missing: 0, failed: 0, units: 0, retried: 0, dropped: 0 },
  ...{ latencies: noLatencies, service: null, failures: [] },
};

/** Moves the operations `by` places in a list of `length` operations. */
function moved(
  report: WindowReport,
  { by, length, needsService }: { by: number; length: number; needsService: boolean },
): WindowReport {
  const phase = ({ operations, errors, lags }: PhaseReport): PhaseReport => ({
    operations: Array.from({ length }, (_, index) => {
      const one = operations[index - by] ?? noOperations;
      return needsService && one.service === null ? { ...one, service: one.latencies } : one;
    }),
    errors: errors.map((error) => ({ ...error, operation: error.operation + by })),
    lags,
  });
  return { ...report, measured: phase(report.measured), outside: report.outside && phase(report.outside) };
}
