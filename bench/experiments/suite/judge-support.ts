// Decides whether the sides can run a load at all, and whose fault it is if they cannot.
import { isUnsupported } from '../../../drivers/unmeasured.js';
import type { Results } from '../../../results/schema.js';
import type { Pair } from '../paired/measure-pair.js';
import { type Judgement, withoutSamples } from './judgement.js';
import type { SuiteLoad } from './plan-suite.js';

export interface SideError {
  readonly side: number;
  readonly reason: string;
}

/** These errors say nothing about a store's commands, even if both sides have them. */
const notAnswered = /timeout|timed out|connection|connect|ECONN|EPIPE|stopped unexpectedly|exited/i;

/**
 * Judges a load that at least one side could not run. `errors` is in the order of the sides. Only the first visit can show
 * that a command is missing.
 */
export function judgeErrors(load: SuiteLoad, errors: readonly SideError[], isFirst: boolean): Judgement {
  const [error, other] = errors as [SideError, SideError?];
  const text = error.reason
    .replace(/(the command ".{30}).+" failed/, '$1…" failed')
    .replace(/, with args beginning with.*?(\)?)$/, '$1');
  const reason = `${load.sides[error.side]!.label}: ${text}`;
  if (isFirst && error.side === 0 && isUnsupported(error.reason)) return withoutSamples('skipped', reason);
  // A user's own load that no side can run is an error in the suite file.
  if (isFirst && load.isBuiltIn && other !== undefined && isSameRejection(error.reason, other.reason))
    return withoutSamples('skipped', `both sides: ${text}`);
  return withoutSamples(error.side === load.sides.length - 1 ? 'broken' : 'undecided', reason);
}

/** The numbers in a message, such as that of the records loaded so far, differ by chance. */
function isSameRejection(one: string, other: string): boolean {
  const [a, b] = [one, other].map((text) => text.replace(/\d[\d,]*/g, '0'));
  return a === b && !notAnswered.test(one);
}

export function rejections({ runs }: Pair): SideError[] {
  return runs.flatMap(({ results }, side) => {
    const reason = rejectionIn(results);
    return reason === undefined ? [] : { side, reason };
  });
}

/** Returns the error of an operation that never succeeded. A rare one may only have been unlucky. */
function rejectionIn({ errors, operations, total }: Results): string | undefined {
  const error = errors.find(
    ({ operation, code, example }) =>
      total.ok === 0 || (operations[operation]?.ok === 0 && isUnsupported(`${code} ${example}`)),
  );
  return error && (error.example.startsWith(error.code) ? error.example : `${error.code}: ${error.example}`);
}

/** Skips a load that measures only the memory per key, if the baseline does not report it. */
export function judgeUnknownSize({ metrics = [] }: SuiteLoad, { runs }: Pair): Judgement | undefined {
  const isOfSize = metrics.length === 1 && metrics[0]!.statistic === 'store_bytes_per_key';
  if (!isOfSize || runs[0]!.results.store?.totals?.freshDataBytes !== undefined) return undefined;
  return withoutSamples('skipped', 'memory per key needs a store that rkv starts, and that reports its size');
}
