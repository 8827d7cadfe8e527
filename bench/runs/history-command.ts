// `rkv bench history`: a metric over all runs of a name, with the changes that are more than chance.
import type { Argv, CommandModule } from 'yargs';
import { runFlags } from '../config/flags.js';
import { ConfigurationError } from '../configuration-error.js';
import { unitOf } from '../statistics/index.js';
import { historyOf } from './history.js';
import { historyText } from './history-text.js';
import { ArgumentReader } from './read-arguments.js';
import { readRuns, type StoredRun } from './stored-runs.js';

interface HistoryArguments {
  name?: string | undefined;
  results: string;
  metric: string;
  confidence: string;
  limit: string;
  chart?: string | undefined;
  json: boolean;
}

export const historyCommand: CommandModule<object, HistoryArguments> = {
  command: 'history [name]',
  describe: 'Draw a metric over all runs of a name, and mark the changes that are more than chance',
  builder: (yargs) => options(yargs) as unknown as Argv<HistoryArguments>,
  handler: show,
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  return yargs
    .positional('name', {
      type: 'string',
      describe: 'Name that the runs have by --name (default: that of the newest run with one)',
    })
    .option('results', { ...text, default: runFlags.results.default, describe: 'Folder of the runs' })
    .option('metric', { ...text, default: 'p99', describe: 'Metric to draw: rate, errors, p99, get.p50 ...' })
    .option('confidence', {
      ...text,
      default: '0.95',
      describe: 'Probability that no change is marked where there is none, from 0.5 to 0.99',
    })
    .option('limit', {
      ...text,
      default: '40',
      describe: 'Number of runs to draw on the terminal; 0 for all. All are tested',
    })
    .option('chart', { ...text, describe: 'Draw the history into this PNG file' })
    .option('json', { type: 'boolean', default: false, describe: 'Print JSON' })
    .example('$0 bench run --name nightly', 'each night')
    .example('$0 bench history nightly --metric get.p99 --chart nightly.png', 'what came of it');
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
  reader.done();
  const { runs, damaged } = await readRuns(given.results, { nested: true });
  const name = given.name ?? runs.find(({ results }) => results.run.name !== undefined)?.results.run.name;
  const own = runs.filter(({ results }) => results.run.name === name).reverse();
  if (name === undefined || own.length === 0) throw noRuns(given, runs);
  const history = historyOf(
    own.map(({ results }) => results),
    metric,
    { name, confidence },
  );
  if (given.json) console.log(JSON.stringify(history, null, 2));
  else console.log(historyText(history, limit === 0 ? history.runs.length : limit));
  for (const note of reader.unknownOperations(own)) console.error(note);
  for (const message of damaged) console.error(`Left out: ${message}`);
  if (given.chart === undefined) return;
  const { drawHistory } = await import('../../charts/index.js');
  await drawHistory({ ...history, unit: unitOf(metric.statistic) }, given.chart);
}

function noRuns({ name, results }: HistoryArguments, runs: readonly StoredRun[]): ConfigurationError {
  const names = [...new Set(runs.flatMap((run) => run.results.run.name ?? []))];
  const known =
    names.length === 0 ? 'none there has a name: give runs one with --name' : `there are ${names.join(', ')}`;
  const what = name === undefined ? 'no run has a name' : `no run is called "${name}"`;
  return new ConfigurationError([{ path: 'history', message: `${what} in ${results}; ${known}` }]);
}
