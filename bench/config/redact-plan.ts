// Converts a plan to the configuration stored in result files, redacting credentials in options, headers,
// paths and commands.
import type { Results } from '../../results/schema.js';
import { commandText } from '../commands/command-template.js';
import type { FaultOutcome } from '../faults/fault-runner.js';
import type { PlannedFault } from '../faults/index.js';
import { commandWithoutSecrets, notKept, textWithoutSecrets } from '../output/index.js';
import type { PlannedTrace } from '../trace/trace.js';
import type { BenchPlan } from './bench-plan.js';
import type { PlannedCommand } from './plan-operations.js';
import { withoutSecrets } from './secret-options.js';

/** Returns the effective configuration for results.json. */
export function configOf(plan: BenchPlan): Results['config'] {
  const { mode, operationsMax } = plan;
  return {
    driver: plan.driver,
    mode: mode.kind,
    schedule: mode.kind === 'rate' ? mode.schedule : null,
    thinkTime: mode.kind === 'max' ? mode.thinkTime : null,
    ...(mode.kind === 'max' && mode.rampUpMs !== undefined ? { rampUpSeconds: mode.rampUpMs / 1000 } : {}),
    warmUpSeconds: plan.warmUpMs / 1000,
    coolDownSeconds: plan.coolDownMs / 1000,
    operationsMax: Number.isFinite(operationsMax) ? operationsMax : null,
    timeoutMs: plan.timeoutMs,
    retries: plan.retries,
    concurrentWorkers: plan.concurrentWorkers,
    threads: plan.threads,
    connections: String(plan.connectionsPerServer ?? plan.connections),
    busyPoll: plan.busyPoll,
    operations: plan.operations.map(withWrittenCommand),
    ...(plan.outcomes === undefined ? {} : { outcomes: plan.outcomes }),
    ...(plan.order === 'random' ? {} : { order: plan.order }),
    ...(plan.trace === undefined ? {} : { trace: traceFacts(plan.trace) }),
    ...(plan.workload === undefined ? {} : { workload: plan.workload }),
    ...(plan.preload === undefined ? {} : { preload: withWrittenCommand(plan.preload) }),
    ...(plan.setup === undefined
      ? {}
      : { setup: plan.setup.map(({ written = '' }) => withoutSecretWords(written)) }),
    ...(plan.teardown === undefined
      ? {}
      : { teardown: plan.teardown.map(({ written = '' }) => withoutSecretWords(written)) }),
    keyGenerator: plan.keyGenerator,
    ...(plan.keyPrefix === undefined ? {} : { keyPrefix: plan.keyPrefix }),
    ...(plan.ttlMs === undefined ? {} : { ttlMs: plan.ttlMs }),
    valueGenerator: plan.valueGenerator,
    randomAlgorithm: plan.randomAlgorithm,
    randomSeed: plan.randomSeed,
    reportIntervalSeconds: plan.reportIntervalMs / 1000,
    ...(plan.cluster === undefined ? {} : { cluster: { ...plan.cluster } }),
    ...(plan.faults.length === 0
      ? {}
      : { faults: plan.faults.map((fault) => ({ ...faultWithoutSecrets(fault) })) }),
    ...(plan.verify === undefined ? {} : { verify: { ...plan.verify, expect: [...plan.verify.expect] } }),
    driverOptions: textsWithoutSecrets(withoutSecrets(plan.driverOptions)) as Record<string, unknown>,
  };
}

/** The plan as `bench check --json` prints it. */
export function planWithoutSecrets(plan: BenchPlan): object {
  const { preload, setup, teardown, store } = plan;
  const storeCommand = (command: PlannedCommand) =>
    shownCommand(command, withoutSecretWords(command.written ?? ''));
  const operation = <T extends { command?: PlannedCommand }>(one: T) => ({
    ...one,
    command: one.command && shownCommand(one.command, withWrittenCommand(one).command),
  });
  return {
    ...plan,
    ...(store?.launch && {
      store: { ...store, launch: { ...store.launch, args: commandWithoutSecrets(store.launch.args) } },
    }),
    operations: plan.operations.map(operation),
    preload: preload && operation(preload),
    setup: setup?.map(storeCommand),
    teardown: teardown?.map(storeCommand),
    faults: plan.faults.map(faultWithoutSecrets),
    agents: textsWithoutSecrets(plan.agents),
    serverMetrics: textsWithoutSecrets(plan.serverMetrics),
    sinks: plan.sinks.map((sink) => ('url' in sink ? textsWithoutSecrets(sink) : sink)),
    driverOptions: textsWithoutSecrets(withoutSecrets(plan.driverOptions)),
  };
}

/**
 * Parsing splits a secret into pieces that cannot be redacted, so such a command is shown only in its written
 * form.
 */
function shownCommand(command: PlannedCommand, written: WrittenCommand = ''): object {
  return JSON.stringify(written).includes(notKept) ? { written } : command;
}

type WrittenCommand = NonNullable<PlannedCommand['written']>;

/** Replaces a parsed command with its redacted source text, which a replay parses again. */
export function withWrittenCommand<T extends { command?: PlannedCommand }>({
  command,
  ...one
}: T): Omit<T, 'command'> & { command?: WrittenCommand } {
  if (command?.written === undefined) return one;
  return { ...one, command: textsWithoutSecrets(command.written) as WrittenCommand };
}

/** Joins a store command into one string and redacts the arguments of AUTH and similar commands. */
export function withoutSecretWords(written: WrittenCommand): string {
  return commandWithoutSecrets(commandText(written).split(' ')).join(' ');
}

/** Redacts a fault's command and message before they are stored or printed. */
export function outcomeWithoutSecrets(outcome: FaultOutcome): FaultOutcome {
  const { fault, message } = outcome;
  return {
    ...outcome,
    fault: faultWithoutSecrets(fault),
    message: message === null ? null : textWithoutSecrets(message),
  };
}

/** A fault's command may contain a password, and its default label repeats the command. */
function faultWithoutSecrets(fault: PlannedFault): PlannedFault {
  const label = textWithoutSecrets(fault.label);
  if (fault.kind !== 'command') return { ...fault, label };
  const { command, undo } = fault;
  return {
    ...fault,
    label,
    command: commandWithoutSecrets(command),
    undo: undo && commandWithoutSecrets(undo),
  };
}

/** Redacts secrets inside strings, such as a token in a URL's query. */
function textsWithoutSecrets(value: unknown): unknown {
  if (typeof value === 'string') return textWithoutSecrets(value);
  if (Array.isArray(value)) return value.map(textsWithoutSecrets);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, textsWithoutSecrets(one)]));
}

function traceFacts({
  file,
  sha256,
  speed,
  entries,
  preload,
}: PlannedTrace): NonNullable<Results['config']['trace']> {
  return {
    file,
    sha256,
    speed,
    operations: entries.count,
    spanSeconds: entries.offsetUs.at(-1)! / 1e6,
    ...(preload && { preloaded: preload.count }),
  };
}
