// `rkv bench check --suite` validates every load of a suite as `run` does, and lists the loads.
import { counted, percent } from '../../results/format.js';
import { formatDurationMs } from '../../results/text/formats.js';
import { redactPlan } from '../config/redact-plan.js';
import type { CompareLine } from '../experiments/compare/compare-line.js';
import { loadShape } from '../experiments/suite/load-shape.js';
import type { SuitePlan } from '../experiments/suite/plan-suite.js';
import { prepareSuite } from '../experiments/suite/run-suite.js';
import { plainText, textTable } from '../report/terminal/text-table.js';
import { reportDriverCheck } from './report-driver-check.js';

/** Resolves with the exit code, or rejects with a ConfigurationError. */
export async function checkSuite(given: CompareLine & { connect?: boolean | undefined }): Promise<number> {
  const { plan } = await prepareSuite('run', given);
  // All loads share one store and one driver.
  if (given.connect) return reportDriverCheck(plan.loads[0]!.sides[0]!, given.json === true);
  console.log(given.json ? suiteJson(plan) : suiteLines(plan).join('\n'));
  return 0;
}

function suiteJson({ name, loads, skipped }: SuitePlan): string {
  const planned = loads.map(({ name, metrics, tolerance, sides: [side] }) => ({
    name,
    shape: loadShape(side!),
    metrics: metrics?.map((metric) => metric.name),
    tolerance,
    notes: side!.notes,
    plan: redactPlan(side!.plan),
  }));
  return JSON.stringify({ ok: true, suite: name, loads: planned, skipped }, null, 2);
}

function suiteLines({ name, loads, skipped, tolerance: shared }: SuitePlan): string[] {
  const rows = loads.map(({ name, metrics, tolerance = shared, sides: [side] }) => [
    name,
    formatDurationMs(side!.plan.durationMs),
    metrics?.map((metric) => plainText(metric.name)).join(', ') ?? 'default',
    tolerance === undefined ? '-' : percent(tolerance),
    loadShape(side!),
  ]);
  return [
    `The suite ${plainText(name)} is valid, and has ${counted(loads.length, 'load')}.`,
    ...textTable([['load', 'duration', 'metrics', 'tolerance', 'shape'], ...rows], [0, 2, 4]),
    ...skipped.map(({ name, reason }) => `Skipped ${name}: ${reason}`),
    ...new Set(loads.flatMap(({ sides }) => sides[0]!.notes)),
  ];
}
