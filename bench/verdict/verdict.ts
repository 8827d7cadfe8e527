// The verdict on a run: whether its figures can be trusted, and every reason why not. Each reason begins with what to do
// about it. What is judged, and the bounds, are in judge-store.ts, judge-generator.ts and judge-measurement.ts;
// bench/README.md lists them.
import type { Verdict } from '../../results/schema.js';
import { generatorReasons, holdWorkers, limitReasons } from './judge-generator.js';
import { disturbedReasons, smallReasons, trendReasons } from './judge-measurement.js';
import { failingReasons, invalidReasons, lostReasons, missReasons } from './judge-store.js';
import { otherMachine, type Reason, sentences, type VerdictInput } from './verdict-input.js';

export { busyShareMax, lagMsMin, lagShareMax, limitedShareMax, loopDelayMsMax } from './judge-generator.js';
export type { VerdictInput } from './verdict-input.js';

/** Gives all reasons, the weightiest first; the most serious one decides the kind. */
export function verdictOf(input: VerdictInput): Verdict {
  const lostAgents = input.agents.flatMap(({ name, lost }) =>
    lost === null
      ? []
      : [`agent ${name} was lost after ${(lost.afterMs / 1000).toFixed(1)} s: ${lost.reason}`],
  );
  const invalid = [...lostAgents, ...sentences(invalidReasons(input))];
  if (invalid.length > 0) return { kind: 'INVALID', reasons: invalid };
  // If workers wait for a store that does not reply, the generator is not the limit.
  const areHeld = holdWorkers(input);
  const limits = limitReasons(input, areHeld);
  const lost = [...lostReasons(input), ...(areHeld ? limits : [])];
  const disturbed = disturbedReasons(input);
  const unstable = [
    ...lost,
    ...failingReasons(input),
    ...disturbed,
    ...missReasons(input),
    ...(input.isRunning === true ? [] : smallReasons(input)),
  ];
  // That other programs made the generator late follows from what they did to the machine.
  const isExplained = ({ mend }: Reason): boolean =>
    mend === otherMachine && disturbed.some((one) => one.mend === mend);
  const late = generatorReasons(input).filter((reason) => !isExplained(reason));
  const generator = [...late, ...(areHeld ? [] : limits)];
  // Throughput that fell because the store was gone has nothing to do with warming up.
  const unsteady = lost.length > 0 ? [] : trendReasons(input, disturbed.length > 0);
  const reasons = sentences([...unstable, ...generator, ...unsteady]);
  if (reasons.length === 0) return { kind: 'VALID', reasons };
  return { kind: unstable.length === 0 && generator.length > 0 ? 'GENERATOR-BOUND' : 'UNSTABLE', reasons };
}

/** The verdict on what a run has measured so far; null as long as a run of this length could not be judged. */
export function runningVerdictOf(input: VerdictInput): Verdict | null {
  const isEarly = smallReasons(input).length > 0;
  const verdict = verdictOf({ ...input, isRunning: true });
  return isEarly && verdict.kind === 'VALID' ? null : verdict;
}
