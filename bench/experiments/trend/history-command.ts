// `rkv bench history`: shows a metric over all runs with the same name, and marks statistically significant
// changes.
import { basename, resolve } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { runFlags } from '../../config/flags.js';
import { unitOf } from '../../statistics/index.js';
import { ArgumentReader } from '../read-arguments.js';
import { readRuns, type StoredRun } from '../stored-runs.js';
import { historyOf } from './history.js';
import { historyText } from './history-text.js';

interface HistoryArguments {
  name?: string | undefined;
  results: string;
  metric: string;
  confidence: string;
  tolerance?: string | undefined;
  since?: string | undefined;
  limit: string;
  chart?: string | undefined;
  json: boolean;
  strict: boolean;
}

export const historyCommand: CommandModule<object, HistoryArguments> = {
  command: 'history [name]',
  describe: 'Show a metric over all runs of a name, and mark statistically significant changes',
  builder: (yargs) => options(yargs) as unknown as Argv<HistoryArguments>,
  handler: show,
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  return yargs
    .positional('name', {
      type: 'string',
      describe: 'Name given to the runs with --name (default: the name of the newest named run)',
    })
    .option('results', { ...text, default: runFlags.results.default, describe: 'Results folder' })
    .option('metric', {
      ...text,
      default: 'p99',
      describe: 'Metric to show, such as rate, errors, p99 or get.p50',
    })
    .option('confidence', {
      ...text,
      default: '0.95',
      describe: 'Confidence level of the change detection, from 0.5 to 0.99',
    })
    .option('tolerance', {
      ...text,
      describe:
        'Regression from the best earlier level that still passes, such as 5% (default: any significant one fails)',
    })
    .option('since', {
      ...text,
      describe: 'Accept this run as the new normal, and start there: its ID, a prefix of it, or its folder',
    })
    .option('limit', {
      ...text,
      default: '40',
      describe: 'Number of runs to print, or 0 for all. All runs are always analyzed',
    })
    .option('chart', { ...text, describe: 'Draw the history into this PNG file' })
    .option('json', { type: 'boolean', default: false, describe: 'Print JSON' })
    .option('strict', {
      type: 'boolean',
      default: false,
      describe: 'Exit with 4 after a regression or a failed run, and with 5 if the history is inconclusive',
    })
    .example('$0 bench run --name nightly', 'Run this every night')
    .example('$0 bench history nightly --metric get.p99 --chart nightly.png', 'Show the trend');
}

async function show(given: HistoryArguments): Promise<void> {
  const reader = new ArgumentReader();
  const metric = reader.metric(given.metric, '--metric');
  const confidence = reader.number(given.confidence, '--confidence', {
    min: 0.5,
    max: 0.99,
    example: '0.95',
  });
  const limit = reader.number(given.limit, '--limit', { min: 0, max: 1e9, isWhole: true, example: '40' });
  const tolerance =
    given.tolerance === undefined ? undefined : reader.percentage(given.tolerance, '--tolerance');
  reader.done();
  const { runs, damaged, unfinished } = await readRuns(given.results, { nested: true });
  const name = given.name ?? runs.find(({ results }) => results.run.name !== undefined)?.results.run.name;
  const own = runs.filter(({ results }) => results.run.name === name).reverse();
  if (name === undefined || own.length === 0) throw noRuns(given, runs);
  // Unfinished runs matter only if they started after the newest finished run. Run IDs begin with the start
  // time, so they sort chronologically.
  const newer = unfinished.filter((folder) => basename(folder) > own.at(-1)!.results.run.id);
  const unreadable = [...damaged, ...newer.map((folder) => `${folder}: the run did not write results.json`)];
  const history = historyOf(
    own.map(({ results }) => results),
    metric,
    { name, confidence, tolerance, since: acceptedIndex(given.since, own), strict: given.strict, unreadable },
  );
  process.exitCode = history.conclusion.exitCode;
  if (given.json) console.log(JSON.stringify(history, null, 2));
  else console.log(historyText(history, limit === 0 ? history.runs.length : limit));
  for (const note of reader.unknownOperations(own)) console.error(note);
  for (const message of damaged) console.error(`Skipped: ${message}`);
  if (given.chart === undefined) return;
  const { drawHistory } = await import('../../../charts/index.js');
  await drawHistory({ ...history, unit: unitOf(metric.statistic), latest: own.at(-1)!.results }, given.chart);
}

/** Of several runs that match a prefix, such as a date, the first is accepted. */
function acceptedIndex(text: string | undefined, runs: readonly StoredRun[]): number | undefined {
  if (text === undefined) return undefined;
  const index = runs.findIndex(
    ({ folder, results }) => results.run.id.startsWith(text) || resolve(folder) === resolve(text),
  );
  if (index >= 0 && text !== '') return index;
  const message = `"${text}" is not a run of this history; give the ID of one, such as ${runs.at(-1)!.results.run.id}`;
  throw new ConfigurationError([{ path: '--since', message }]);
}

function noRuns({ name, results }: HistoryArguments, runs: readonly StoredRun[]): ConfigurationError {
  const names = [...new Set(runs.flatMap((run) => run.results.run.name ?? []))];
  const known =
    names.length === 0
      ? 'name your runs with "rkv bench run --name NAME"'
      : `available names: ${names.join(', ')}`;
  const what = name === undefined ? 'no run has a name' : `no run is named "${name}"`;
  return new ConfigurationError([{ path: 'history', message: `${what} in ${results}; ${known}` }]);
}
