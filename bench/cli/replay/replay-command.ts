// `rkv bench replay` repeats an earlier run or a trace on any driver. A run with --record is replayed with
// its recorded timing. Any other run is regenerated from its seed. An open loop then has the same operations
// at the same times, while a closed loop keeps only the order of each worker's operations.

import { join } from 'node:path';
import type { Argv, CommandModule } from 'yargs';
import { ConfigurationError } from '../../../platform/configuration-error.js';
import { redactedMarker } from '../../../platform/redact.js';
import { oneLine } from '../../../results/format.js';
import { readResults } from '../../../results/read-run.js';
import type { Results } from '../../../results/schema.js';
import type { BenchPlan } from '../../config/bench-plan.js';
import { declareFlags } from '../../config/declare-flags.js';
import { type BenchFlags, modeFlags, type RunArguments } from '../../config/flags.js';
import { driverOfStore } from '../../config/plan-store.js';
import type { BenchConfigInput } from '../../config/schema.js';
import { keptOptions } from '../../config/secret-options.js';
import { withoutAddress } from '../../config/store-options.js';
import { driverOfUrl } from '../../config/store-url.js';
import { workloadHash } from '../../config/workload-hash.js';
import { traceFileName } from '../../report/files/index.js';
import { endpointFlags } from '../../report/terminal/console-report.js';
import { checkWorkload, type PreparedRun, prepareRun } from '../../run/prepare-run.js';
import { runPrepared } from '../run-command.js';
import { prepareTrace, stepsInput } from './prepare-trace.js';

interface ReplayArguments extends RunArguments {
  folder?: string | undefined;
  trace?: string | undefined;
  format?: string | undefined;
  speed?: string | undefined;
  recorded: boolean;
}

/** These flags conflict with a run folder, because they would change its load. */
const loadFlags = [
  'config',
  'workload',
  'workers',
  'operations',
  'order',
  'keyGenerator',
  'valueGenerator',
  'randomAlgorithm',
  'randomSeed',
  ...modeFlags,
  'arrival',
  'atLimit',
  'lateAfter',
  'rampUp',
  'thinkTime',
  'duration',
] as const;

export const replayCommand: CommandModule<object, ReplayArguments> = {
  command: 'replay [folder]',
  describe: 'Repeat the operations of an earlier run, or of a trace',
  builder: (yargs) => {
    const text = { type: 'string', requiresArg: true } as const;
    return declareFlags(
      yargs
        .positional('folder', { type: 'string', describe: 'Folder of the run, for example results/current' })
        .option('recorded', {
          type: 'boolean',
          default: true,
          describe:
            'Use the recording of a run with --record; --no-recorded regenerates its operations from the seed',
        })
        .option('trace', {
          ...text,
          describe: 'Trace file to replay: a recording, Redis MONITOR output, CSV, or a Twitter cache trace',
        })
        .option('format', {
          ...text,
          describe: 'Format of the trace: recorded, monitor, csv or twitter (default: detected)',
        })
        .option('speed', {
          ...text,
          describe: 'Speed of a recording or trace: 2 takes half the time (default 1)',
        })
        .group(['recorded', 'trace', 'format', 'speed'], 'Replay:')
        .conflicts('folder', [...loadFlags]),
      { hidden: ['duration', 'operations', 'keyGenerator', 'valueGenerator', 'rate'] },
    ) as unknown as Argv<ReplayArguments>;
  },
  handler: async (given) => {
    process.exitCode = await runPrepared(await prepare(given), given);
  },
};

async function prepare(given: ReplayArguments): Promise<PreparedRun> {
  const { folder, trace, format, speed, recorded, ...flags } = given;
  if ((folder === undefined) === (trace === undefined))
    throw new ConfigurationError([
      {
        path: 'replay',
        message:
          'name either a run or a trace, for example: replay results/current, or replay --trace capture.txt',
      },
    ]);
  if (trace !== undefined) return prepareTrace({ ...flags, trace, format, speed });
  const results = await readResults(join(folder!, 'results.json'));
  if (recorded && results.recorded !== undefined && format === undefined) {
    const file = join(folder!, traceFileName);
    const prepared = await prepareTrace(
      { ...flags, trace: file, speed },
      { settings: settingsOf(results, given), ...spansOf(results) },
    );
    return { ...prepared, notes: [...prepared.notes, ...replayNotes(results, given)] };
  }
  if (format !== undefined || speed !== undefined)
    throw new ConfigurationError([
      { path: 'replay', message: '--format needs --trace, and --speed needs --trace or a run with --record' },
    ]);
  return prepareReplay(results, flags);
}

