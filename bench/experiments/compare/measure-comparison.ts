// Measures the sides of a comparison: in slices where they apply, and otherwise in whole runs.
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { conclude } from '../../../results/checks.js';
import { plannedMs } from '../../load/load-plan.js';
import { type Metric, metricValue } from '../../statistics/index.js';
import { compareInSlices } from '../paired/compare-in-slices.js';
import { sliceObstacle } from '../paired/slice-obstacle.js';
import { defaultDurationMs } from '../paired/timetable.js';
import type { Series } from '../series/series.js';
import { compareSides, ratioMetrics, tooFewText } from './compare-sides.js';
import type { Comparison, Side } from './comparison.js';
import { chooseGate, classicMetrics, type Gate } from './comparison-gate.js';
import { ownFolders, type PlannedSide } from './comparison-sides.js';
import { noiseText } from './comparison-text.js';
import { measureSides } from './measure-sides.js';
import { noiseFloor } from './noise-floor.js';
import { runsNeeded } from './test-difference.js';

export const methods = ['slices', 'runs'] as const;
export const wholeRunDefaults = { pairs: 10, noisePairs: 4, durationMs: 5000 };

/** An undefined setting was not given. */
export interface MeasureSettings {
  readonly method: (typeof methods)[number] | undefined;
  readonly metrics: readonly Metric[] | undefined;
  readonly pairs: number | undefined;
  readonly noisePairs: number | undefined;
  readonly maxTimeMs: number | undefined;
  readonly confidence: number;
  readonly tolerance: number | undefined;
  readonly strict: boolean;
}

interface Request extends MeasureSettings {
  readonly sides: readonly PlannedSide[];
  /** Configuration files in whole runs keep the defaults that they had before there were slices. */
  readonly areFiles: boolean;
}

/** Chooses the method, and returns the function that measures. Throws if the user's choice is impossible. */
export function planComparison(request: Request): (series: Series) => Promise<Comparison> {
  const { method, pairs, noisePairs, areFiles } = request;
  if (method === 'runs' || (pairs ?? noisePairs) !== undefined)
    return (series) => inWholeRuns(series, request, { isClassic: areFiles });
  const sliced = withDuration(request.sides, defaultDurationMs(request.sides.map(({ plan }) => plan)));
  const obstacle = sliceObstacle(sliced);
  if (obstacle === undefined || (method === 'slices' && obstacle.canBeOverruled))
    return (series) => inSlices(series, request, sliced);
  if (method === undefined)
    return (series) => inWholeRuns(series, request, { isClassic: areFiles, reason: obstacle.reason });
  const message = `slices do not apply, because ${obstacle.reason}; use --method runs`;
  throw new ConfigurationError([{ path: '--method', message }]);
}

async function inSlices(
  series: Series,
  request: Request,
  sliced: readonly PlannedSide[],
): Promise<Comparison> {
  const startedMs = performance.now();
  const { comparison, unsuitable } = await compareInSlices(series, {
    ...request,
    sides: inFolders(sliced, series),
    isForced: request.method === 'slices',
    chooseGate: (isMeasured) => chooseGate(request.metrics, request.sides[0]!.plan, isMeasured),
  });
  if (unsuitable === undefined) return comparison;
  const maxTimeMs = request.maxTimeMs && Math.max(1, request.maxTimeMs - (performance.now() - startedMs));
  const hasTime = fittingPairs(withDuration(request.sides, wholeRunDefaults.durationMs), maxTimeMs) >= 2;
  if (request.method === 'slices' || !hasTime) {
    const reason = `${unsuitable}; ${hasTime ? 'use --method runs' : 'whole runs need a longer --max-time'}`;
    const check = {
      kind: 'comparison',
      name: 'slices',
      outcome: 'inconclusive',
      reason,
      required: true,
    } as const;
    const checks = [check, ...comparison.conclusion.checks];
    return { ...comparison, conclusion: conclude(checks, { allowInconclusive: !request.strict }) };
  }
  // A side's folder must hold only the runs that count, so that it can be compared again later.
  const abandoned = join(series.folder, ownFolders.abandoned);
  await mkdir(abandoned);
  for (const { folderName } of request.sides)
    await rename(join(series.folder, folderName), join(abandoned, folderName)).catch(() => {});
  return inWholeRuns(series, { ...request, maxTimeMs }, { isClassic: false, reason: unsuitable });
}

