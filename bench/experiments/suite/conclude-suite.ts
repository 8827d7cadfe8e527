// Turns the judgements of a suite's loads into their order in the report, one check for each, and one answer.
import { ExitCode } from '../../../platform/exit-codes.js';
import { type Check, conclude } from '../../../results/checks.js';
import { counted, percent } from '../../../results/format.js';
import { type LoadReport, loadStates, type SuiteReport } from '../../../results/suite.js';
import { loadSummary, regressionOf } from '../../../results/suite-text.js';
import { defaultMargin } from '../compare/comparison.js';
import { loadShape } from './load-shape.js';
import type { MeasuredLoad } from './measure-suite.js';
import type { SuitePlan } from './plan-suite.js';

interface Circumstances extends Pick<SuitePlan, 'skipped'> {
  readonly tolerance: number | undefined;
  readonly strict: boolean;
  readonly isInterrupted: boolean;
}

const outcomes = {
  broken: 'failed',
  worse: 'failed',
  undecided: 'inconclusive',
  skipped: 'inconclusive',
  better: 'passed',
  passed: 'passed',
  measured: 'passed',
} as const;

export function concludeSuite(
  measured: readonly MeasuredLoad[],
  { skipped, tolerance, strict, isInterrupted }: Circumstances,
): Pick<SuiteReport, 'loads' | 'conclusion'> {
  const loads: LoadReport[] = [
    ...measured.map(({ load: { name, sides }, judgement: { state, reason, metrics, outlook } }) => ({
      name,
      shape: loadShape(sides[0]!),
      state,
      reason,
      pairs: outlook.pairs,
      metrics,
    })),
    ...skipped.map((one) => ({ ...one, shape: '', state: 'skipped' as const, pairs: 0, metrics: [] })),
  ].sort((a, b) => loadStates.indexOf(a.state) - loadStates.indexOf(b.state) || worseness(b) - worseness(a));
  const blocking = new Set(
    measured.filter(({ judgement }) => judgement.isBlocking).map(({ load }) => load.name),
  );
  const checks = loads.map(
    (load): Check => ({
      kind: 'comparison',
      name: load.name,
      outcome: outcomes[load.state],
      reason: loadSummary(load),
      required: load.state !== 'skipped',
      ...(blocking.has(load.name) && { exitCode: ExitCode.inconclusive }),
    }),
  );
  const unfinished = (reason: string, exitCode: number): number =>
    checks.unshift({ kind: 'run', name: 'suite', outcome: 'inconclusive', reason, required: true, exitCode });
  if (isInterrupted) unfinished('interrupted', ExitCode.interrupted);
  else if (checks.every(({ required }) => !required))
    unfinished('every load was skipped', ExitCode.inconclusive);
  const labels = measured[0]!.load.sides.map(({ label }) => label);
  const headline = headlineOf(loads, labels, tolerance) + (isInterrupted ? ' (interrupted)' : '');
  return { loads, conclusion: { ...conclude(checks, { allowInconclusive: !strict }), headline } };
}

function worseness({ metrics: [first] }: LoadReport): number {
  return first?.change === undefined ? 0 : regressionOf(first.metric, first.change.effect);
}

function headlineOf(
  loads: readonly LoadReport[],
  [base, side]: readonly string[],
  tolerance = defaultMargin,
): string {
  const count = (state: LoadReport['state']): number => loads.filter((load) => load.state === state).length;
  const [failed, undecided, skipped] = [
    count('broken') + count('worse'),
    count('undecided'),
    count('skipped'),
  ];
  if (skipped === loads.length) return 'INCONCLUSIVE: every load was skipped';
  const all = counted(loads.length - skipped, 'load');
  const better = count('better') > 0 ? `, and better in ${count('better')}` : '';
  const rest = skipped > 0 ? `; ${skipped} skipped` : '';
  if (failed > 0) {
    const verb = side === undefined ? `${base} failed` : `${side} is worse than ${base}`;
    return `FAILED: ${verb} in ${failed} of ${all}${better}${undecided > 0 ? `; ${undecided} undecided` : ''}${rest}`;
  }
  if (undecided > 0)
    return `INCONCLUSIVE: ${undecided} of ${all} ${undecided === 1 ? 'is' : 'are'} undecided${rest}`;
  if (side === undefined) return `COMPLETED: measured ${all} on ${base}${rest}`;
  return `PASSED: ${side} is at most ${percent(tolerance)} worse than ${base} in ${all}${better}${rest}`;
}
