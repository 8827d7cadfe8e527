// Runs the load on newly started servers, unmeasured, until their throughput is steady. The servers are slow
// until V8 has compiled their code, which takes from a few seconds to half a minute.
import { formatRate } from '../../results/format.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { groupPlans, type WholeLoad, wholeLoad } from '../config/client-groups.js';
import { finishInTime, openInTime, terminateInTime } from '../load/end-in-time.js';
import type { LoadPlan, WindowReport } from '../load/load-plan.js';
import { type LoadHost, LoadThreads } from '../load/load-threads.js';
import { threadPlans } from '../load/thread-plans.js';
import { unmeasuredPlan } from '../load/unmeasured-plan.js';
import { hasSettled, LatencyHistogram, latencyStatistics, settlingWindows } from '../statistics/index.js';

/** After this long the measurement starts anyway, and its steady-state test reports any remaining trend. */
const warmUpMsMax = 60_000;
const windowMs = 1000;

interface WarmUpOptions {
  plan: BenchPlan;
  driver: LoadPlan['driver'];
  host: LoadHost;
  signal: AbortSignal;
  note(line: string): void;
}

export async function warmUpServers({ plan, driver, host, signal, note }: WarmUpOptions): Promise<void> {
  if (plan.warmsUntilSteady !== true || plan.trace !== undefined) return;
  note(`Warming up the servers until they are steady, for ${warmUpMsMax / 1000} s at most ...`);
  const speeds = new SpeedSeries(wholeLoad(groupPlans(plan)));
  const threads = new LoadThreads({
    plans: threadPlans(plan, driver).map(warmUpPlan),
    host,
    events: {
      onWindow: (_thread, report) => {
        speeds.add(report);
        if (hasSettled(speeds.complete)) threads.stop();
      },
      onSamples: () => {},
    },
  });
  const stop = (): void => threads.stop();
  try {
    if (!(await openInTime(threads, signal))) return;
    signal.addEventListener('abort', stop, { once: true });
    threads.start();
    await finishInTime(threads, { signal });
    if (signal.aborted) return;
    const seconds = speeds.complete.length * (windowMs / 1000);
    const how = hasSettled(speeds.complete) ? 'steady' : 'still not steady';
    note(`The servers are ${how} after ${seconds} s, at ${formatRate(speeds.opsPerSecond)} ops/s.`);
  } finally {
    signal.removeEventListener('abort', stop);
    await terminateInTime(threads);
  }
}

/** Returns the run's load with all recording turned off. */
function warmUpPlan(plan: LoadPlan): LoadPlan {
  // The values of a verified run need their header, or the run would find foreign ones.
  const { mode, order, outcomes, verify } = plan;
  return {
    ...unmeasuredPlan(plan),
    mode,
    order,
    outcomes,
    verify,
    durationMs: warmUpMsMax,
    reportIntervalMs: windowMs,
  };
}

/** The servers' speed in each window: throughput in a closed loop, inverse median latency in an open loop. */
class SpeedSeries {
  readonly #threads: number;
  readonly #isOpen: boolean;
  readonly #windows: { ok: number; threads: number; latencies: LatencyHistogram }[] = [];

  constructor({ threads, isOpen }: WholeLoad) {
    this.#threads = threads;
    this.#isOpen = isOpen;
  }

  add({ index, isLast, measured }: WindowReport): void {
    // The last window is partial.
    if (isLast) return;
    this.#windows[index - 1] ??= { ok: 0, threads: 0, latencies: new LatencyHistogram() };
    const window = this.#windows[index - 1]!;
    window.threads++;
    for (const { ok, latencies } of measured.operations) {
      window.ok += ok;
      window.latencies.mergeEncoded(latencies);
    }
  }

  /** The speeds of the windows that every thread has reported. */
  get complete(): number[] {
    const whole = this.#windows.filter((window) => window?.threads === this.#threads);
    return whole.map(({ ok, latencies }) =>
      this.#isOpen ? 1 / (latencyStatistics(latencies)?.p50 ?? Number.POSITIVE_INFINITY) : ok,
    );
  }

  get opsPerSecond(): number {
    const last = this.#windows.slice(-settlingWindows);
    return last.reduce((sum, window) => sum + (window?.ok ?? 0), 0) / Math.max(1, last.length);
  }
}
