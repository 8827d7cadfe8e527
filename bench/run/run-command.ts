// `rkv bench run`: from flags to a run, and from its outcome to an exit code.
import type { Argv, CommandModule } from 'yargs';
import type { Results } from '../../results/schema.js';
import { declareFlags } from '../config/declare-flags.js';
import type { RunArguments } from '../config/flags.js';
import { needOwnNetwork } from '../faults/index.js';
import { checkJunit, writeJunit } from '../output/index.js';
import type { BenchConfigInput } from '../schema.js';
import { endWithOuterProcess, isInOwnNetwork, runInOwnNetwork } from '../stores/own-network.js';
import { renderReport, unwrittenLines } from '../terminal/console-report.js';
import { LiveView } from '../terminal/live-view.js';
import { interruptedExitCode, untilInterrupted } from './interruption.js';
import type { RunOutcome } from './measured-run.js';
import { type PreparedRun, prepareRun } from './prepare-run.js';
import { runTests, testSeriesOf } from './redis-benchmark-suite.js';
import { runBench } from './run-bench.js';
import { type RunOnPage, runWithPage } from './run-with-page.js';

export const runCommand: CommandModule<object, RunArguments> = {
  command: 'run',
  describe: 'Run a benchmark; without flags, on a cluster of three nodes that rkv starts',
  builder: (yargs) =>
    declareFlags(yargs)
      .example('$0 bench run', 'a bundled cluster: a warm-up until it is steady, then 1 minute')
      .example('$0 bench run --driver redis --endpoint 127.0.0.1:6379 --workers 50', 'a Redis server')
      .example('$0 bench run --driver redis --workers 50 --rate 1000', 'at 1000 operations per second')
      .example(
        '$0 bench run --config my-load.yaml --duration 10s',
        'a configuration file',
      ) as unknown as Argv<RunArguments>,
  handler: async (given) => {
    process.exitCode = await runConfigured(given.config, given);
  },
};

/** Runs a configuration, or the path of one, with its flags, and gives the exit code: that of the first test that has one. */
export async function runConfigured(
  config: string | BenchConfigInput | undefined,
  given: RunArguments,
): Promise<number> {
  const series = await testSeriesOf(config, given);
  if (series === undefined) return runPrepared(await prepareRun(config, given), given);
  const codes = (await runTests(series)).map((results) => exitCodeOf(results, given.strict));
  return codes.length === 0 ? interruptedExitCode : (codes.find((code) => code !== 0) ?? 0);
}

/** Runs a prepared plan and gives the exit code. */
export async function runPrepared({ found, plan, notes }: PreparedRun, given: RunArguments): Promise<number> {
  if (needOwnNetwork(plan.faults) && !isInOwnNetwork()) return runInOwnNetwork();
  endWithOuterProcess();
  if (given.junit !== undefined) await checkJunit(given.junit);
  for (const note of notes) process.stderr.write(`${note}\n`);
  const live = given.quiet ? undefined : new LiveView(process.stderr);
  const note = live?.note ?? (() => {});
  return untilInterrupted(async (signal) => {
    const run = (on: Run) => runAndReport(on, { plan, found, live }, given);
    const outcome =
      given.ui === undefined
        ? await run({ signal, note })
        : await runWithPage({ port: given.ui, signal, note }, run);
    return outcome === undefined ? interruptedExitCode : exitCodeOf(outcome.results, given.strict);
  });
}

/** Of a run with a page, and of one without. */
type Run = Omit<RunOnPage, 'page'> & Partial<RunOnPage>;

async function runAndReport(
  { page, signal, note }: Run,
  prepared: Pick<PreparedRun, 'plan' | 'found'> & { live: LiveView | undefined },
  given: RunArguments,
): Promise<RunOutcome | undefined> {
  let reported: Results['unwritten'];
  const outcome = await runBench({
    ...{ ...prepared, signal, note, watch: page, charts: given.charts },
    onMeasured: ({ results, folder }) => {
      reported = results.unwritten ?? [];
      if (!given.json) console.log(renderReport(results, folder));
      page?.activity('drawing');
    },
  });
  if (outcome === undefined) return undefined;
  const { results } = outcome;
  // One document, so it waits for the last file that may be missing.
  if (given.json) console.log(JSON.stringify(results, null, 2));
  else for (const line of unwrittenLines(results, reported)) console.log(line);
  // Thresholds have cases of their own.
  const countsVerdict = exitCodeOf({ ...results, thresholds: [] }, given.strict) !== 0;
  if (given.junit !== undefined) await writeJunit(given.junit, results, countsVerdict);
  return outcome;
}

/** Something that was to be gone is still in the store. */
function hasLeftovers({ cleanUp, teardownProblem }: Pick<Results, 'cleanUp' | 'teardownProblem'>): boolean {
  return teardownProblem !== undefined || (cleanUp !== undefined && cleanUp.problem !== null);
}

export function exitCodeOf(
  { run: { end }, total, verdict, thresholds = [], verification, unwritten = [], ...left }: Results,
  strict: boolean,
): number {
  if (end === 'interrupted') return interruptedExitCode;
  if (end === 'shutdown-on-error' || end === 'aborted') return 1;
  if (end === 'crashed' || end === 'agent-lost') return 2;
  if (thresholds.some(({ passed }) => !passed)) return 4;
  if (verification !== undefined && verification.broken.length > 0) return 4;
  if (unwritten.length > 0 || hasLeftovers(left)) return 2;
  if (strict && verdict.kind !== 'VALID') return 5;
  return total.ok === 0 ? 1 : 0;
}
