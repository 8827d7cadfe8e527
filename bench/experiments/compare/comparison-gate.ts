// Chooses the metrics that decide a comparison, and those that it only reports.
import type { BenchPlan } from '../../config/bench-plan.js';
import { isPaced } from '../../load/dispatch-load.js';
import { type Metric, parseMetric } from '../../statistics/index.js';

export interface Gate {
  readonly gated: readonly Metric[];
  readonly reported: readonly Metric[];
}

const [rate, p50, p99, storeCpu] = ['rate', 'p50', 'p99', 'store_cpu_us_per_op'].map(
  (name) => parseMetric(name) as Metric,
) as [Metric, Metric, Metric, Metric];

/** The default for run folders, and for configuration files in whole runs. */
export const classicMetrics: readonly Metric[] = [rate, p50, p99];

/**
 * Without `requested` metrics, the gate has those that a short comparison can decide: throughput, or p50 if the
 * load sets the pace, and the store's CPU time if it is known. The tail is too noisy for that, and is reported.
 */
export function chooseGate(
  requested: readonly Metric[] | undefined,
  plan: Pick<BenchPlan, 'mode' | 'operations'>,
  isMeasured: (metric: Metric) => boolean,
): Gate {
  const gated = requested ?? [isPaced(plan) ? p50 : rate, ...[storeCpu].filter(isMeasured)];
  return { gated, reported: [p50, p99].filter(({ name }) => gated.every((one) => one.name !== name)) };
}
