// Plans the sides that a comparison measures, from configuration files or from `--store`.
import { basename, extname } from 'node:path';
import type { BenchPlan } from '../../config/bench-plan.js';
import type { RunArguments } from '../../config/flags.js';
import { type PreparedRun, prepareRun } from '../../run/prepare-run.js';

export interface PlannedSide extends PreparedRun {
  readonly label: string;
  /** The name of the side's folder, which is unique. */
  readonly folderName: string;
  /** False if the plan has the default duration of `bench run`, which a comparison may shorten. */
  readonly hasOwnDuration: boolean;
}

/** A comparison has subfolders of these names besides those of its sides. */
export const ownFolders = { noise: 'noise', abandoned: 'abandoned-slices' } as const;

/** Plans one side for each file or, without files, for each `--store`. The other flags apply to all sides. */
export async function planSides(files: readonly string[], given: RunArguments): Promise<PlannedSide[]> {
  const sources =
    files.length > 0
      ? files.map((config) => ({ config, flags: given }))
      : (given.store ?? []).map((store) => ({ config: given.config, flags: { ...given, store: [store] } }));
  const sides = await Promise.all(
    sources.map(async ({ config, flags }) => {
      const run = await prepareRun(config, flags, { raw: false });
      // A default below all other layers shows whether any of them sets the duration.
      const isOwn = async (): Promise<boolean> =>
        (await prepareRun(config, flags, { duration: '61s' })).plan.durationMs === run.plan.durationMs;
      return { ...run, hasOwnDuration: hasOtherEnd(run.plan) || (await isOwn()) };
    }),
  );
  const labels = files.length > 0 ? sideLabels(files) : unique(sides.map(({ plan }) => plan.store!.label));
  const folderNames =
    files.length > 0 ? labels : unique(labels.map((label) => label.replace(/[^\w.-]+|^\./g, '-')));
  return sides.map((side, index) => ({ ...side, label: labels[index]!, folderName: folderNames[index]! }));
}

/** Returns true if something other than a duration decides how long the run has to be. */
function hasOtherEnd({ faults, operationsMax, mode, groups = [] }: BenchPlan): boolean {
  if (groups.some(({ startMs, durationMs }) => (startMs ?? durationMs) !== undefined)) return true;
  if (faults.length > 0 || Number.isFinite(operationsMax)) return true;
  if (mode.kind === 'max') return mode.rampUpMs !== undefined;
  const { spans, repeats } = mode.schedule.profile;
  return !repeats || spans.some(({ kind }) => kind !== 'hold') || spans.length > 1;
}

/** Derives unique labels from file names: the extension is dropped, and duplicates are numbered. */
function sideLabels(files: readonly string[]): string[] {
  return unique(files.map((file) => basename(file, extname(file)).replace(/\.bench$/, '')));
}

function unique(names: readonly string[]): string[] {
  const taken = [...names, ...Object.values(ownFolders)];
  const numbered = names.map((name, index) =>
    taken.indexOf(name) === taken.lastIndexOf(name) ? name : `${name}-${index + 1}`,
  );
  return new Set(numbered).size === names.length ? numbered : unique(numbered);
}
