// Plans the cluster that rkv starts for a run, and the faults that are injected during the run.
import type { ConfigurationProblem } from '../configuration-error.js';
import type { Driver } from '../driver.js';
import type { PlannedFault } from '../faults/index.js';
import type { planFaults } from '../faults/plan-faults.js';
import type { BenchConfig, consistencies, durabilities } from '../schema.js';
import { runFlags } from './flags.js';
import type { PlannedStore } from './plan-store.js';

const nodesMax = 64;

export interface PlannedCluster {
  nodes: number;
  ringSize: number;
  n: number;
  r: number;
  w: number;
  /** The consistency of requests that do not specify one. */
  consistency: (typeof consistencies)[number];
  /** Undefined when data is kept in memory. */
  dataDir: string | undefined;
  durability: (typeof durabilities)[number];
}

/** Returns the bundled cluster to start, or undefined when the driver connects to another store. */
export function readCluster(
  { cluster: given, endpoints = [] }: Pick<BenchConfig, 'cluster' | 'endpoints'>,
  driver: Driver,
  problems: ConfigurationProblem[],
): PlannedCluster | undefined {
  if (driver.bundledCluster !== true || endpoints.length > 0) {
    if (given === undefined) return undefined;
    const message = `${Object.keys(given).join(', ')} can be set only for the cluster that rkv starts itself, but ${withoutCluster(driver)}${operationsHint(given.n)}`;
    problems.push({ path: 'cluster', message });
    return undefined;
  }
  const defaultOf = (name: 'nodes' | 'ringSize' | 'n' | 'r' | 'w'): number => Number(runFlags[name].default);
  const { nodes = defaultOf('nodes'), ringSize = defaultOf('ringSize') } = given ?? {};
  const { n = Math.min(defaultOf('n'), nodes) } = given ?? {};
  const { r = Math.min(defaultOf('r'), n), w = Math.min(defaultOf('w'), n) } = given ?? {};
  const { consistency = 'sloppy', dataDir, durability } = given ?? {};
  const refuse = (path: string, message: string): void => void problems.push({ path, message });
  if (n > nodes)
    refuse('n', `${n} replicas need at least ${n} nodes, but there are ${nodes}${operationsHint(n)}`);
  if (r > n) refuse('r', `${n} replicas cannot give ${r} replies; r must be 1 to n`);
  if (w > n) refuse('w', `${n} replicas cannot give ${w} replies; w must be 1 to n`);
  if (ringSize < 8 || ringSize > 1024 || !Number.isInteger(Math.log2(ringSize)))
    refuse('ringSize', `${ringSize} is not a power of two from 8 to 1024; for example 64`);
  if (durability !== undefined && dataDir === undefined)
    refuse('durability', 'has no effect on in-memory data; also set --data-dir');
  return { nodes, ringSize, n, r, w, consistency, dataDir, durability: durability ?? 'sync' };
}

/** In other tools -n is the number of operations, but here it is the number of replicas. */
function operationsHint(n = 0): string {
  return n > nodesMax ? `; for the number of operations, write --max-operations ${n}` : '';
}

interface FaultedPlan extends Record<'warmUpMs' | 'durationMs' | 'coolDownMs', number> {
  cluster: PlannedCluster | undefined;
  store?: PlannedStore;
  faults: readonly PlannedFault[];
}

export function faultContext(
  { cluster, store, warmUpMs, durationMs, coolDownMs }: FaultedPlan,
  driver: Driver,
): Parameters<typeof planFaults>[1] {
  const plannedMs = warmUpMs + durationMs + coolDownMs;
  if (store?.launch !== undefined) return { cluster: { nodes: 1, hasDataDir: true }, plannedMs };
  if (cluster === undefined) return { cluster: withoutCluster(driver), plannedMs };
  return { cluster: { nodes: cluster.nodes, hasDataDir: cluster.dataDir !== undefined }, plannedMs };
}

/**
 * Rejects `join` faults on a store that rkv launches, because that store is a single server. `planFaults`
 * already rejects `leave` and `partition` faults for such a store.
 */
export function launchedFaultProblems({ store, faults }: FaultedPlan): ConfigurationProblem[] {
  if (store?.launch === undefined || faults.every(({ kind }) => kind !== 'join')) return [];
  return [{ path: 'faults', message: 'join works only on the bundled cluster; use kill, pause or restart' }];
}

/** Explains why this run has no bundled cluster. */
function withoutCluster(driver: Driver): string {
  return driver.bundledCluster === true ? 'an endpoint is set' : `the driver is "${driver.name}"`;
}
