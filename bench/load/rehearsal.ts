// Runs a short load against a no-op driver before the real one. Otherwise the first operations would be late,
// because code is parsed and compiled on first use.
import { nullDriver } from '../../drivers/null.js';
import type { Driver } from '../config/driver.js';
import { LoadClock, monotonicUs } from './load-loop.js';
import type { LoadPlan } from './load-plan.js';
import { type LoadParts, type OpenLoad, openLoad } from './open-load.js';

/** One no-op driver for `TicketedLoop` and one for `PromiseLoop`. */
const noOpDrivers = {
  ticketed: nullDriver,
  plain: { name: 'null', open: () => ({ run: async () => ({ kind: 'ok' }) }) } satisfies Driver,
};

/** `parts` are the same as for the real load. */
export async function rehearse(
  parts: Pick<LoadParts, 'plan' | 'driver' | 'line' | 'ownsThread' | 'probe'>,
): Promise<void> {
  const clock = new LoadClock();
  let load: OpenLoad | undefined;
  await new Promise<void>((resolve, reject) => {
    openLoad({
      ...parts,
      plan: rehearsalOf(parts.plan),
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
 * Returns a short single-worker plan with the same operations, which touches no files and calls no user
 * functions.
 */
function rehearsalOf(plan: LoadPlan): LoadPlan {
  return {
    ...plan,
    workerIds: [1],
    concurrentWorkers: 1,
    threads: 1,
    thread: 0,
    mode: {
      kind: 'rate',
      schedule: {
        profile: { lead: [], spans: [{ kind: 'hold', seconds: 1, rate: 10_000 }], repeats: true },
        arrival: 'poisson',
        per: plan.mode.kind === 'rate' ? plan.mode.schedule.per : 'run',
        atLimit: 'queue',
        lateAfterMs: 0,
      },
    },
    operations: plan.operations.map(({ name, weight }) => ({ name, weight })),
    keyGenerator: ['uniform_int', 1000],
    valueGenerator: ['fixed_bin', 100],
    valueGeneratorSourceSize: 1024,
    sequentialIntStateDir: undefined,
    durationMs: 30,
    warmUpMs: 0,
    coolDownMs: 0,
    operationsMax: Number.POSITIVE_INFINITY,
    reportIntervalMs: 10,
    raw: false,
    record: false,
    verify: undefined,
    countsSlices: false,
    trace: undefined,
  };
}
