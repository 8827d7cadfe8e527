// `rkv bench compare`: compares run folders, or measures stores or configurations, and prints the conclusion.

import { statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { ExitCode } from '../../../platform/exit-codes.js';
import { parseDurationMs } from '../../../platform/numbers.js';
import { prepareOutputFile } from '../../../platform/output-file.js';
import { redactText } from '../../../platform/redact.js';
import { RkvError } from '../../../platform/rkv-error.js';
import { resolveCurrent } from '../../../results/current-run.js';
import { declareFlags } from '../../config/declare-flags.js';
import {
  type FlagName,
  flagNames,
  flagOf,
  flagText,
  type RunArguments,
  runFlags,
} from '../../config/flags.js';
import { writeJunit } from '../../report/files/index.js';
import { drawComparison } from '../../run/draw-charts.js';
import { defaultMaxTime } from '../paired/compare-in-slices.js';
import { slicedDurationsMs } from '../paired/timetable.js';
import { ArgumentReader } from '../read-arguments.js';
import { runSeries } from '../series/run-series.js';
import { SeriesNeeds } from '../series/series-needs.js';
import { compareFolders } from './compare-folders.js';
import type { Comparison } from './comparison.js';
import { withAnswer } from './comparison-answer.js';
import { classicMetrics } from './comparison-gate.js';
import { comparisonMarkdown } from './comparison-markdown.js';
import { planSides } from './comparison-sides.js';
import { comparisonText } from './comparison-text.js';
import { type MeasureSettings, methods, planComparison, wholeRunDefaults } from './measure-comparison.js';

interface CompareArguments extends RunArguments {
  sides?: string[] | undefined;
  metric?: string[] | undefined;
  method?: string | undefined;
  maxTime?: string | undefined;
  pairs?: string | undefined;
  noisePairs?: string | undefined;
  confidence: string;
  tolerance?: string | undefined;
  markdown: boolean;
  chart?: string | undefined;
}

export const compareCommand: CommandModule<object, CompareArguments> = {
  command: 'compare [sides..]',
  describe: 'Find out whether a store, a configuration or a run is slower than another',
  builder: (yargs) => options(yargs) as unknown as Argv<CompareArguments>,
  handler: async (given) => {
    process.exitCode = await compare(given);
  },
};

const text = { type: 'string', requiresArg: true } as const;
const ownFlags = {
  tolerance: {
    ...text,
    describe: 'Largest regression that passes, such as 5%. By default, any significant regression fails',
  },
  metric: {
    ...text,
    array: true,
    describe:
      'Metric that decides, such as p99 or put.service.mean; repeatable. Default: rate (p50 with --rate) and the CPU time of the store; rate, p50 and p99 for folders, and for files in whole runs. Errors always count',
  },
  'max-time': {
    ...text,
    describe: `Give up after this time (default ${defaultMaxTime.ms / 60_000}m in slices)`,
  },
  method: {
    ...text,
    describe:
      'slices: alternate between the sides within milliseconds; runs: alternate whole runs (default: slices where they apply)',
  },
  pairs: { ...text, describe: `Make this many whole runs of each side (default ${wholeRunDefaults.pairs})` },
  'noise-pairs': {
    ...text,
    describe: `Pairs of whole baseline runs that measure the noise first (default ${wholeRunDefaults.noisePairs} for files)`,
  },
  confidence: {
    ...text,
    default: '0.95',
    describe: 'Confidence level for all metrics together, from 0.5 to below 1',
  },
  markdown: { type: 'boolean', default: false, describe: 'Print Markdown for a pull request' },
  chart: { ...text, describe: 'Draw the comparison into this PNG file' },
} as const;

/** The flags of `bench run` that do not describe the load, and that a comparison follows. */
const outputFlags: readonly FlagName[] = ['charts', 'json', 'quiet', 'strict', 'junit'];
/** A comparison would ignore the outcome or the output of these. */
const refusedFlags = flagNames.filter(
  (name) =>
    name === 'threshold' || (flagOf(name).key === null && name !== 'config' && !outputFlags.includes(name)),
);

function options(yargs: Argv): Argv {
  const own = yargs.group(Object.keys(ownFlags), 'Comparison:').options(ownFlags);
  return declareFlags(own, {
    hidden: refusedFlags,
    help: {
      store:
        'Side to compare; give it at least twice, the baseline first. A kind or a path is started fresh for every pair, and takes a label and arguments: "new=./src/valkey-server --io-threads 4". A URL names a running store',
      config: 'Configuration file with the load for all sides of --store',
      duration: `How long each side is measured in each pair (default ${slicedDurationsMs.seen / 1000}s in slices, or ${slicedDurationsMs.unseen / 1000}s for remote stores)`,
      results: 'Results folder; each comparison gets a subfolder (default results)',
      charts: 'Draw comparison.png next to the runs (--no-charts turns it off)',
      json: 'Print the comparison as JSON',
      strict: 'Exit with 5 if the comparison is inconclusive',
    },
  })
    .positional('sides', {
      type: 'string',
      array: true,
      describe:
        'Instead of --store: URLs, configuration files, run folders or folders of runs; the first is the baseline',
    })
    .epilogue(
      'Exit code 4: a side is worse than the baseline. ' +
        'Exit code 5: inconclusive with --strict, or a run is unreadable, or every baseline operation failed.',
    )
    .example(
      '$0 bench compare --store old=./base/valkey-server --store new=./src/valkey-server --workload ycsb-b --workers 8 --tolerance 2% --strict',
      'Gate a pull request',
    )
    .example('$0 bench compare a.json b.json --metric get.p99', 'Measure two configurations')
    .example('$0 bench compare results/before results/after', 'Compare two runs, or two folders of runs');
}

async function compare(written: CompareArguments): Promise<number> {
  const { sides = [], store = [] } = written;
  const areUrls =
    sides.length > 0 && store.length === 0 && sides.every((side) => /^[a-z][\w+.-]*:\/\//i.test(side));
  const given = areUrls ? { ...written, store: sides } : written;
  const paths = areUrls ? [] : sides;
  const settings = readSettings(given, paths);
  if (given.chart !== undefined) prepareOutputFile('--chart', given.chart);
  const areFolders = paths.map(isFolder);
  if (!areFolders.includes(true)) return measure(given, paths, settings);
  if (areFolders.includes(false))
    throw new RkvError(
      `"${redactText(paths[areFolders.indexOf(false)]!)}" is not a folder. Pass run folders or configuration files, not both.`,
    );
  const comparison = await compareFolders(paths, {
    ...settings,
    metrics: settings.metrics ?? classicMetrics,
  });
  report(comparison, given);
  const { conclusion } = comparison;
  if (given.junit !== undefined) {
    const id = paths.map((side) => basename(resolve(side))).join(' ');
    const startedAt = new Date().toISOString();
    await writeJunit(given.junit, { name: 'rkv compare', id, startedAt, seconds: 0, conclusion });
  }
  if (given.chart !== undefined) await drawComparison(comparison, given.chart);
  return conclusion.exitCode;
}

async function measure(
  given: CompareArguments,
  files: readonly string[],
  settings: MeasureSettings,
): Promise<number> {
  const sides = await planSides(files, given);
  const measureIn = planComparison({ ...settings, sides, areFiles: files.length > 0 });
  const base = given.results ?? runFlags.results.default;
  return runSeries(
    { kind: 'compare', given, needs: new SeriesNeeds(sides), base, name: given.name },
    async (series) => {
      const comparison = withAnswer(await measureIn(series));
      const isComplete = comparison.conclusion.exitCode !== ExitCode.interrupted;
      // Print first, so that a full disk cannot lose results that took long to measure.
      report(comparison, given);
      await series.save('comparison.json', comparison);
      if (given.chart !== undefined && isComplete) await drawComparison(comparison, given.chart);
      return { conclusion: comparison.conclusion, isComplete };
    },
  );
}

function report(comparison: Comparison, { json, markdown }: CompareArguments): void {
  if (json) console.log(JSON.stringify(comparison, null, 2));
  else console.log(markdown ? comparisonMarkdown(comparison) : comparisonText(comparison));
}

function readSettings(given: CompareArguments, paths: readonly string[]): MeasureSettings {
  const reader = new ArgumentReader();
  checkSides(reader, given, paths);
  const metrics = given.metric?.map((name) => reader.metric(name, '--metric'));
  const count = (value: string | undefined, flag: string, min: number): number | undefined =>
    value === undefined
      ? undefined
      : reader.number(value, flag, { min, max: 1000, isWhole: true, example: '10' });
  const maxTimeMs = given.maxTime === undefined ? undefined : parseDurationMs(String(given.maxTime));
  if (typeof maxTimeMs === 'string' || maxTimeMs === 0)
    reader.reject('--max-time', `"${given.maxTime}" is not a duration above zero; use for example 10m`);
  const settings = {
    method: methods.find((method) => method === given.method),
    // A repeated metric would count twice in the adjustment for multiple tests.
    metrics: metrics && [...new Map(metrics.map((metric) => [metric.name, metric])).values()],
    pairs: count(given.pairs, '--pairs', 2),
    noisePairs: count(given.noisePairs, '--noise-pairs', 0),
    maxTimeMs: maxTimeMs as number | undefined,
    confidence: Number(given.confidence),
    tolerance: given.tolerance === undefined ? undefined : reader.percentage(given.tolerance, '--tolerance'),
    strict: given.strict === true,
  };
  if (settings.method !== given.method) reader.reject('--method', `"${given.method}" is not slices or runs`);
  if (settings.method === 'slices' && (given.pairs ?? given.noisePairs) !== undefined)
    reader.reject(
      '--method',
      'slices continue until they are decided; replace --pairs and --noise-pairs with --max-time',
    );
  if (!(settings.confidence >= 0.5 && settings.confidence < 1))
    reader.reject(
      '--confidence',
      `"${given.confidence}" is not a number from 0.5 to below 1; use for example 0.95`,
    );
  reader.done();
  return settings;
}

function checkSides(reader: ArgumentReader, given: CompareArguments, paths: readonly string[]): void {
  const isGiven = (name: FlagName): boolean =>
    given[name] !== undefined && given[name] !== flagOf(name).default;
  if (Math.max(paths.length, given.store?.length ?? 0) < 2 && !(paths.length > 0 && isGiven('store')))
    reader.reject(
      'compare',
      'expected at least two runs or configurations, for example --store old=./old/redis-server --store new=redis, or results/a results/b',
    );
  const areFolders = paths.some(isFolder);
  for (const name of flagNames.filter(isGiven)) {
    if (refusedFlags.includes(name))
      reader.reject(flagText(name), 'applies to a single run; use rkv bench run');
    else if (paths.length > 0 && (name === 'store' || name === 'config'))
      reader.reject(
        flagText(name),
        'cannot be combined with files or folders as sides; use --store for every side',
      );
    else if (areFolders && ![...outputFlags, 'duration', 'results'].includes(name))
      reader.reject(flagText(name), 'cannot change runs that were already measured; remove it');
  }
}

function isFolder(path: string): boolean {
  return statSync(resolveCurrent(path), { throwIfNoEntry: false })?.isDirectory() === true;
}
