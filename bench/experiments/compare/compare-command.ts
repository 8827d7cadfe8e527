// `rkv bench compare`: compares run folders, or measures configurations in interleaved runs, and prints the conclusion.

import { statSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { prepareOutputFile } from '../../../platform/output-file.js';
import { RkvError } from '../../../platform/rkv-error.js';
import { resolveCurrent } from '../../../results/current-run.js';
import { declareFlags } from '../../config/declare-flags.js';
import { type RunArguments, runFlags } from '../../config/flags.js';
import { writeJunit } from '../../report/files/index.js';
import { drawComparison } from '../../run/draw-charts.js';
import { prepareRun } from '../../run/prepare-run.js';
import { ArgumentReader } from '../read-arguments.js';
import { runSeries } from '../series/run-series.js';
import { SeriesNeeds } from '../series/series-needs.js';
import { compareFolders } from './compare-folders.js';
import { compareSides, ratioMetrics, tooFewText } from './compare-sides.js';
import type { Comparison } from './comparison.js';
import { comparisonMarkdown } from './comparison-markdown.js';
import { comparisonText, noiseText } from './comparison-text.js';
import { measureSides, sideLabels } from './measure-sides.js';
import { noiseFloor } from './noise-floor.js';
import { runsNeeded } from './test-difference.js';

interface CompareArguments extends RunArguments {
  sides: string[];
  metric: string[];
  pairs: string;
  noisePairs: string;
  confidence: string;
  tolerance?: string | undefined;
  markdown: boolean;
  chart?: string | undefined;
}

export const compareCommand: CommandModule<object, CompareArguments> = {
  command: 'compare <sides..>',
  describe: 'Compare runs or configurations, and show which differences are statistically significant',
  builder: (yargs) => options(yargs) as unknown as Argv<CompareArguments>,
  handler: async (given) => {
    process.exitCode = await compare(given);
  },
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  const shared = declareFlags(yargs, {
    only: ['duration', 'results', 'charts', 'json', 'quiet', 'strict', 'junit'],
    help: {
      duration: 'Configurations: duration of each run, overriding the files',
      results: 'Configurations: results folder; each comparison gets its own subfolder',
      charts: 'Configurations: draw comparison.png next to the runs (--no-charts turns it off)',
      json: 'Print the comparison as JSON',
      strict: 'Exit with 5 if the comparison is inconclusive',
    },
  });
  return shared
    .positional('sides', {
      type: 'string',
      array: true,
      describe: 'Run folders, folders of runs, or configuration files; the first is the baseline',
    })
    .option('metric', {
      ...text,
      array: true,
      default: ['rate', 'p50', 'p99'],
      describe:
        'Metric to compare, such as rate, p99 or put.service.mean; repeatable. Errors are always compared',
    })
    .option('pairs', {
      ...text,
      default: '10',
      describe: 'Configurations: number of runs of each, in the order A B B A',
    })
    .option('noise-pairs', {
      ...text,
      default: '4',
      describe: 'Configurations: pairs of baseline runs that measure the noise first',
    })
    .option('confidence', {
      ...text,
      default: '0.95',
      describe: 'Confidence level for all metrics together, from 0.5 to below 1',
    })
    .option('tolerance', {
      ...text,
      describe: 'Largest regression that passes, such as 5%. By default, any significant regression fails',
    })
    .option('markdown', { type: 'boolean', default: false, describe: 'Print Markdown for a pull request' })
    .option('chart', { ...text, describe: 'Draw the comparison into this PNG file' })
    .epilogue(
      'Exit code 4: a side is worse than the baseline. ' +
        'Exit code 5: inconclusive with --strict, or a run is unreadable, or every baseline operation failed.',
    )
    .example('$0 bench compare results/before results/after', 'Compare two runs, or two folders of runs')
    .example(
      '$0 bench compare a.bench.ts b.bench.ts --pairs 12 --duration 5s',
      'Run both configurations interleaved',
    )
    .example(
      '$0 bench compare a.json b.json --metric get.p99 --tolerance 5% --strict',
      'Gate a pull request',
    );
}

type Settings = ReturnType<typeof readSettings>;

async function compare(given: CompareArguments): Promise<number> {
  const settings = readSettings(given);
  if (given.chart !== undefined) prepareOutputFile('--chart', given.chart);
  const areFolders = given.sides.map(resolveCurrent).map(isFolder);
  if (!areFolders.includes(true)) return compareConfigurations(given, settings);
  if (areFolders.includes(false))
    throw new RkvError(
      `"${given.sides[areFolders.indexOf(false)]}" is not a folder. Pass run folders or configuration files, not both.`,
    );
  const comparison = await compareFolders(given.sides, settings);
  report(comparison, given);
  const { conclusion } = comparison;
  if (given.junit !== undefined) {
    const id = given.sides.map((side) => basename(resolve(side))).join(' ');
    const startedAt = new Date().toISOString();
    await writeJunit(given.junit, { name: 'rkv compare', id, startedAt, seconds: 0, conclusion });
  }
  if (given.chart !== undefined) await drawComparison(comparison, given.chart);
  return conclusion.exitCode;
}

async function compareConfigurations(given: CompareArguments, settings: Settings): Promise<number> {
  const { metrics, pairs, noisePairs, confidence } = settings;
  const { results: base = runFlags.results.default, duration } = given;
  const labels = sideLabels(given.sides);
  const planned = await Promise.all(
    given.sides.map(async (file, index) => ({
      ...(await prepareRun(file, duration === undefined ? {} : { duration }, { raw: false })),
      label: labels[index]!,
    })),
  );
  return runSeries({ kind: 'compare', given, needs: new SeriesNeeds(planned), base }, async (series) => {
    const needed = runsNeeded({ design: 'pairs', metricCount: ratioMetrics(metrics).length, confidence });
    if (pairs < needed) series.note(`Warning: ${tooFewText(needed, 'pairs')}.`);
    let noise: Comparison['noise'] = [];
    const { sides, interrupted } = await measureSides(series, {
      sides: planned,
      rounds: pairs,
      noisePairs,
      onNoise: (runs) => {
        noise = noiseFloor(runs, metrics, { pairs, confidence });
        if (noise.length > 0) series.note(noiseText(noise, pairs < needed ? undefined : pairs));
      },
    });
    const comparison = { ...compareSides(sides, { ...settings, design: 'pairs', interrupted }), noise };
    // Print first, so that a full disk cannot lose results that took long to measure.
    report(comparison, given);
    await series.save('comparison.json', comparison);
    if (given.chart !== undefined && !interrupted) await drawComparison(comparison, given.chart);
    return { conclusion: comparison.conclusion, isComplete: !interrupted };
  });
}

function report(comparison: Comparison, { json, markdown }: CompareArguments): void {
  if (json) console.log(JSON.stringify(comparison, null, 2));
  else console.log(markdown ? comparisonMarkdown(comparison) : comparisonText(comparison));
}

function readSettings(given: CompareArguments) {
  const reader = new ArgumentReader();
  if (given.sides.length < 2)
    reader.reject('compare', 'expected at least two runs or configurations, for example results/a results/b');
  const metrics = given.metric.map((text) => reader.metric(text, '--metric'));
  const count = { max: 1000, isWhole: true, example: '10' };
  const settings = {
    // A repeated metric would count twice in the adjustment for multiple tests.
    metrics: [...new Map(metrics.map((metric) => [metric.name, metric])).values()],
    pairs: reader.number(given.pairs, '--pairs', { ...count, min: 2 }),
    noisePairs: reader.number(given.noisePairs, '--noise-pairs', { ...count, min: 0 }),
    confidence: Number(given.confidence),
    tolerance: given.tolerance === undefined ? undefined : reader.percentage(given.tolerance, '--tolerance'),
    strict: given.strict === true,
  };
  if (!(settings.confidence >= 0.5 && settings.confidence < 1))
    reader.reject(
      '--confidence',
      `"${given.confidence}" is not a number from 0.5 to below 1; use for example 0.95`,
    );
  reader.done();
  return settings;
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}
