// Turns stacks into the time of each function, and finds the functions whose time differs between two sides.
import type { ProfiledFunction } from '../../../results/profile.js';
import { addTime, attribute, type Stacks, sumOf, totalNs } from '../../../results/stacks.js';
import { mean, meanInterval } from '../../statistics/significance.js';

/** Smaller functions have too few samples, and testing them would widen every interval. */
const shareMin = 0.003;

/** Returns the functions with the most time first. */
export function costliestFunctions(stacks: Stacks): ProfiledFunction[] {
  const callers = callersIn(stacks);
  const nsMin = shareMin * totalNs(stacks);
  return [...ownTimes(stacks)]
    .filter(([, ns]) => ns >= nsMin)
    .map(([name, ns]) => ({ name, caller: mainCaller(callers.get(name), ns), ns }))
    .sort((a, b) => b.ns - a.ns);
}

/**
 * Each side has one entry for each pair. This is the Benjamini-Hochberg procedure: the fewer functions are listed, the
 * wider their intervals. Equal sides therefore list nothing with the given confidence.
 */
export function changedFunctions(
  { baseline, candidate }: Record<'baseline' | 'candidate', readonly Stacks[]>,
  confidence: number,
): ProfiledFunction[] {
  // The choice of functions ignores the sides, so it does not bias the test.
  const tested = costliestFunctions(sumOf([...baseline, ...candidate]));
  const [before, after] = [baseline.map(ownTimes), candidate.map(ownTimes)];
  const callers = callersIn(sumOf([...candidate, sumOf(baseline, -1)], 1 / baseline.length));
  const estimate = ({ name }: ProfiledFunction, level: number) => {
    const times = after.map((pair) => pair.get(name) ?? 0);
    const changes = times.map((ns, pair) => ns - (before[pair]!.get(name) ?? 0));
    const change = { ns: mean(changes), ...meanInterval(changes, level) };
    return { name, caller: mainCaller(callers.get(name), change.ns), ns: mean(times), change };
  };
  for (let listed = tested; ; ) {
    const level = 1 - ((1 - confidence) * listed.length) / tested.length;
    const changed = listed
      .map((one) => estimate(one, level))
      .filter(({ change }) => change.low > 0 || change.high < 0);
    if (changed.length === listed.length) return changed.sort((a, b) => b.change.ns - a.change.ns);
    listed = changed;
  }
}

function ownTimes(stacks: Stacks): Map<string, number> {
  const times = new Map<string, number>();
  for (const [stack, ns] of stacks) addTime(times, attribute(stack).name, ns);
  return times;
}

/** Maps each library function to its time under each of the program's own functions. */
function callersIn(stacks: Stacks): Map<string, Map<string, number>> {
  const callers = new Map<string, Map<string, number>>();
  for (const [stack, ns] of stacks) {
    const { name, caller } = attribute(stack);
    if (caller === undefined) continue;
    if (!callers.has(name)) callers.set(name, new Map());
    addTime(callers.get(name)!, caller, ns);
  }
  return callers;
}

/** Returns the caller with the largest part of `ns`, if that is more than half. */
function mainCaller(callers: Map<string, number> | undefined, ns: number): string | undefined {
  const [main] = [...(callers ?? [])].sort(([, a], [, b]) => (b - a) / ns);
  return main !== undefined && main[1] / ns > 0.5 ? main[0] : undefined;
}
