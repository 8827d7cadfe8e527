// `rkv bench search`: finds the highest rate that a store serves within a service level.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { ConfigurationError, type ConfigurationProblem } from '../../../platform/configuration-error.js';
import { ExitCode } from '../../../platform/exit-codes.js';
import { readRate } from '../../../platform/numbers.js';
import type { BenchPlan } from '../../config/bench-plan.js';
import { declareFlags } from '../../config/declare-flags.js';
import { flagText, modeFlags, type RunArguments, runFlags } from '../../config/flags.js';
import { operationsMaxDefault } from '../../config/plan-verification.js';
import { ResolvedConfig } from '../../config/resolved-config.js';
import { checkJunit, checkResultsBase, newRunId, writeJunit } from '../../report/files/index.js';
import { drawFindings } from '../../run/draw-charts.js';
import { untilInterrupted } from '../../run/interruption.js';
import { type PreparedRun, prepareRun } from '../../run/prepare-run.js';
import { runBench } from '../../run/run-bench.js';
import { checkOwnNetwork } from '../../stores/own-network-problems.js';
import { runSearch, trialMs } from './run-search.js';
import { searchText, trialLine } from './search-text.js';

interface SearchArguments extends RunArguments {
  slo: string[];
  from: string;
  to: string;
  repeats: string;
  precision: string;
  resume?: string | undefined;
}

/** Defaults for each trial. */
const trialDuration = '10s';
const trialWarmUp = '2s';
const confidence = 0.95;

export const searchCommand: CommandModule<object, SearchArguments> = {
  command: 'search',
  describe: 'Find the highest rate that meets a service level',
  builder: (yargs) => options(yargs) as unknown as Argv<SearchArguments>,
  handler: async (given) => {
    process.exitCode = await search(given);
  },
};

function options(yargs: Argv): Argv {
  const text = { type: 'string', requiresArg: true } as const;
  return declareFlags(yargs.group(['slo', 'from', 'to', 'repeats', 'precision', 'resume'], 'Search:'), {
    hidden: ['rate', 'threshold'],
    help: {
      results: 'Folder for the results; each search gets a folder in it',
      json: 'Print the report as JSON',
      duration: `Length of a trial (default ${trialDuration}); longer where a percentile needs more operations`,
      warmUp: `Warm-up before each trial (default ${trialWarmUp})`,
    },
  })
    .option('slo', {
      ...text,
      array: true,
      default: ['p99 < 10ms'],
      describe:
        'SLO that a rate must meet; may be repeated. The store must also serve 98% of the offered rate',
    })
    .option('from', { ...text, default: '1000', describe: 'First rate to try, in operations per second' })
    .option('to', { ...text, default: '10000000', describe: 'Highest rate to try' })
    .option('repeats', {
      ...text,
      default: '3',
      describe: 'Trials per rate, an odd number; the majority decides',
    })
    .option('precision', {
      ...text,
      default: '5%',
      describe: 'Stop searching once the capacity is known to within this percentage',
    })
    .option('resume', { ...text, describe: 'Continue the search in this folder' })
    .epilogue(
      `Each trial is a run at a constant offered rate: ${trialWarmUp} of warm-up and ${trialDuration} of measurement, unless you set --warm-up and --duration. It is longer when a percentile needs more operations. Exit code 4: no rate meets the SLO. Exit code 5: the trials were inconclusive.`,
    )
    .example(
      '$0 bench search --driver redis --workers 64 --slo "p99 < 2ms"',
      'the capacity of a Redis server',
    )
    .example(
      '$0 bench search --slo "get.p99 < 5ms" --slo "errors < 0.1%" --precision 2%',
      'the capacity of a bundled cluster',
    )
    .example('$0 bench search --resume results/search-abc', 'continue after Ctrl-C, with the same flags');
}

