// The hash of a workload: two runs with the same hash had the same operations, keys and values, worker by worker, whatever
// the store was and however fast it replied.
import { createHash } from 'node:crypto';
import type { BenchPlan } from './bench-plan.js';

/** SHA-256 in hexadecimal. `fileDigests` are those of the files that generators read, by path. */
export function workloadHash(plan: BenchPlan, fileDigests: Readonly<Record<string, string>>): string {
  const deciding = {
    // Think times change when a worker does something, and outcomes how it counts, not what it does.
    operations: plan.operations.map(({ thinkTime: _, outcomes: __, ...operation }) => operation),
    order: plan.order === 'random' ? undefined : plan.order,
    keyGenerator: plan.keyGenerator,
    keyPrefix: plan.keyPrefix,
    valueGenerator: plan.valueGenerator,
    valueGeneratorSourceSize: plan.valueGeneratorSourceSize ?? null,
    randomAlgorithm: plan.randomAlgorithm,
    randomSeed: plan.randomSeed,
    concurrentWorkers: plan.concurrentWorkers,
    preload: plan.preload,
    files: Object.values(fileDigests),
    trace: plan.trace?.sha256,
  };
  return createHash('sha256').update(canonical(deciding)).digest('hex');
}

/** JSON with the keys of every object in order. */
function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const entries = Object.entries(value)
    .filter(([, one]) => one !== undefined)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([key, one]) => `${JSON.stringify(key)}:${canonical(one)}`).join(',')}}`;
}