async function inWholeRuns(
  series: Series,
  request: Request,
  { isClassic, reason }: { isClassic: boolean; reason?: string },
): Promise<Comparison> {
  const { confidence, maxTimeMs } = request;
  if (reason !== undefined) series.note(`Using whole runs, because ${reason}.`);
  const planned = isClassic ? request.sides : withDuration(request.sides, wholeRunDefaults.durationMs);
  const gateOf = (isMeasured: (metric: Metric) => boolean): Gate =>
    isClassic
      ? { gated: request.metrics ?? classicMetrics, reported: [] }
      : chooseGate(request.metrics, planned[0]!.plan, isMeasured);
  const metrics = gateOf(() => true).gated;
  const noisePairs =
    request.noisePairs ?? (isClassic && maxTimeMs === undefined ? wholeRunDefaults.noisePairs : 0);
  // The number of pairs is fixed in advance, because the test for whole runs allows only one look.
  const fitting = Math.max(2, fittingPairs(planned, maxTimeMs) - noisePairs);
  const pairs = Math.min(request.pairs ?? wholeRunDefaults.pairs, fitting);
  const needed = runsNeeded({ design: 'pairs', metricCount: ratioMetrics(metrics).length, confidence });
  if (pairs < needed) series.note(`Warning: ${tooFewText(needed, 'pairs')}.`);
  let noise: Comparison['noise'] = [];
  const { sides, interrupted } = await measureSides(series, {
    sides: inFolders(planned, series),
    rounds: pairs,
    noisePairs,
    onNoise: (runs) => {
      noise = noiseFloor(runs, metrics, { pairs, confidence });
      if (noise.length > 0) series.note(noiseText(noise, pairs < needed ? undefined : pairs));
    },
  });
  const gate = gateOf((metric) =>
    sides.every(({ runs }) => runs.every((run) => Number(metricValue(run, metric)) > 0)),
  );
  return { ...judgeRuns(sides, gate, { ...request, interrupted }), noise, wholeRunsReason: reason };
}

function judgeRuns(
  sides: readonly Side[],
  gate: Gate,
  rules: MeasureSettings & { interrupted: boolean },
): Comparison {
  const comparison = compareSides(sides, { ...rules, metrics: gate.gated, design: 'pairs' });
  if (gate.reported.length === 0) return comparison;
  const reported = compareSides(sides, { ...rules, metrics: gate.reported, design: 'pairs' });
  return {
    ...comparison,
    sides: comparison.sides.map((side, index) => {
      const rows = reported.sides[index]!.metrics.filter(({ metric }) =>
        gate.reported.some(({ name }) => name === metric),
      );
      return {
        ...side,
        metrics: [...side.metrics, ...rows.map((row) => ({ ...row, isGated: false as const }))],
      };
    }),
  };
}

/** A rough allowance for starting, preparing and finishing one run. */
const runOverheadMs = 1000;

function fittingPairs(sides: readonly PlannedSide[], maxTimeMs: number | undefined): number {
  const lengths = sides.map(({ plan }) => plannedMs(plan)).map((ms) => (Number.isFinite(ms) ? ms : 0));
  const pairMs = lengths.reduce((sum, ms) => sum + ms + runOverheadMs, 0);
  return Math.floor((maxTimeMs ?? Number.POSITIVE_INFINITY) / pairMs);
}

function withDuration(sides: readonly PlannedSide[], durationMs: number): PlannedSide[] {
  return sides.map((side) => (side.hasOwnDuration ? side : { ...side, plan: { ...side.plan, durationMs } }));
}

function inFolders(sides: readonly PlannedSide[], { folder }: Series): PlannedSide[] {
  return sides.map((side) => ({ ...side, plan: { ...side.plan, testDir: join(folder, side.folderName) } }));
}
