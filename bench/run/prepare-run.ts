// From --config and flags to a plan and its driver. The problems of the file, the flags, the driver and the plan are
// reported together, before anything is started.
import { type BenchPlan, driverNameOf, resolveBenchPlan } from '../config/bench-plan.js';
import { readFlags } from '../config/config-layer.js';
import { addressNotes } from '../config/endpoint-addresses.js';
import type { BenchFlags } from '../config/flags.js';
import { pathNotes, prefixNotes, setupNotes } from '../config/plan-data.js';
import { type ConfigSource, ResolvedConfig } from '../config/resolved-config.js';
import { workloadConfig } from '../config/workloads.js';
import { ConfigurationError, type ConfigurationProblem } from '../configuration-error.js';
import type { Driver } from '../driver.js';
import { needOwnNetwork } from '../faults/index.js';
import { exhausted, GeneratorError } from '../generators/index.js';
import { type FoundDriver, findDriver } from '../load/find-driver.js';
import { loadGeneratorResources, resourcesOfPlan } from '../load/generator-resources.js';
import { Workload } from '../load/workload.js';
import type { BenchConfigInput } from '../schema.js';
import { ownNetworkMissing } from '../stores/own-network.js';
import { headerBytes } from '../verify/index.js';

export interface PreparedRun {
  found: FoundDriver;
  plan: BenchPlan;
  /** Parts of the configuration that have no effect, for people. */
  notes: string[];
}

/** Replaces a driver that was not found, so that the rest of the configuration is checked all the same. */
const anyDriver: Driver = { name: '', bundledCluster: true, open: () => ({ run: () => ({ kind: 'ok' }) }) };

/**
 * `config` is a configuration or the path of its file; `base` lies below the named workload, the configuration and the
 * flags, and `above` lies above them. `driver` replaces the one that they name. Rejects with ConfigurationError that has
 * every problem.
 */
export async function prepareRun(
  config: ConfigSource,
  flags: BenchFlags,
  base?: BenchConfigInput,
  { driver, above }: { driver?: Driver; above?: BenchConfigInput } = {},
): Promise<PreparedRun> {
  const problems: ConfigurationProblem[] = [];
  const fromFile = await ResolvedConfig.from(config);
  problems.push(...fromFile.problems);
  const fromFlags = readFlags(flags);
  problems.push(...fromFlags.problems);
  const workload = fromFlags.config.workload ?? fromFile.config.workload;
  const keyPrefix = fromFlags.config.keyPrefix ?? fromFile.config.keyPrefix;
  const named = await collect(
    async () => (typeof workload === 'string' ? workloadConfig(workload, keyPrefix) : undefined),
    problems,
  );
  const layers: (BenchConfigInput | undefined)[] = [base, named, fromFile.config, fromFlags.config, above];
  const found = await collect(() => findDriver(driver ?? driverNameOf(...layers)), problems);
  const plan = await collect(async () => resolveBenchPlan(found?.driver ?? anyDriver, ...layers), problems);
  problems.push(...(plan === undefined ? [] : networkProblems(plan)));
  if (found !== undefined && plan !== undefined) problems.push(...endpointProblems(plan, found));
  if (problems.length > 0 || found === undefined || plan === undefined)
    throw new ConfigurationError(problems);
  const notes = [
    ...fromFile.notes,
    ...prefixNotes(plan, found.driver),
    ...setupNotes(plan, found.driver),
    ...pathNotes(plan),
    ...(await addressNotes(plan.endpoints)),
  ];
  return { found, plan, notes };
}

/** Built-in drivers need an endpoint. A user's driver may work with an empty list. */
function endpointProblems(
  { endpoints }: BenchPlan,
  { driver, reference }: FoundDriver,
): ConfigurationProblem[] {
  if (endpoints.length > 0 || driver.defaultEndpoint === undefined || !('name' in reference)) return [];
  const message = `is empty; name a server, or remove it to use ${driver.defaultEndpoint}`;
  return [{ path: 'endpoints', message }];
}

/** Not every system permits a network of the run's own. */
function networkProblems({ faults }: BenchPlan): ConfigurationProblem[] {
  const missing = needOwnNetwork(faults) ? ownNetworkMissing() : undefined;
  if (missing === undefined) return [];
  const message = `this machine cannot partition servers: ${missing}; pause them instead`;
  return [{ path: 'faults', message, found: 'partition', expected: 'a pause' }];
}

/** The result of `make`; undefined when it fails with a ConfigurationError, whose problems are added. */
async function collect<T>(make: () => Promise<T>, problems: ConfigurationProblem[]): Promise<T | undefined> {
  try {
    return await make();
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    problems.push(...error.problems);
    return undefined;
  }
}

/**
 * Makes the generators of a plan once, which finds missing files, functions that return none, and converters of integers
 * around bytes. Resolves with the SHA-256 of each file that they read, by path. Rejects with ConfigurationError.
 */
export async function checkWorkload(plan: BenchPlan): Promise<Readonly<Record<string, string>>> {
  const resources = await loadGeneratorResources(resourcesOfPlan(plan));
  try {
    const workload = new Workload(
      { ...plan, driver: { name: plan.driver }, thread: 0, workerIds: [1] },
      resources,
    );
    // Short values of a trace are made longer, since nobody can choose others.
    if (plan.verify !== undefined && plan.trace === undefined) checkValues(workload);
  } catch (error) {
    if (!(error instanceof GeneratorError)) throw error;
    throw new ConfigurationError([{ path: 'generator', message: error.message }]);
  }
  return resources.digests;
}

const checkedValues = 1000;

/** A verified value names its write in a header, and needs room for that. */
function checkValues(workload: Workload): void {
  for (let i = 0; i < checkedValues; i++) {
    const operation = workload.draw(0);
    if (operation === exhausted) return;
    const { length } = workload.value(0);
    if (workload.operations[operation]!.kind !== 'put' || length >= headerBytes) continue;
    const message = `--verify needs values of at least ${headerBytes} bytes, and one has ${length}; use for example fixed_bin:100`;
    throw new ConfigurationError([{ path: 'valueGenerator', message }]);
  }
}