async function search(given: SearchArguments): Promise<number> {
  const settings = readSettings(given);
  const { resume, junit, results: base = runFlags.results.default, slo } = given;
  const prepareAt = trialPlanner(await ResolvedConfig.from(given.config), given);
  const { plan: first } = await prepareAt(settings.from, base);
  checkOwnNetwork(first);
  const workload = hashOf(first);
  if (resume !== undefined && !existsSync(join(resume, 'search.json')))
    throw new ConfigurationError([
      { path: '--resume', message: `"${resume}" has no search.json; give the folder of an earlier search` },
    ]);
  await checkResultsBase(resume ?? base);
  if (junit !== undefined) await checkJunit(junit);
  const started = new Date();
  const folder = resume ?? join(base, `search-${newRunId()}`);
  await mkdir(folder, { recursive: true });
  const note = given.quiet ? () => {} : (line: string) => void process.stderr.write(`${line}\n`);
  let hasSaidWrites = false;
  const report = await untilInterrupted((signal) =>
    runSearch({
      folder,
      strict: given.strict,
      start: { slo, settings, confidence, workload },
      runAt: async (rate, boundBefore) => {
        const { plan, found } = await prepareAt(rate, join(folder, 'trials'));
        const outcome = await runBench({
          plan: { ...plan, durationMs: trialMs({ ...plan, rate, boundBefore }) },
          found,
          signal,
          note: () => {},
          onWrites: (line) => {
            if (!hasSaidWrites) note(line);
            hasSaidWrites = true;
          },
          live: undefined,
          charts: false,
        });
        return signal.aborted ? undefined : outcome;
      },
      onTrial: (trial, trials) => note(trialLine(trial, trials.length)),
    }),
  );
  if (report === undefined) {
    note(`Interrupted; to continue, add --resume ${folder}`);
    return ExitCode.interrupted;
  }
  console.log(given.json ? JSON.stringify(report, null, 2) : searchText(report));
  if (given.charts) await drawFindings(folder);
  note(`The trials are in ${folder}`);
  const { conclusion } = report;
  const suite = { name: 'rkv search', id: folder, startedAt: started.toISOString(), conclusion };
  if (junit !== undefined)
    await writeJunit(junit, { ...suite, seconds: (Date.now() - started.getTime()) / 1000 });
  return conclusion.exitCode;
}

function trialPlanner(config: ResolvedConfig, { slo, ...flags }: SearchArguments) {
  const file = config.config;
  return (rate: number, testDir: string): Promise<PreparedRun> =>
    prepareRun(
      config,
      {
        ...flags,
        ...(flags.duration === undefined && file.duration === undefined ? { duration: trialDuration } : {}),
        ...(flags.warmUp === undefined && file.warmUp === undefined ? { warmUp: trialWarmUp } : {}),
        rate: `${rate}`,
        threshold: slo,
        results: testDir,
      },
      { raw: false },
    );
}

/** Identifies everything in a plan that affects a trial, except for the rate. */
function hashOf({ mode: _, testDir: __, ...plan }: BenchPlan): string {
  // In version 0.1, the default of `verify.operationsMax` was 1,000,000. Hashing that value in place of the
  // current default lets searches from that version be resumed.
  if (plan.verify?.operationsMax === operationsMaxDefault)
    plan.verify = { ...plan.verify, operationsMax: 1_000_000 };
  return createHash('sha256').update(JSON.stringify(plan)).digest('hex').slice(0, 16);
}

function readSettings(given: SearchArguments) {
  const problems: ConfigurationProblem[] = [];
  const number = (
    text: string,
    flag: string,
    isValid: (value: number) => boolean,
    expected: string,
  ): number => {
    const value = readRate(text) ?? Number.NaN;
    if (!isValid(value)) problems.push({ path: flag, message: `"${text}" is not ${expected}` });
    return value;
  };
  const isRate = (value: number): boolean => value >= 1 && value <= 10_000_000;
  const rates = 'a rate from 1 to 10000000 operations per second';
  const from = number(given.from, '--from', isRate, rates);
  const to = number(given.to, '--to', isRate, rates);
  if (from > to) problems.push({ path: '--from', message: `${from} is above --to ${to}; swap them` });
  const isOdd = (value: number): boolean => Number.isInteger(value) && value % 2 === 1 && value <= 99;
  const repeats = number(given.repeats, '--repeats', isOdd, 'an odd number from 1 to 99');
  const precision =
    number(
      given.precision.replace(/\s*%$/, ''),
      '--precision',
      (value) => value >= 0.1 && value <= 50,
      'a share from 0.1% to 50%',
    ) / 100;
  for (const flag of [...modeFlags, 'threshold'] as const)
    if (given[flag] !== undefined)
      problems.push({
        path: flagText(flag),
        message: 'cannot be set, as the search chooses the rates; use --from, --to and --slo',
      });
  if (problems.length > 0) throw new ConfigurationError(problems);
  return { from, to, repeats, precision };
}
