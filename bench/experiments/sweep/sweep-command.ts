// `rkv bench sweep`: measures stores over the values of one or more parameters, and reports which store leads
// at which values.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { ExitCode } from '../../../platform/exit-codes.js';
import { RkvError, reasonOf } from '../../../platform/rkv-error.js';
import { type MeasuredSweep, plannedRuns, type Sweep } from '../../../results/sweep.js';
import { declareFlags } from '../../config/declare-flags.js';
import type { RunArguments } from '../../config/flags.js';
import { checkJunit, checkResultsBase, newRunId, writeJunit } from '../../report/files/index.js';
import { plainText, textTable } from '../../report/terminal/text-table.js';
import { compilingLate, drawFindings } from '../../run/draw-charts.js';
import { untilInterrupted } from '../../run/interruption.js';
import { endWithOuterProcess, isInOwnNetwork, runInOwnNetwork } from '../../stores/own-network.js';
import { ArgumentReader } from '../read-arguments.js';
import { commandLine } from './describe-sweep.js';
import { defaultDuration, defaultRepeats, planSweep, type SweepPlan } from './plan-sweep.js';
import { newSweep, planText, remainingTurns, resumedSweep, runSweep } from './run-sweep.js';
import { sweepMarkdown, sweepText } from './sweep-report.js';

interface SweepArguments extends RunArguments {
  vary?: string[] | undefined;
  repeats?: string | undefined;
  resume?: string | undefined;
  dryRun: boolean;
  markdown: boolean;
  runCharts: boolean;
}

export const sweepCommand: CommandModule<object, SweepArguments> = {
  command: 'sweep',
  describe: 'Compare stores over the values of any setting, and report who leads where',
  builder: (yargs) => options(yargs) as unknown as Argv<SweepArguments>,
  handler: async (given) => {
    process.exitCode = await sweep(given);
  },
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  const off = { type: 'boolean', default: false } as const;
  const own = yargs.group(['vary', 'repeats', 'dry-run', 'resume', 'markdown', 'run-charts'], 'Sweep:');
  return declareFlags(own, {
    hidden: ['ui'],
    help: {
      store:
        'Store to compare; may be repeated. A kind (redis, valkey, memcached, etcd, postgres, mysql, rkv, or a cluster such as redis-sentinel) or a path is started fresh for every run, and takes a label and arguments: "io4=valkey --io-threads 4". A URL names a running store',
      duration: `Length of each run (default ${defaultDuration}, or until 15s after the last fault)`,
      connections:
        'Connections per load thread and server: shared (one), a number, or per-worker (the default)',
      results: 'Results folder; each sweep gets a subfolder (default results)',
      name: 'Title of the report, also used in the name of the folder',
      json: 'Print sweep.json instead of the report',
      strict: 'Exit with code 5 unless the verdict of every run is VALID',
    },
  })
    .option('vary', {
      ...text,
      array: true,
      describe:
        'NAME=a,b,c: the values of a flag, or of a {NAME} placeholder in a store; may be repeated. Separate values that contain commas with semicolons',
    })
    .option('repeats', { ...text, describe: `Runs of each store at each point (default ${defaultRepeats})` })
    .option('dry-run', { ...off, describe: 'Check every point and print the plan, without running anything' })
    .option('resume', {
      ...text,
      describe: 'Continue the sweep in this folder; give the same flags as before',
    })
    .option('markdown', { ...off, describe: 'Print the report as Markdown' })
    .option('run-charts', { ...off, describe: 'Also draw the charts of every single run' })
    .epilogue(
      'Exit code 4: a threshold or guarantee failed in some run. Exit code 5: some run failed, so the sweep is inconclusive.',
    )
    .example(
      '$0 bench sweep --store redis --store valkey --vary workers=1,4,16,64',
      'two stores by concurrency',
    )
    .example("$0 bench sweep --store 'valkey --io-threads {io}' --vary io=1,2,4", 'a setting of the store')
    .example(
      "$0 bench sweep --store redis --vary 'operations=get=9,put=1;get=1,put=1'",
      'values with commas',
    );
}