function spansOf({ run, config }: Results): { durationMs: number; warmUpMs: number; coolDownMs: number } {
  return {
    durationMs: (run.plannedSeconds ?? Number.POSITIVE_INFINITY) * 1000,
    warmUpMs: (config.warmUpSeconds ?? 0) * 1000,
    coolDownMs: (config.coolDownSeconds ?? 0) * 1000,
  };
}

/**
 * Rebuilds the plan of a run, with a new results folder and optionally another driver. Rejects with a
 * ConfigurationError.
 */
export async function prepareReplay(results: Results, given: RunArguments): Promise<PreparedRun> {
  const { config } = results;
  if (config.trace !== undefined)
    throw new ConfigurationError(
      `this run replayed a trace, so its operations cannot be generated from the seed; use --trace ${config.trace.file}`,
    );
  const prepared = await prepareRun(undefined, given, configOf(results, given));
  const plan: BenchPlan = {
    ...prepared.plan,
    mode:
      config.mode === 'rate' && config.schedule
        ? { kind: 'rate', schedule: config.schedule }
        : {
            kind: 'max',
            thinkTime: config.thinkTime ?? null,
            ...(config.rampUpSeconds === undefined ? {} : { rampUpMs: config.rampUpSeconds * 1000 }),
          },
    ...spansOf(results),
    ...(given.warmUp === undefined ? {} : { warmUpMs: prepared.plan.warmUpMs }),
    ...(given.coolDown === undefined ? {} : { coolDownMs: prepared.plan.coolDownMs }),
    operationsMax:
      given.maxOperations === undefined
        ? (config.operationsMax ?? Number.POSITIVE_INFINITY)
        : prepared.plan.operationsMax,
    workload: config.workload,
  };
  const notes = [...prepared.notes, ...replayNotes(results, given)];
  if (plan.mode.kind === 'max') {
    const canRecord = plan.operations.every(({ command }) => command === undefined);
    const advice = canRecord ? ' A run with --record can be repeated with its times.' : '';
    notes.push(
      `The run was a closed loop: the operations of each worker and their order are the same, but their times depend on the store.${advice}`,
    );
  }
  const hash = workloadHash(plan, await checkWorkload(plan));
  if (config.workloadHash !== undefined && hash !== config.workloadHash) {
    notes.push(
      'The workload differs from that of the run: a file has changed, or a setting that is not in results.json.',
    );
  }
  return { ...prepared, plan, notes };
}

function configOf(results: Results, flags: BenchFlags): BenchConfigInput {
  const { config } = results;
  return {
    ...settingsOf(results, flags),
    operations: config.operations.map(({ steps, thinkTime, ...one }) => ({
      ...one,
      ...(thinkTime === undefined ? {} : { thinkTime: thinkTimeText(thinkTime) }),
      ...(steps === undefined ? {} : { steps: stepsInput(steps) }),
    })) as NonNullable<BenchConfigInput['operations']>,
    ...(config.order === undefined ? {} : { order: config.order }),
  };
}

/**
 * Returns the run's settings except its operations and their timing. Driver options are kept only for the
 * same driver.
 */
