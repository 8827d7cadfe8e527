// Decides from the plans whether sides can be measured in slices, and says why not.
import { isDeepStrictEqual } from 'node:util';
import type { BenchPlan } from '../../config/bench-plan.js';
import type { PreparedRun } from '../../run/prepare-run.js';
import { isConstant } from '../../workload/schedule/index.js';
import { loopbackAddress } from './listening-processes.js';
import { sliceMsMin, windowsPerRun } from './timetable.js';

type Run = Pick<PreparedRun, 'plan' | 'found'>;

export interface SliceObstacle {
  /** Completes the sentence "rkv uses whole runs, because ...". */
  readonly reason: string;
  /** True if slices would work, and only the user can know whether they measure the right thing. */
  readonly canBeOverruled: boolean;
}

type Rule = readonly [reason: string, applies: (run: Run) => boolean];

const durationMsMin = 4 * windowsPerRun * sliceMsMin;

const impossible: readonly Rule[] = [
  ['the load has faults', ({ plan }) => plan.faults.length > 0],
  ['the load has client groups', ({ plan }) => plan.groups !== undefined],
  ['the load is a trace', ({ plan }) => plan.trace !== undefined],
  ['agents generate the load', ({ plan }) => plan.agents !== undefined],
  ['the load is verified or recorded', ({ plan }) => plan.verify !== undefined || plan.record || plan.raw],
  ['the runs send live metrics', ({ plan }) => plan.sinks.length > 0],
  [
    'the load does not end after a duration',
    ({ plan }) => Number.isFinite(plan.operationsMax) || !Number.isFinite(plan.durationMs),
  ],
  [`the duration is under ${durationMsMin} ms`, ({ plan }) => plan.durationMs < durationMsMin],
  [
    'the load changes over time',
    ({ plan: { mode } }) =>
      mode.kind === 'max' ? (mode.rampUpMs ?? 0) > 0 : !isConstant(mode.schedule.profile),
  ],
  ['the keys continue from run to run', ({ plan }) => plan.sequentialIntStateDir !== undefined],
  ['the driver is an object, which needs the main thread', ({ found }) => 'object' in found.reference],
];

const doubtful: readonly Rule[] = [
  ['the bundled cluster needs a long warm-up after each start', ({ plan }) => plan.cluster !== undefined],
  [
    'the store runs inside the load threads',
    ({ plan, found }) =>
      'name' in found.reference && plan.endpoints.length === 0 && found.driver.logsIn !== true,
  ],
  [
    'a custom driver may share its state between sides in one thread',
    ({ found }) => 'path' in found.reference,
  ],
];

export const sameServerReason = 'two sides are on the same server';

export function sliceObstacle(runs: readonly Run[]): SliceObstacle | undefined {
  const plans = runs.map(({ plan }) => plan);
  const broken = (rules: readonly Rule[]) => rules.find(([, applies]) => runs.some(applies))?.[0];
  const differ = (pick: (plan: BenchPlan) => unknown): boolean =>
    plans.some((plan) => !isDeepStrictEqual(pick(plan), pick(plans[0]!)));
  const reason =
    broken(impossible) ??
    (shareServer(plans) ? sameServerReason : undefined) ??
    (differ(({ durationMs, warmUpMs }) => [durationMs, warmUpMs])
      ? 'the sides have different durations'
      : undefined);
  if (reason !== undefined) return { reason, canBeOverruled: false };
  const doubt = broken(doubtful) ?? (differ(loadOf) ? 'the sides have different loads' : undefined);
  return doubt === undefined ? undefined : { reason: doubt, canBeOverruled: true };
}

function loadOf(plan: BenchPlan): unknown {
  const { mode, concurrentWorkers, threads, order, keyGenerator, valueGenerator, randomSeed, ttlMs } = plan;
  // Each store may need a command of its own for the same operation.
  const operations = plan.operations.map(({ command: _, ...operation }) => operation);
  return [
    mode,
    concurrentWorkers,
    threads,
    order,
    keyGenerator,
    valueGenerator,
    randomSeed,
    ttlMs,
    operations,
  ];
}

function shareServer(plans: readonly BenchPlan[]): boolean {
  const addresses = plans.flatMap(({ store, endpoints }) =>
    store?.launch === undefined
      ? [
          ...new Set(
            endpoints.map(({ host, port }) => `${loopbackAddress(host) ?? host.toLowerCase()} ${port}`),
          ),
        ]
      : [],
  );
  return new Set(addresses).size < addresses.length;
}
