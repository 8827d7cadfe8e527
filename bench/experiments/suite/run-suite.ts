// `--suite` of `rkv bench compare` and `rkv bench run`.
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { type SuiteReport, suiteFileName } from '../../../results/suite.js';
import { withoutAbsolutePaths } from '../../../results/text/portable-paths.js';
import { groupPlans } from '../../config/client-groups.js';
import { flagText } from '../../config/flags.js';
import { profileWish } from '../../config/profile-flags.js';
import { plainText } from '../../report/terminal/text-table.js';
import { describePlace, isExistingStore } from '../../run/store-data/inspect-store.js';
import {
  type CompareLine,
  type CompareSettings,
  defaultConfidence,
  readCompareLine,
} from '../compare/compare-line.js';
import { profileLoads, profilesText } from '../profile/index.js';
import { runSeries } from '../series/run-series.js';
import type { Series } from '../series/series.js';
import { SeriesNeeds } from '../series/series-needs.js';
import { assessSuite } from './assess-suite.js';
import { planSuite, type SuiteLoad, type SuitePlan } from './plan-suite.js';
import { suiteMarkdown, suiteText } from './render-suite.js';
import { repeatCommand } from './repeat-command.js';

type Command = 'run' | 'compare';
type Settings = Pick<CompareSettings, 'confidence' | 'tolerances' | 'strict' | 'maxTimeMs'>;

const profiledMax = 3;
const refusedFlags =
  'pairs noisePairs chart ui verbose history dryRun tag note reportInterval coolDown'.split(' ');

/** Resolves with the exit code. */
export async function runSuite(command: Command, line: CompareLine): Promise<number> {
  const { given, settings } = readSuiteLine(command, line);
  const plan = await planSuite(given, settings.tolerances);
  const { sides } = plan.loads[0]!;
  if (command === 'run' && sides.length > 1)
    throw new ConfigurationError('bench run measures one store; use bench compare for two');
  if (command === 'run' && profileWish(given) !== undefined && plan.loads.length > profiledMax)
    throw new ConfigurationError(`--profile takes up to ${profiledMax} loads; pick them with --load`);
  const { quiet = false, charts = true, junit, name } = given;
  const request = {
    kind: 'suite',
    given: { quiet, charts, junit, verbose: false },
    needs: new SeriesNeeds(plan.loads.flatMap((load) => load.sides)),
    base: sides[0]!.plan.testDir,
    name,
  } as const;
  return runSeries(request, async (series) => {
    announceWrites(series, plan);
    const { found, runsOf } = await assessSuite(series, plan, settings);
    const report: SuiteReport = { ...found, repeat: repeatCommand(command, given) };
    if (series.cautions.length > 0) report.cautions = [...series.cautions];
    const wish = profileWish(given);
    if (wish !== undefined && !series.isInterrupted) {
      series.note(plainText(report.conclusion.headline));
      const worst = worstLoads(report, plan).map((load) => ({ name: load.name, sides: runsOf(load) }));
      report.profiles = await profileLoads(series, worst, { wish, confidence: settings.confidence });
    }
    // Print first, so that a full disk cannot lose results that took long to measure.
    print(report, given);
    await series.save(suiteFileName, report);
    return { conclusion: report.conclusion, isComplete: !series.isInterrupted };
  });
}

function readSuiteLine(
  command: Command,
  line: CompareLine,
): { given: CompareLine & { suite: string }; settings: Settings } {
  const { suite } = line;
  if (typeof suite !== 'string')
    throw new ConfigurationError(
      'expected one --suite; give kv, redis or a file, and pick its loads with --load',
    );
  const refused = [
    ...refusedFlags.filter((name) => (Reflect.get(line, name) ?? false) !== false).map(flagText),
    ...(line.method === 'runs' ? ['--method runs'] : []),
  ];
  if (refused.length > 0)
    throw new ConfigurationError(
      refused.map((path) => ({ path, message: 'does not apply to a suite; remove it' })),
    );
  if (command === 'run') {
    const settings = {
      confidence: Number(defaultConfidence),
      tolerances: { named: [] },
      strict: true,
      maxTimeMs: undefined,
    };
    return { given: { ...line, suite }, settings };
  }
  const { given, paths, settings } = readCompareLine(line);
  if (paths.length > 0)
    throw new ConfigurationError(
      '--suite cannot have files or folders as sides; use --store or --driver for each side',
    );
  return { given: { ...given, suite }, settings };
}

function announceWrites(series: Series, { loads, keyPrefix }: SuitePlan): void {
  for (const side of loads[0]!.sides) {
    const plan = groupPlans(side.plan)[0]!;
    const line = `The suite writes keys that begin with ${keyPrefix} to ${describePlace(plan)}, and deletes them after each load.`;
    if (isExistingStore(plan, side.found.driver)) series.announceWrites(side, { line, id: line });
  }
}

/** A user who picks only a few loads gets their profiles whatever the result. A profile cannot explain memory. */
function worstLoads(report: SuiteReport, { loads }: SuitePlan): SuiteLoad[] {
  return report.loads
    .filter(({ state }) => state === 'worse' || loads.length <= profiledMax)
    .filter(({ metrics: [first] }) => first !== undefined && !/^store_\w*bytes/.test(first.metric))
    .slice(0, profiledMax)
    .map(({ name }) => loads.find((load) => load.name === name)!);
}

function print(report: SuiteReport, { json, markdown }: CompareLine): void {
  const profiles = profilesText(report.profiles ?? [], { markdown });
  if (json) console.log(JSON.stringify(report, null, 2));
  else
    console.log(
      `${markdown ? withoutAbsolutePaths(suiteMarkdown(report)) : suiteText(report)}\n\n${profiles}`.trimEnd(),
    );
}
