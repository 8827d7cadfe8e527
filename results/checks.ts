// Checks and their three outcomes. A check passes only on positive evidence; without evidence it is inconclusive.
// `conclude` is the only place that turns checks into an exit code and a headline, so no two outputs can disagree.
import * as z from 'zod';
import { ExitCode } from '../platform/exit-codes.js';

export const outcomeSchema = z.enum(['passed', 'failed', 'inconclusive']);
export type CheckOutcome = z.infer<typeof outcomeSchema>;

export const checkSchema = z.object({
  kind: z.enum(['run', 'verdict', 'guarantee', 'threshold', 'recovery', 'slo', 'comparison', 'history']),
  /** What was checked, such as `p99 < 5ms` or `no-lost-writes`. */
  name: z.string(),
  outcome: outcomeSchema,
  /** The evidence, or what is missing. A phrase without a final period. */
  reason: z.string(),
  /** A check that is not required is reported but never changes the exit code. */
  required: z.boolean(),
  /** Replaces 4 or 5 when the command itself did not complete, for example 130 after Ctrl-C. */
  exitCode: z.number().int().optional(),
});
export type Check = z.infer<typeof checkSchema>;

export const conclusionSchema = z.object({
  outcome: outcomeSchema,
  exitCode: z.number().int(),
  /** The first line of every report, such as `FAILED: p99 < 5ms: measured 7.2 ms`. */
  headline: z.string(),
  checks: z.array(checkSchema),
});
export type Conclusion = z.infer<typeof conclusionSchema>;

/** When several checks do not pass, the first exit code in this list wins. */
const exitCodeOrder: readonly number[] = [
  ExitCode.interrupted,
  ExitCode.checkFailed,
  ExitCode.incomplete,
  ExitCode.inconclusive,
  ExitCode.failure,
];

/**
 * Combines checks into one outcome, exit code and headline.
 *
 * With `allowInconclusive`, an inconclusive result is still reported as such but exits with 0, as `bench compare` does
 * without `--strict`.
 */
export function conclude(checks: readonly Check[], { allowInconclusive = false } = {}): Conclusion {
  const required = checks.filter((check) => check.required);
  const unmet = required.filter(({ outcome }) => outcome !== 'passed');
  const codes = unmet.map((check) => exitCodeOf(check, allowInconclusive));
  const exitCode = exitCodeOrder.find((code) => codes.includes(code)) ?? ExitCode.success;
  const outcome = combineOutcomes(required.map((check) => check.outcome));
  return { outcome, exitCode, headline: headlineOf(outcome, required), checks: [...checks] };
}

/** One failure fails all. Passing takes at least one outcome, and none that is inconclusive. */
export function combineOutcomes(outcomes: readonly CheckOutcome[]): CheckOutcome {
  if (outcomes.includes('failed')) return 'failed';
  return outcomes.length === 0 || outcomes.includes('inconclusive') ? 'inconclusive' : 'passed';
}

function exitCodeOf({ outcome, exitCode }: Check, allowInconclusive: boolean): number {
  if (exitCode !== undefined) return exitCode;
  if (outcome === 'failed') return ExitCode.checkFailed;
  return allowInconclusive ? ExitCode.success : ExitCode.inconclusive;
}

function headlineOf(outcome: CheckOutcome, required: readonly Check[]): string {
  const label = outcome.toUpperCase();
  const [first, ...others] = required.filter((check) => check.outcome === outcome);
  if (first === undefined) return `${label}: nothing was checked`;
  if (outcome === 'passed' && others.length > 0) return `${label}: all ${required.length} checks passed`;
  return `${label}: ${first.name}: ${first.reason}${others.length > 0 ? ` (and ${others.length} more)` : ''}`;
}

/** The outcome of a check as every report words it. */
export function outcomeLabel({ outcome, required }: Pick<Check, 'outcome' | 'required'>): string {
  if (required) return outcome;
  return outcome === 'failed' ? 'observed, not required' : `${outcome}, not required`;
}
