// Resolves the `verify` setting, and rejects loads that cannot be verified.
import { isDeepStrictEqual } from 'node:util';
import type { ConfigurationProblem } from '../../platform/configuration-error.js';
import type { Expectation, ValueScope } from '../verify/index.js';
import type { Outcomes } from '../workload/custom-commands/outcomes.js';
import { describeSpec, type GeneratorSpec, keysAre } from '../workload/generators/index.js';
import type { Driver } from './driver.js';
import { everyKeyOf, keyRangeOf } from './key-range.js';
import type { PlannedPreload } from './plan-data.js';
import { askedOf, type PlannedOperation } from './plan-operations.js';
import type { BenchConfig } from './schema.js';

/** The parts of a plan that decide whether and how it can be verified. */
interface VerifiedPlan {
  operations: readonly PlannedOperation[];
  keyGenerator: GeneratorSpec;
  preload: PlannedPreload | undefined;
  outcomes?: Outcomes | undefined;
  retries: { max: number; on: 'definite' | 'any' };
  concurrentWorkers: number;
  verify: PlannedVerification | undefined;
}

export interface PlannedVerification {
  /** The maximum number of operations in the history. Each takes about 100 bytes during the check. */
  operationsMax: number;
  /** The share of reads whose whole value is compared, rather than only the header. */
  bodyShare: number;
  /** Whether keys are identified by their bytes instead of an integer. */
  keysAreBytes: boolean;
  /**
   * Whether the load deletes keys. If so, a driver reports which delete caused a read to miss, where it can
   * tell.
   */
  hasDeletes: boolean;
  /** The guarantees that the store must meet. */
  expect: readonly Expectation[];
  /** Write-once keys per second. Omitted unless it was configured; plan-write-once.ts has the default. */
  writeOnceRate?: number;
  /** The client group on whose store and settings the final reads and the write-once keys run. */
  group?: string;
  /** Groups read each other's values, so they all generate them from this seed. */
  bodySeed?: [number, number, number];
  /** Set when the run starts. */
  scope?: ValueScope;
}

export const operationsMaxDefault = 10_000_000;
const expectDefault: readonly Expectation[] = ['integrity', 'no-lost-writes'];
const operationsKnown = ['get', 'put', 'delete', 'get_own_puts'];
/**
 * Worker IDs have 16 bits, and the highest ID is reserved for the reads that check the keys after the run.
 */
const workersMax = 65_535;
/** Every counter that the run may increment is read before the run. */
const countersMax = 1_000_000;

export function planVerification(
  given: BenchConfig['verify'],
  plan: KeysOfPlan,
  { forgetsAtClose }: Pick<Driver, 'forgetsAtClose'>,
): PlannedVerification | undefined {
  if (given === undefined || given === false) return undefined;
  const {
    operationsMax = operationsMaxDefault,
    bodyShare = 1,
    expect,
    writeOnceRate,
  } = given === true ? {} : given;
  return {
    operationsMax,
    bodyShare,
    keysAreBytes: areBytes(plan) || counterGenerators(plan).length > 0,
    hasDeletes: plan.operations.some((one) => askedOf(one).includes('delete')),
    expect: [expect ?? (forgetsAtClose === true ? 'integrity' : expectDefault)].flat(),
    ...(writeOnceRate !== undefined && { writeOnceRate }),
  };
}

/** `--verify` replaces the `verify` of a configuration, but must not turn on write-once keys that this has turned off. */
export function withWriteOnceRate(
  given: BenchConfig['verify'],
  below: BenchConfig['verify'],
): BenchConfig['verify'] {
  const writeOnceRate = typeof below === 'object' ? below.writeOnceRate : undefined;
  if (!given || writeOnceRate === undefined) return given;
  return { writeOnceRate, ...(given !== true && given) };
}

type KeysOfPlan = Pick<VerifiedPlan, 'operations' | 'keyGenerator' | 'preload'>;

/** Keys are tracked by their bytes if a generator produces bytes, or if generators may encode one integer differently. */
function areBytes({ operations, keyGenerator, preload }: KeysOfPlan): boolean {
  const own = operations.flatMap((one) => one.keyGenerator ?? []);
  const generators = operations.map((one) => one.keyGenerator ?? keyGenerator);
  const hasOwnPreload =
    preload !== undefined && !isDeepStrictEqual(preload.keyGenerator, everyKeyOf(keyGenerator));
  const kinds = [...generators, ...(hasOwnPreload ? [preload.keyGenerator] : [])].map(keysAre);
  return kinds.includes('bytes') || (kinds.includes('encoded') && (own.length > 0 || hasOwnPreload));
}

/** Returns the key generators of the `incr` operations. */
export function counterGenerators({
  operations,
  keyGenerator,
}: Omit<KeysOfPlan, 'preload'>): GeneratorSpec[] {
  return operations.filter(({ atomic }) => atomic === 'incr').map((one) => one.keyGenerator ?? keyGenerator);
}

function uncheckable(name: string, { operations }: VerifiedPlan, driver: Driver): string {
  const isCommand = operations.some((one) => one.name === name && one.command !== undefined);
  if ((name === 'cas' || name === 'incr') && !isCommand)
    return `cannot check the operation "${name}" unless driver "${driver.name}" lists it in atomicOperations`;
  const known = [...operationsKnown, ...(driver.atomicOperations ?? [])];
  return `cannot check the operation "${name}", only the driver's ${known.join(', ')}`;
}

/** Rejects operations and settings that cannot be verified. */
export function verificationProblems(plan: VerifiedPlan, driver: Driver): ConfigurationProblem[] {
  if (plan.verify === undefined) return [];
  const isOwn = ({ command }: PlannedOperation): boolean => command !== undefined;
  const messages = plan.operations
    .filter(({ atomic }) => atomic === undefined)
    .flatMap((one) =>
      isOwn(one) ? [one.name] : askedOf(one).filter((name) => !operationsKnown.includes(name)),
    )
    .map((name) => uncheckable(name, plan, driver));
  for (const spec of counterGenerators(plan))
    if (spec[0] !== 'constant' && (keyRangeOf(spec)?.count ?? Infinity) > countersMax)
      messages.push(
        `reads every counter of incr before the run, so it needs a range of at most ${countersMax.toLocaleString('en-US')} keys, unlike ${describeSpec(spec)}; use for example uniform_int:100`,
      );
  if ([plan, ...plan.operations].some(({ outcomes = {} }) => Object.keys(outcomes).length > 0))
    messages.push(
      'cannot be combined with outcomes, which could hide a lost write; remove --outcome, or --verify',
    );
  if (driver.handsOverReads === false)
    messages.push(`needs the values that were read, and driver "${driver.name}" does not report them`);
  if (plan.retries.max > 0 && plan.retries.on === 'any')
    messages.push(
      'cannot be combined with retryOn: any, since a write may then take effect twice; use retryOn: definite, or no retries',
    );
  if (plan.concurrentWorkers > workersMax)
    messages.push(`supports at most ${workersMax} workers, and there are ${plan.concurrentWorkers}`);
  return messages.map((message) => ({ path: 'verify', message }));
}
