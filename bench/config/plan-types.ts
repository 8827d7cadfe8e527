// The plan of a run and of its client groups, as plain data. bench-plan.ts resolves it from the configuration.

import type { PlannedFault } from '../faults/index.js';
import type { Threshold } from '../judge/threshold.js';
import type { Outcomes } from '../workload/custom-commands/outcomes.js';
import type { GeneratorSpec, OperationOrder } from '../workload/generators/index.js';
import type { LoadMode } from '../workload/schedule/index.js';
import type { PlannedTrace } from '../workload/trace/trace.js';
import type { PlannedDelivery } from './delivery.js';
import type { GivenSettings } from './flags.js';
import type { PlannedCluster } from './plan-cluster.js';
import type { PlannedConnections } from './plan-connections.js';
import type { PlannedData } from './plan-data.js';
import type { PlannedOperation } from './plan-operations.js';
import type { PlannedStore } from './plan-store.js';
import type { PlannedVerification } from './plan-verification.js';
import type { SinkSpec } from './sink-spec.js';

export interface BenchPlan extends PlannedData, PlannedConnections, GivenSettings {
  driver: string;
  concurrentWorkers: number;
  /** The total number of load threads across all agents. */
  threads: number;
  /** Remote load generators. Undefined when this machine generates the load. */
  agents: { count: number; nats?: string | undefined } | undefined;
  mode: LoadMode;
  /** The length of the measured phase. Infinity when only an operation count ends the run. */
  durationMs: number;
  warmUpMs: number;
  /** Whether to warm up the bundled servers with the same load until their throughput is steady. */
  warmsUntilSteady?: boolean;
  coolDownMs: number;
  /** Infinity for no limit. */
  operationsMax: number;
  retries: { max: number; on: 'definite' | 'any' };
  serverMetrics: readonly string[];
  /** Destinations for live metrics. */
  sinks: readonly SinkSpec[];
  operations: PlannedOperation[];
  /** Overrides how replies are classified. An operation's own rules take precedence. */
  outcomes?: Outcomes | undefined;
  order: OperationOrder;
  testDir: string;
  keyGenerator: GeneratorSpec;
  /** Built-in puts expire after this time. Omitted without `--ttl`. */
  ttlMs?: number;
  valueGenerator: GeneratorSpec;
  valueGeneratorSourceSize: number | undefined;
  sequentialIntStateDir: string | undefined;
  randomAlgorithm: string;
  randomSeed: [number, number, number];
  shutdownOnError: boolean | number;
  busyPoll: boolean;
  reportIntervalMs: number;
  timeoutMs: number;
  endpoints: { host: string; port: number }[];
  raw: boolean;
  record: boolean;
  thresholds: readonly Threshold[];
  /** The name of the predefined workload, if one was used. */
  workload: string | undefined;
  /** The bundled cluster to start. Undefined when the driver connects to another store. */
  cluster: PlannedCluster | undefined;
  /** Omitted without `--store`, so the plan hash that `--resume` uses stays stable. */
  store?: PlannedStore;
  /** Faults to inject, sorted by start time. */
  faults: readonly PlannedFault[];
  /** Undefined unless the run is verified. */
  verify: PlannedVerification | undefined;
  driverOptions: Record<string, unknown>;
  /**
   * A trace that supplies the operations, keys, sizes and start times instead of the generators and the
   * schedule.
   */
  trace?: PlannedTrace | undefined;
  /** Omitted without client groups. With them, the workers and operations above are those of all groups together. */
  groups?: PlannedGroup[];
  /** Set only in the plan of a group that produces or consumes messages. */
  delivery?: PlannedDelivery;
}

/** The fields of a plan that each group has for itself. */
export const groupFields = [
  'concurrentWorkers',
  'threads',
  'mode',
  'operations',
  'outcomes',
  'order',
  'keyGenerator',
  'keyPrefix',
  'ttlMs',
  'valueGenerator',
  'valueGeneratorSourceSize',
  'workload',
  'preload',
  'retries',
  'timeoutMs',
  'connections',
  'connectionsPerServer',
  'busyPoll',
  'driverOptions',
  'delivery',
] as const;

export interface PlannedGroup {
  name: string;
  /** Without endpoints the group uses the run's, and without a seed it derives one from the run's. */
  load: Pick<BenchPlan, (typeof groupFields)[number]> & Partial<Pick<BenchPlan, 'endpoints' | 'randomSeed'>>;
  /** Counts from the start of the measured phase. Omitted if the group also runs in the warm-up. */
  startMs?: number;
  /** Omitted if the group runs to the end, including the cool-down. */
  durationMs?: number;
  /** Each worker opens a new connection after this many operations. */
  reconnectAfter?: number;
}
