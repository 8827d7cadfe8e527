// Converts a plan to the configuration stored in result files, redacting credentials in options, headers,
// paths and commands.

import { redactCommand, redactedMarker, redactText } from '../../platform/redact.js';
import type { Results } from '../../results/schema.js';
import type { FaultOutcome } from '../faults/fault-runner.js';
import type { PlannedFault } from '../faults/index.js';
import { commandText } from '../workload/custom-commands/command-template.js';
import type { PlannedTrace } from '../workload/trace/trace.js';
import type { BenchPlan } from './bench-plan.js';
import type { PlannedCommand } from './plan-operations.js';
import { redactOptions } from './secret-options.js';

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
      : { setup: plan.setup.map(({ written = '' }) => redactWrittenCommand(written)) }),
    ...(plan.teardown === undefined
      ? {}
      : { teardown: plan.teardown.map(({ written = '' }) => redactWrittenCommand(written)) }),
    keyGenerator: plan.keyGenerator,
    ...(plan.keyPrefix === undefined ? {} : { keyPrefix: plan.keyPrefix }),
    ...(plan.ttlMs === undefined ? {} : { ttlMs: plan.ttlMs }),
    valueGenerator: plan.valueGenerator,
    randomAlgorithm: plan.randomAlgorithm,
    randomSeed: plan.randomSeed,
    reportIntervalSeconds: plan.reportIntervalMs / 1000,
    ...(plan.cluster === undefined ? {} : { cluster: { ...plan.cluster } }),
    ...(plan.faults.length === 0 ? {} : { faults: plan.faults.map((fault) => ({ ...redactFault(fault) })) }),
    ...(plan.verify === undefined ? {} : { verify: { ...plan.verify, expect: [...plan.verify.expect] } }),
    driverOptions: redactStrings(redactOptions(plan.driverOptions)) as Record<string, unknown>,
  };
}

/** The plan as `bench check --json` prints it. */
export function redactPlan(plan: BenchPlan): object {
  const { preload, setup, teardown, store } = plan;
  const storeCommand = (command: PlannedCommand) =>
    shownCommand(command, redactWrittenCommand(command.written ?? ''));
  const operation = <T extends { command?: PlannedCommand }>(one: T) => ({
    ...one,
    command: one.command && shownCommand(one.command, withWrittenCommand(one).command),
  });
  return {
    ...plan,
    ...(store?.launch && {
      store: { ...store, launch: { ...store.launch, args: redactCommand(store.launch.args) } },
    }),
    operations: plan.operations.map(operation),
    preload: preload && operation(preload),
    setup: setup?.map(storeCommand),
    teardown: teardown?.map(storeCommand),
    faults: plan.faults.map(redactFault),
    agents: redactStrings(plan.agents),
    serverMetrics: redactStrings(plan.serverMetrics),
    sinks: plan.sinks.map((sink) => ('url' in sink ? redactStrings(sink) : sink)),
    driverOptions: redactStrings(redactOptions(plan.driverOptions)),
  };
}

/**
 * A command that contains a secret is shown only as redacted source text. The parsed form is left out,
 * because parsing splits the secret into pieces that cannot be redacted.
 */
function shownCommand(command: PlannedCommand, written: WrittenCommand = ''): object {
  return JSON.stringify(written).includes(redactedMarker) ? { written } : command;
}

type WrittenCommand = NonNullable<PlannedCommand['written']>;

/** Replaces a parsed command with its redacted source text, which a replay parses again. */
export function withWrittenCommand<T extends { command?: PlannedCommand }>({
  command,
  ...one
}: T): Omit<T, 'command'> & { command?: WrittenCommand } {
  if (command?.written === undefined) return one;
  return { ...one, command: redactStrings(command.written) as WrittenCommand };
}

/** Joins a store command into one string and redacts the arguments of AUTH and similar commands. */
export function redactWrittenCommand(written: WrittenCommand): string {
  return redactCommand(commandText(written).split(' ')).join(' ');
}

/** Redacts a fault's command and message before they are stored or printed. */
export function redactOutcome(outcome: FaultOutcome): FaultOutcome {
  const { fault, message } = outcome;
  return {
    ...outcome,
    fault: redactFault(fault),
    message: message === null ? null : redactText(message),
  };
}

/** A fault's command may contain a password, and its default label repeats the command. */
function redactFault(fault: PlannedFault): PlannedFault {
  const label = redactText(fault.label);
  if (fault.kind !== 'command') return { ...fault, label };
  const { command, undo } = fault;
  return {
    ...fault,
    label,
    command: redactCommand(command),
    undo: undo && redactCommand(undo),
  };
}

/** Redacts secrets inside strings, such as a token in a URL's query. */
function redactStrings(value: unknown): unknown {
  if (typeof value === 'string') return redactText(value);
  if (Array.isArray(value)) return value.map(redactStrings);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, redactStrings(one)]));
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