function settingsOf(results: Results, flags: BenchFlags): BenchConfigInput {
  const { config, store } = results;
  // The user must name the store. Starting the command from results.json would let a result file run any
  // program, and the driver's default endpoint may hold real data.
  if (store?.command !== undefined && (flags.store ?? flags.endpoint ?? flags.driver) === undefined)
    throw new ConfigurationError(
      `this run used a store that rkv started; add ${oneLine(endpointFlags(results), 1000)}, or name another store`,
    );
  const driver = driverOf(config, flags);
  const { kept } = keptOptions(config.driverOptions);
  const driverOptions = driverOfUrls(flags) === undefined ? kept : withoutAddress(kept);
  return {
    driver: config.driver,
    ...(driver === config.driver ? { driverOptions } : {}),
    concurrentWorkers: config.concurrentWorkers,
    threads: config.threads,
    ...(config.connections === 'per-worker' ? { connections: config.connections } : {}),
    ...(driver === config.driver && Number(config.connections) > 1
      ? { connections: Number(config.connections) }
      : {}),
    keyGenerator: config.keyGenerator,
    ...(config.outcomes === undefined ? {} : { outcomes: config.outcomes }),
    ...(config.keyPrefix === undefined ? {} : { keyPrefix: config.keyPrefix }),
    ...(config.ttlMs === undefined ? {} : { ttl: `${config.ttlMs}ms` }),
    valueGenerator: config.valueGenerator,
    randomAlgorithm: config.randomAlgorithm,
    randomSeed: config.randomSeed,
    reportInterval: `${config.reportIntervalSeconds * 1000}ms`,
    ...(config.timeoutMs === undefined ? {} : { timeout: `${config.timeoutMs}ms` }),
    ...(config.preload === undefined ? {} : { preload: config.preload }),
  };
}

function driverOf(config: Results['config'], flags: BenchFlags): string {
  return flags.driver ?? driverOfUrls(flags) ?? config.driver;
}

function driverOfUrls({ endpoint = [], store }: BenchFlags): string | undefined {
  if (store !== undefined) return driverOfStore([store].flat()[0] ?? '');
  return driverOfUrl([endpoint].flat()[0] ?? '');
}

/** Warns about the parts of the original run that a replay does not repeat. */
export function replayNotes(results: Results, flags: BenchFlags): string[] {
  return [
    ...otherStore(results, flags),
    ...missingSecrets(results, flags),
    ...changedCommands(results),
    ...leftOutSteps(results, flags),
  ];
}

/** Setup, teardown and clean-up may delete data, so a replay repeats them only on request. */
function leftOutSteps({ config, cleanUp }: Results, flags: BenchFlags): string[] {
  const left = [
    ...(config.setup !== undefined && flags.setup === undefined ? ['--setup'] : []),
    ...(config.teardown !== undefined && flags.teardown === undefined ? ['--teardown'] : []),
    ...(cleanUp !== undefined && flags.cleanUp === undefined ? ['--clean-up'] : []),
  ];
  return left.length === 0
    ? []
    : [`This replay does not repeat the run's ${left.join(', ')}; add what you need.`];
}

function otherStore(
  results: Results,
  { driver = results.config.driver, endpoint, store }: BenchFlags,
): string[] {
  const flags = endpointFlags(results);
  if (flags === '' || (endpoint ?? store) !== undefined || driver !== results.config.driver) return [];
  return [
    `This replay uses the driver's default endpoint. To use the store of the original run, add ${flags}.`,
  ];
}

function changedCommands({ config }: Results): string[] {
  const changed = config.operations.filter((one) => JSON.stringify(one).includes(redactedMarker));
  if (changed.length === 0) return [];
  return [
    `Secrets are redacted in results.json: ${changed.map(({ name }) => name).join(', ')} will send "${redactedMarker}" in their place. To send them, use bench run with the same configuration.`,
  ];
}

function missingSecrets({ config }: Results, flags: BenchFlags): string[] {
  const hasLogin = driverOfUrls(flags) !== undefined || flags.passwordFile !== undefined;
  const missing = keptOptions(config.driverOptions).missing.filter(
    (name) =>
      !(hasLogin && name === 'password') &&
      !(driverOfUrls(flags) !== undefined && name === 'sentinel.password'),
  );
  if (missing.length === 0 || driverOf(config, flags) !== config.driver) return [];
  return [
    `Secrets are redacted in results.json: set ${missing.join(', ')} of the driver's options in its environment, or use --trace with --config.`,
  ];
}

function thinkTimeText({ kind, meanMs }: NonNullable<Results['config']['thinkTime']>) {
  return kind === 'constant' ? `${meanMs}ms` : { exponential: `${meanMs}ms` };
}
