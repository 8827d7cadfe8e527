// `rkv bench show`: prints a stored run as a report, Markdown or JSON.

import type { Argv, CommandModule } from 'yargs';
import type { Results } from '../../results/schema.js';
import { runFlags } from '../config/flags.js';
import { findRun } from '../experiments/stored-runs.js';
import { conclusionOf } from '../judge/conclude-run.js';
import { runMarkdown } from '../report/run-markdown.js';
import { renderReport } from '../report/terminal/console-report.js';
import { plainText, startText } from '../report/terminal/text-table.js';

interface ShowArguments {
  run: string;
  results: string;
  markdown?: boolean | undefined;
  json?: boolean | undefined;
  verbose?: boolean | undefined;
}

export const showCommand: CommandModule<object, ShowArguments> = {
  command: 'show [run]',
  describe: 'Show a run that has been measured, also as Markdown for a pull request',
  builder: (yargs) => options(yargs) as unknown as Argv<ShowArguments>,
  handler: async ({ run, results: base, markdown, json, verbose }) => {
    const { folder, results } = await findRun(run, base);
    const conclusion = conclusionOf(results);
    if (json) console.log(JSON.stringify(results, null, 2));
    else if (markdown) console.log(runMarkdown(results));
    else console.log(`${about(results)}\n${renderReport({ ...results, conclusion }, folder, { verbose })}`);
  },
};

function about({ run }: Results): string {
  const tags = run.tags === undefined || run.tags.length === 0 ? [] : [`tags ${run.tags.join(', ')}`];
  const line = plainText([run.name ?? run.id, startText(run.startedAt), ...tags].join(', '));
  return run.note === undefined ? line : `${line}\n${plainText(run.note)}`;
}

function options(yargs: Argv): Argv {
  return yargs
    .positional('run', {
      type: 'string',
      default: 'current',
      describe: 'Folder of the run, its id or the beginning of that, or its name for the newest one',
    })
    .option('results', {
      type: 'string',
      requiresArg: true,
      default: runFlags.results.default,
      describe: 'Folder of the runs',
    })
    .option('markdown', { type: 'boolean', describe: 'Print Markdown' })
    .option('json', { type: 'boolean', describe: 'Print results.json' })
    .option('verbose', { type: 'boolean', describe: runFlags.verbose.help })
    .conflicts('markdown', ['json', 'verbose'])
    .example(
      '$0 bench show nightly --markdown | gh pr comment --body-file -',
      'the newest run called nightly',
    );
}