async function sweep(given: SweepArguments): Promise<number> {
  checkArguments(given);
  const { config, vary = [], repeats, resume, junit, strict, runCharts } = given;
  const plan = await planSweep({ config, flags: given, vary, repeats });
  const folder = resume ?? join(plan.base, `sweep-${newRunId(plan.name)}`);
  const command = commandLine(process.argv.slice(2));
  const start = await (resume === undefined ? newSweep : resumedSweep)(plan, folder, command);
  if (plan.needsOwnNetwork && !given.dryRun && !isInOwnNetwork()) return runInOwnNetwork();
  endWithOuterProcess();
  for (const line of plan.notes) printNote(line);
  if (given.dryRun) {
    console.log(dryRunText(plan, start, given.json));
    return ExitCode.success;
  }
  await checkResultsBase(resume ?? plan.base);
  if (junit !== undefined) await checkJunit(junit);
  await mkdir(folder, { recursive: true });
  const note = given.quiet ? () => {} : printNote;
  note(`${planText(plan, start)}. Results go to ${folder}`);
  const result = await untilInterrupted((signal) =>
    runSweep({ plan, start, folder, strict, runCharts, signal, note }),
  );
  await report(result, folder, given, note);
  return result.conclusion.exitCode;
}

function printNote(text: string): void {
  for (const line of text.split('\n')) process.stderr.write(`${plainText(line)}\n`);
}

function checkArguments(given: SweepArguments): void {
  const reader = new ArgumentReader();
  if (given.ui !== undefined) reader.reject('--ui', 'shows a single run; to follow a sweep, start rkv ui');
  if (given.json && given.markdown) reader.reject('--markdown', 'cannot be combined with --json; choose one');
  for (const flag of ['repeats', 'resume'] as const)
    if (Array.isArray(given[flag])) reader.reject(`--${flag}`, 'is given more than once; give it once');
  reader.done();
}

function dryRunText(plan: SweepPlan, sweep: MeasuredSweep, json: boolean): string {
  const { stores, parameters, points, repeats, load } = sweep;
  const turns = remainingTurns(sweep);
  const order = turns.map(({ point, store, repeat }) => ({ point, store, repeat }));
  if (json) return JSON.stringify({ stores, parameters, points, repeats, load, runs: order }, null, 2);
  const heading = ['run', 'repeat', 'store', ...parameters.map(({ name }) => name)];
  const rows = order.map(({ point, store, repeat }, i) => [
    `${i + 1}`,
    `${repeat}`,
    store,
    ...points[point]!,
  ]);
  const table = [heading, ...rows].map((row) => row.map((cell) => plainText(cell)));
  const lines = textTable(table, [...heading.keys()].slice(2));
  return [planText(plan, sweep), `Load: ${plainText(load)}`, '', ...lines].join('\n');
}

async function report(result: Sweep, folder: string, given: SweepArguments, note: (line: string) => void) {
  const { id, startedAt, conclusion, runs } = result;
  if (given.json) console.log(JSON.stringify(result, null, 2));
  else if (given.markdown) console.log(sweepMarkdown(result));
  else if (runs.length > 0) console.log(`${given.quiet ? '' : '\n'}${sweepText(result)}`);
  const seconds = (Date.now() - Date.parse(startedAt)) / 1000;
  if (given.junit !== undefined)
    await writeJunit(given.junit, { name: 'rkv sweep', id, startedAt, seconds, conclusion });
  if (runs.length < plannedRuns(result))
    return printNote(`Interrupted. To continue, repeat the command with --resume ${folder}`);
  if (given.charts)
    await compilingLate(() => drawFindings(folder)).catch((cause: unknown) => {
      const message = `${reasonOf(cause)}; the results are saved, so draw them with rkv charts ${folder}`;
      throw new RkvError(message, { cause, exitCode: ExitCode.incomplete });
    });
  note(given.charts ? `Report: ${join(folder, 'report.html')}` : `Results: ${join(folder, 'sweep.csv')}`);
}
