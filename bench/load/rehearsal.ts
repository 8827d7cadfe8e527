// Runs a short load against a no-op driver before the real one. Otherwise the first operations would be late,
// because code is parsed and compiled on first use.
import { nullDriver } from '../../drivers/null.js';
import type { Driver } from '../config/driver.js';
import { LoadClock, monotonicUs } from './load-loop.js';
import { type LoadPlan, plannedMs } from './load-plan.js';
import { type LoadParts, type OpenLoad, openLoad } from './open-load.js';

/** One no-op driver for `TicketedLoop` and one for `PromiseLoop`. */
const noOpDrivers = {
  ticketed: nullDriver,
  plain: { name: 'null', open: () => ({ run: async () => ({ kind: 'ok' }) }) } satisfies Driver,
};

type RehearsalParts = Pick<LoadParts, 'plan' | 'driver' | 'line' | 'ownsThread' | 'probe'>;

interface Round {
  rate: number;
  durationMs: number;
}

const compilingRound: Round = { rate: 10_000, durationMs: 30 };
/**
 * V8's optimizing compiler needs a few hundred milliseconds of CPU time for the load loop. Next to a polling
 * thread, it takes them from the store. This round gets much of that work done before the run.
 */
const optimizingRound: Round = { rate: 60_000, durationMs: 300 };
/** A shorter run is only a trial, for which a quick start matters more. */
const optimizedMsMin = 3000;

/** `parts` are the same as for the real load. */
export async function rehearse(parts: RehearsalParts): Promise<void> {
  const { plan, line } = parts;
  // The first round also shows V8 that a loop has several instances, so it does not optimize for only one.
  await runRound(parts, compilingRound);
  if (line === undefined && plannedMs(plan) >= optimizedMsMin) await runRound(parts, optimizingRound);
}

async function runRound(parts: RehearsalParts, round: Round): Promise<void> {
  const clock = new LoadClock();
  let load: OpenLoad | undefined;
  await new Promise<void>((resolve, reject) => {
    openLoad({
      ...parts,
      plan: rehearsalOf(parts.plan, round),
      driver: parts.driver.openTicketed === undefined ? noOpDrivers.plain : noOpDrivers.ticketed,
      clock,
      post: () => {},
      onEnd: () => resolve(),
    }).then((opened) => {
      load = opened;
      clock.startAt({ atUs: monotonicUs(), atEpochMs: 0 });
      load.begin();
    }, reject);
  });
  await load!.close();
}

/**
 * Returns a short plan with the same operations, which touches no files and calls no user
 * functions. It passes through the same phases, because V8 discards optimized code that takes a new branch.
 */
function rehearsalOf(plan: LoadPlan, { rate, durationMs }: Round): LoadPlan {
  return {
    ...plan,
    workerIds: [1, 2, 3, 4],
    concurrentWorkers: 4,
    threads: 1,
    thread: 0,
    role: {},
    mode: {
      kind: 'rate',
      schedule: {
        profile: { lead: [], spans: [{ kind: 'hold', seconds: 0.01, rate }], repeats: true },
        arrival: plan.mode.kind === 'rate' ? plan.mode.schedule.arrival : 'poisson',
        per: plan.mode.kind === 'rate' ? plan.mode.schedule.per : 'run',
        atLimit: 'queue',
        lateAfterMs: 0,
      },
    },
    operations: plan.operations.map(({ name, weight }) => ({ name, weight })),
    keyGenerator: ['uniform_int', 100_000],
    valueGenerator: ['fixed_bin', 100],
    valueGeneratorSourceSize: 1024,
    sequentialIntStateDir: undefined,
    durationMs,
    warmUpMs: Math.min(plan.warmUpMs, 10),
    coolDownMs: Math.min(plan.coolDownMs, 10),
    operationsMax: Number.POSITIVE_INFINITY,
    reportIntervalMs: 10,
    raw: false,
    record: false,
    verify: undefined,
    countsSlices: false,
    trace: undefined,
    delivery: undefined,
  };
}
