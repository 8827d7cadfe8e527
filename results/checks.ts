// Checks and their three outcomes. A check passes only on positive evidence; without evidence it is inconclusive.
// `conclude` is the only place that turns checks into an exit code and a headline, so no two outputs can disagree.
import * as z from 'zod';
import { ExitCode } from '../platform/exit-codes.js';

export const outcomeSchema = z.enum(['passed', 'failed', 'inconclusive']);
export type CheckOutcome = z.infer<typeof outcomeSchema>;

export const checkSchema = z.object({
  kind: z.enum([
    'run',
    'output',
    'operations',
    'verdict',
    'guarantee',
    'threshold',
    'recovery',
    'slo',
    'comparison',
    'history',
  ]),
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

/** These kinds say whether the command worked; the others say something about the store. */
const routineKinds: readonly Check['kind'][] = ['run', 'output', 'operations'];

/**
 * Combines checks into one outcome, exit code and headline.
 *
 * With `allowInconclusive`, an inconclusive result is still reported as such but exits with 0, as `bench compare` does
 * without `--strict`.
 */
export function conclude(checks: readonly Check[], { allowInconclusive = false } = {}): Conclusion {
  const required = checks.filter((check) => check.required);
  const unmet = required.filter(({ outcome }) => outcome !== 'passed').sort((a, b) => rankOf(a) - rankOf(b));
  const codes = unmet.map((check) => exitCodeOf(check, allowInconclusive));
  const exitCode = codes.find((code) => code !== ExitCode.success) ?? ExitCode.success;
  const outcome = combineOutcomes(required.map((check) => check.outcome));
  const first = unmet.find((check) => check.outcome === outcome);
  const headline = first === undefined ? passedHeadline(checks) : unmetHeadline(first, unmet.length - 1);
  return { outcome, exitCode, headline, checks: [...checks] };
}

/** The unmet check with the lowest rank decides the exit code. An early end explains everything after it. */
function rankOf({ kind, outcome, exitCode }: Check): number {
  if (exitCode === ExitCode.interrupted) return 0;
  if (kind === 'run' && exitCode !== undefined) return 1;
  if (kind === 'output') return 3;
  if (kind === 'operations') return 5;
  return outcome === 'failed' ? 2 : 4;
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

function unmetHeadline({ outcome, name, reason }: Check, others: number): string {
  return `${outcome.toUpperCase()}: ${name}: ${reason}${others > 0 ? ` (and ${others} more)` : ''}`;
}

/** Says PASSED only if something about the store was required, and names the problems that were not required. */
function passedHeadline(checks: readonly Check[]): string {
  if (!checks.some(({ required }) => required)) return 'INCONCLUSIVE: nothing was checked';
  const asked = checks.filter(({ required, kind }) => required && !routineKinds.includes(kind));
  const doubts = checks.filter(({ outcome }) => outcome !== 'passed').map(doubtText);
  const rest = doubts.length === 0 ? '' : `; warning: ${listed(doubts)}`;
  const [only] = asked;
  if (only === undefined) return `COMPLETED: no checks were requested${rest}`;
  if (asked.length === 1) return `PASSED: ${only.name}: ${only.reason}${rest}`;
  return `PASSED: ${listed(asked.map(({ name }) => name))}${rest}`;
}

/** Words an optional check that did not pass, so that its name cannot be read as a statement of fact. */
function doubtText({ kind, name, outcome, reason }: Check): string {
  if (kind === 'verdict') return /^[A-Z-]+(?=:)/.exec(reason)?.[0].replace(/^/, 'the verdict is ') ?? reason;
  return `${name} ${outcome === 'failed' ? 'failed' : 'is inconclusive'}`;
}

function listed(names: readonly string[]): string {
  const more = names.length - 4;
  return more > 0 ? `${names.slice(0, 4).join(', ')} and ${more} more` : names.join(', ');
}

/** The checks that a report lists. Routine checks appear only when they did not pass. */
export function notableChecks({ checks }: Conclusion): Check[] {
  return checks.filter(({ kind, outcome }) => outcome !== 'passed' || !routineKinds.includes(kind));
}

/** The outcome of a check as every report words it. */
export function outcomeLabel({ outcome, required }: Pick<Check, 'outcome' | 'required'>): string {
  if (required) return outcome;
  return outcome === 'failed' ? 'observed, not required' : `${outcome}, not required`;
}
