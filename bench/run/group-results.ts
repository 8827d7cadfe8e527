// The parts of results.json that only client groups have.
import type { GroupResults, SteadyState } from '../../results/schema.js';
import { startsStore } from '../config/bench-plan.js';
import { steadyStateOf } from '../statistics/index.js';
import { capacities, type MachineReading } from '../stores/probes/machine-watch.js';
import type { GroupTally, Side } from './group-tally.js';

/**
 * Tests each period in which no group starts or ends, so that a planned step is not taken for drift. Returns the first
 * test with a finding, or else the longest.
 */
export function groupSteadyState(
  { stretches, plan, endMs }: GroupTally,
  machine: readonly MachineReading[],
): SteadyState {
  const byLength = stretches.toSorted((a, b) => b.toMs - b.fromMs - (a.toMs - a.fromMs));
  const tests = byLength.map(({ series, isConstant, fromMs, toMs }) => {
    const readings = machine.filter(({ atMs }) => atMs <= toMs);
    const test = steadyStateOf({
      ...series.until(endMs),
      isConstant,
      machine: capacities(readings, { fromMs, countsOthers: startsStore(plan) }),
    });
    if (!test.stretch) return test;
    const offset = (fromMs - plan.warmUpMs) / 1000;
    const { fromSeconds, toSeconds } = test.stretch;
    return {
      ...test,
      stretch: { ...test.stretch, fromSeconds: fromSeconds + offset, toSeconds: toSeconds + offset },
    };
  });
  return (
    tests.find((test) => test.throughput?.isTrend || test.medianResponseTime?.isTrend || test.stretch) ??
    tests.find(({ notTested }) => notTested === null) ??
    tests[0]!
  );
}

export function besideOthers({ beside, group: { plan } }: GroupTally): GroupResults['beside'] {
  const statisticsOf = ({ totals, ms }: Side) => {
    const phase = { measuredSeconds: ms / 1000 / plan.threads, timeoutMs: plan.timeoutMs, unstarted: 0 };
    return ms === 0 ? null : totals.statistics(phase).total;
  };
  return beside.map(({ other, during, outside }) => ({
    group: other.name,
    with: statisticsOf(during),
    without: statisticsOf(outside),
  }));
}
