// Describes a run for a chart's header: a one-line summary, and a warning if the results are not reliable.

import type { Conclusion } from '../results/checks.js';
import { counted } from '../results/format.js';
import type { Results } from '../results/schema.js';
import { describeFailover } from '../results/text/describe-failover.js';
import type { PageFact } from './page/page-run.js';

export interface RunDescription {
  line: string;
  /** What the run's faults did to the store. */
  facts?: readonly PageFact[];
  /** Null if the verdict is VALID and no required check failed or was inconclusive. */
  warning: { verdict: string; reasons: string } | null;
}

/** Returns null for a run without results.json. */
export function describeRun(results: Results | null): RunDescription | null {
  if (results === null) return null;
  const { run, config, verdict } = results;
  const isValid = verdict.kind === 'VALID';
  const parts = [
    ...(run.name === undefined ? [] : [run.name]),
    results.topology === undefined ? `driver ${config.driver}` : results.target.description,
    results.groups
      ? counted(results.groups.length, 'group')
      : config.mode === 'rate'
        ? 'open loop'
        : 'closed loop',
    `${count(config.concurrentWorkers)} ${config.concurrentWorkers === 1 ? 'worker' : 'workers'}`,
    lengthOf(run),
    `run ${run.id}`,
    `${run.startedAt.slice(0, 16).replace('T', ' ')} UTC`,
    ...(isValid ? ['verdict VALID'] : []),
    ...violationsOf(results),
  ];
  return {
    line: parts.join('  ·  '),
    facts: describeFailover(results),
    warning: isValid
      ? conclusionWarning(results.conclusion)
      : { verdict: verdict.kind, reasons: verdict.reasons.join('; ') },
  };
}

/** Turns a conclusion that did not pass into the warning of a chart's header. */
export function conclusionWarning(conclusion: Conclusion | undefined): RunDescription['warning'] {
  if (conclusion === undefined || conclusion.outcome === 'passed') return null;
  return { verdict: conclusion.outcome.toUpperCase(), reasons: conclusion.headline.replace(/^\w+: /, '') };
}

/** Lists the number of violations of each kind in a verified run. */
function violationsOf({ verification, conclusion }: Results): string[] {
  if (verification === undefined) return [];
  const found = Object.entries(verification.violations).filter(([, many]) => many > 0);
  const isInconclusive =
    conclusion?.checks.some(
      ({ kind, required, outcome }) => kind === 'guarantee' && required && outcome !== 'passed',
    ) ??
    (verification.audit.skipped !== null || verification.audit.unread + verification.undecidedKeys > 0);
  if (found.length === 0) return [isInconclusive ? 'verification inconclusive' : 'verified: no violation'];
  return [`violations: ${found.map(([kind, many]) => `${count(many)} ${kind}`).join(', ')}`];
}

function lengthOf(run: Results['run']): string {
  const measured = formatDuration(run.measuredSeconds);
  if (run.end === 'completed') return measured;
  const planned = run.plannedSeconds === null ? '' : ` of ${formatDuration(run.plannedSeconds)}`;
  return `${measured}${planned}, ${run.end.replaceAll('-', ' ')}`;
}

/** Formats a duration, for example as `45 s`, `12 min` or `3.5 h`. */
export function formatDuration(seconds: number): string {
  if (seconds < 180) return `${count(Number(seconds.toFixed(seconds < 10 ? 1 : 0)))} s`;
  if (seconds < 3 * 3600) return `${count(Number((seconds / 60).toFixed(1)))} min`;
  return `${count(Number((seconds / 3600).toFixed(1)))} h`;
}

function count(value: number): string {
  return value.toLocaleString('en-US');
}
