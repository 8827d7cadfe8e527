// The verdict says whether a run's results can be trusted and, if they cannot, lists every reason. The rules
// and limits are in the judge-*.ts files, and docs/reference/verdicts-and-exit-codes.md lists them.
import type { Verdict } from '../../results/schema.js';
import { failuresHeldWorkers, generatorReasons, limitReasons } from './judge-generator.js';
import { disturbedReasons, tooSmallReasons, trendReasons } from './judge-measurement.js';
import { failingReasons, invalidReasons, lostReasons, missReasons } from './judge-store.js';
import { otherMachine, type Reason, sentences, type VerdictInput } from './verdict-input.js';

export { busyShareMax, lagMsMin, lagShareMax, limitedShareMax, loopDelayMsMax } from './judge-generator.js';
export type { VerdictInput } from './verdict-input.js';

/** Returns all reasons, most serious first. The most serious one decides the verdict. */
export function verdictOf(input: VerdictInput): Verdict {
  const lostAgents = input.agents.flatMap(({ name, lost }) =>
    lost === null
      ? []
      : [`agent ${name} was lost after ${(lost.afterMs / 1000).toFixed(1)} s: ${lost.reason}`],
  );
  const invalid = [...lostAgents, ...sentences(invalidReasons(input))];
  if (invalid.length > 0) return { kind: 'INVALID', reasons: invalid };
  // If workers wait for a store that does not reply, the generator is not the limit.
  const areHeld = failuresHeldWorkers(input);
  const limits = limitReasons(input, areHeld);
  const lost = [...lostReasons(input), ...(areHeld ? limits : [])];
  const disturbed = disturbedReasons(input);
  const unstable = [
    ...lost,
    ...failingReasons(input),
    ...disturbed,
    ...missReasons(input),
    ...(input.isRunning === true ? [] : tooSmallReasons(input)),
  ];
  // If other programs disturbed the machine, do not also report that the generator was late.
  const isExplained = ({ advice }: Reason): boolean =>
    advice === otherMachine && disturbed.some((one) => one.advice === advice);
  const late = generatorReasons(input).filter((reason) => !isExplained(reason));
  const generator = [...late, ...(areHeld ? [] : limits)];
  // Skip the trend test after an outage, which would otherwise be mistaken for a missing warm-up.
  const unsteady = lost.length > 0 ? [] : trendReasons(input, disturbed.length > 0);
  const reasons = sentences([...unstable, ...generator, ...unsteady]);
  if (reasons.length === 0) return { kind: 'VALID', reasons };
  return { kind: unstable.length === 0 && generator.length > 0 ? 'GENERATOR-BOUND' : 'UNSTABLE', reasons };
}

/** Returns the verdict on a run in progress, or null while it is too short to judge. */
export function runningVerdictOf(input: VerdictInput): Verdict | null {
  const isEarly = tooSmallReasons(input).length > 0;
  const verdict = verdictOf({ ...input, isRunning: true });
  return isEarly && verdict.kind === 'VALID' ? null : verdict;
}
