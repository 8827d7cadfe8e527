// `import { runBench } from 'rkv'`: a run as a function call. It does the same as `rkv bench run`, with the same files, but
// leaves the process to its caller: it prints nothing, handles no signals, and never ends the process.
import { fileURLToPath } from 'node:url';
import type { Results } from '../results/schema.js';
import { ConfigurationError } from './configuration-error.js';
import type { Driver } from './driver.js';
import { needOwnNetwork } from './faults/index.js';
import { prepareRun } from './run/prepare-run.js';
import { runBench as runPlan } from './run/run-bench.js';
import type { BenchConfigInput } from './schema.js';
import type { WindowFigures } from './sinks/index.js';
import { isInOwnNetwork } from './stores/own-network.js';

/** As in a configuration file; the driver may also be the URL of a module, or a `Driver`. */
export type EmbeddedConfig = Omit<BenchConfigInput, 'driver'> & {
  driver?: string | URL | Driver | undefined;
};

export interface EmbeddedOptions {
  /** Aborting it ends the run, with complete files and the results so far. */
  signal?: AbortSignal | undefined;
  /** Gets the figures of each window (`reportInterval`, a second by default) at its end. */
  onWindow?(figures: WindowFigures): void;
  /** Gets the progress of the run, a line each. */
  onNote?(line: string): void;
  /** Draw the charts and `report.html`, too. */
  charts?: boolean | undefined;
}

export interface EmbeddedRun {
  /** The content of `results.json`. */
  results: Results;
  /** The folder of its files. */
  folder: string;
}

/**
 * Runs a benchmark: a configuration, or the path of a file with one. Rejects with ConfigurationError, before anything is
 * started; with an Error when the store refused or a load thread died; with the signal's reason when it was aborted before
 * anything was measured. Whatever way it ends, the servers that it started are gone.
 *
 * A driver that is an object runs in the caller's thread, and shares it with all that happens there; a module gets
 * load threads of its own.
 */
export async function runBench(
  config: EmbeddedConfig | string,
  {
    signal = new AbortController().signal,
    onWindow,
    onNote = () => {},
    charts = false,
  }: EmbeddedOptions = {},
): Promise<EmbeddedRun> {
  signal.throwIfAborted();
  const { found, plan, notes } = await prepare(config);
  notes.forEach(onNote);
  const outcome = await runPlan({
    plan,
    found,
    signal,
    note: onNote,
    live: undefined,
    charts,
    sinks: onWindow === undefined ? [] : [{ name: 'onWindow', window: onWindow, end: async () => {} }],
  });
  if (outcome === undefined) throw signal.reason;
  return outcome;
}

async function prepare(given: EmbeddedConfig | string) {
  if (typeof given === 'string') return checked(await prepareRun(given, {}));
  const { driver, ...config } = given;
  if (driver === undefined) return checked(await prepareRun(config, {}));
  if (typeof driver === 'string') return checked(await prepareRun({ ...config, driver }, {}));
  if (driver instanceof URL)
    return checked(await prepareRun({ ...config, driver: fileURLToPath(driver) }, {}));
  const prepared = await prepareRun(config, {}, undefined, { driver });
  const { threads, agents } = prepared.plan;
  if (threads === 1 && agents === undefined) return checked(prepared);
  const message =
    'a driver that is an object runs in the thread that made it; pass the path of its module instead';
  throw new ConfigurationError([{ path: agents === undefined ? 'threads' : 'agents', message }]);
}

function checked(prepared: Awaited<ReturnType<typeof prepareRun>>) {
  if (!needOwnNetwork(prepared.plan.faults) || isInOwnNetwork()) return prepared;
  const message =
    'a partition needs a network of its own, which only `rkv bench run` creates; use a pause instead';
  throw new ConfigurationError([{ path: 'faults', message }]);
}
