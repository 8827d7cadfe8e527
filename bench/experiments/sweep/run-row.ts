// Reduces the results of a run to its row in a sweep. A sweep keeps nothing else of a run in memory.
import type { Check } from '../../../results/checks.js';
import { oneLine } from '../../../results/format.js';
import type { Results } from '../../../results/schema.js';
import { type SweepMetric, type SweepRun, sweepMetricNames } from '../../../results/sweep.js';
import { conclusionOf } from '../../judge/conclude-run.js';
import { censoringFlaw, missShareMax, runFlaw, sampleFlaw } from '../../judge/run-evidence.js';
import { busyShareMax } from '../../judge/verdict.js';
import { metricValue, parseMetric } from '../../statistics/index.js';
import { redacted } from './describe-sweep.js';
import { runFaults } from './sweep-faults.js';

export type RunResult = Omit<SweepRun, 'point' | 'store' | 'repeat'>;

/** Maps each sweep metric to the run metric that provides its value. */
const sources: Readonly<Record<SweepMetric, string>> = {
  ops_per_second: 'rate',
  p50_ms: 'p50',
  p99_ms: 'p99',
  miss_ratio: 'hit_ratio',
  store_cpu_us_per_op: 'store_cpu_us_per_op',
  store_bytes_per_key: 'store_bytes_per_key',
};

/** The sweep evaluates these kinds of checks itself, from the verdicts of all runs. */
const verdictKinds: readonly Check['kind'][] = ['run', 'operations', 'verdict'];
const reasonLengthMax = 400;

export function measuredRow(results: Results, folder: string): RunResult {
  const values: RunResult['values'] = {};
  const unreliable: SweepMetric[] = [];
  for (const name of sweepMetricNames) {
    const metric = parseMetric(sources[name]);
    const value = typeof metric === 'string' ? undefined : metricValue(results, metric);
    if (typeof metric === 'string' || typeof value !== 'number' || !Number.isFinite(value)) continue;
    values[name] = name === 'miss_ratio' ? 1 - value : value;
    if (name.endsWith('_ms') && (sampleFlaw(results, metric) ?? censoringFlaw(results, metric)))
      unreliable.push(name);
  }
  const { checks } = conclusionOf(results);
  const { verdict, reason } = judge(results, checks, values.miss_ratio);
  const faults = runFaults(results);
  return {
    folder,
    verdict,
    values,
    unreliable,
    errors: results.total.failed,
    ...(reason !== undefined && { reason: oneLine(reason, reasonLengthMax) }),
    checks: checks.filter(({ kind, required }) => required && !verdictKinds.includes(kind)),
    ...(faults && { faults }),
  };
}

function judge(
  results: Results,
  checks: readonly Check[],
  missRatio = 1,
): Pick<RunResult, 'verdict' | 'reason'> {
  const { verdict, generator, errors, run } = results;
  const example = errors[0] === undefined ? '' : ` (${errors[0].example})`;
  const failure = checks.find(
    ({ kind, outcome }) => ['run', 'operations'].includes(kind) && outcome !== 'passed',
  );
  if (failure !== undefined) return { verdict: 'FAILED', reason: failure.reason + example };
  if (verdict.kind === 'INVALID') return { verdict: 'INVALID', reason: verdict.reasons[0] };
  // A sweep measures all operations together, so an operation that always misses is acceptable as long as
  // other reads hit.
  const flaw = runFlaw(missRatio > missShareMax ? results : { ...results, operations: {} });
  if (flaw !== undefined)
    return { verdict: 'INVALID', reason: flaw.replace(`run ${run.id}`, 'the run') + example };
  // UNSTABLE takes precedence in a run's verdict, but a saturated generator matters more for a ranking.
  if (verdict.kind === 'UNSTABLE' && generator.loadThreadUtilization > busyShareMax)
    return { verdict: 'GENERATOR-BOUND', reason: verdict.reasons.join('; ') };
  return { verdict: verdict.kind, reason: verdict.reasons[0] };
}

/**
 * Returns the row for a run that produced no results. If the store failed to start, `message` ends with the
 * store's log, of which only the last line is kept.
 */
export function failedRow(message: string): RunResult {
  const [first = '', ...log] = message.trim().split('\n');
  const reason = oneLine(redacted([first, ...log.slice(-1)].join(' ')), reasonLengthMax);
  return { folder: null, verdict: 'FAILED', reason, values: {}, unreliable: [], errors: null, checks: [] };
}
