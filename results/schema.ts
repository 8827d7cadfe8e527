// results.json of a run folder: what CSV tables cannot hold, such as identity, configuration, verdict, and statistics of the
// whole run. bench writes it, charts draw it; this file knows neither. The CSV tables are in tables.ts.
// A part that is `optional` is absent in runs that did not have it, and in those of older versions.
import { conclusionSchema, outcomeSchema } from './checks.js';
import * as z from 'zod';
import { failureClasses } from './tables.js';

/** Latencies of one operation in the measured phase, in milliseconds. */
const latencyStatisticsSchema = z.object({
  /** Samples. */
  count: z.number().int().positive(),
  min: z.number(),
  mean: z.number(),
  p50: z.number(),
  p95: z.number(),
  p99: z.number(),
  p999: z.number(),
  p9999: z.number(),
  max: z.number(),
});
export type LatencyStatistics = z.infer<typeof latencyStatisticsSchema>;

const operationStatisticsSchema = z.object({
  /** Successful operations. */
  ok: z.number().int(),
  /** Those of them that were reads and found no value. */
  missing: z.number().int(),
  failed: z.number().int(),
  /** What the successful operations count for; equal to `ok` unless the driver says more. */
  units: z.number(),
  /** `ok` per measured second. */
  opsPerSecond: z.number(),
  /** Of successful operations, from the intended start; null without a sample. */
  responseTimeMs: latencyStatisticsSchema.nullable(),
  /** Of successful operations, from the actual start. */
  serviceTimeMs: latencyStatisticsSchema.nullable(),
  /** Of failed operations, from the intended start. */
  failedTimeMs: z.record(z.enum(failureClasses), latencyStatisticsSchema.nullable()).optional(),
  /** Failed attempts that were retried; they are no part of `ok` or `failed`. */
  retried: z.number().int().optional(),
  /** Operations that were due and never started: dropped at the in-flight limit, or skipped because they were late. */
  dropped: z.number().int().optional(),
  /** Operations still waiting for a worker when the run ended. Per operation, this is its share of the total. */
  unstarted: z.number().int().optional(),
  /**
   * Response times that also count failed, dropped and unstarted operations, wherever those make a statistic worse.
   * Thresholds, searches and comparisons use them. Omitted when every operation succeeded.
   */
  inclusiveTimeMs: latencyStatisticsSchema.optional(),
  /** The same for service times, which only started operations have. */
  inclusiveServiceTimeMs: latencyStatisticsSchema.optional(),
});
export type OperationStatistics = z.infer<typeof operationStatisticsSchema>;

/** One reason for failure. */
const errorCountSchema = z.object({
  operation: z.string(),
  code: z.string(),
  /** The operation certainly had no effect; otherwise it may have had one. */
  definite: z.boolean(),
  count: z.number().int(),
  /** The message of one such error. */
  example: z.string(),
});
export type ErrorCount = z.infer<typeof errorCountSchema>;

/** Whether the numbers can be trusted, and why not. */
const verdictSchema = z.object({
  kind: z.enum(['VALID', 'GENERATOR-BOUND', 'UNSTABLE', 'INVALID']),
  reasons: z.array(z.string()),
});
export type Verdict = z.infer<typeof verdictSchema>;

/** A bound that the run had to keep. */
const thresholdOutcomeSchema = z.object({
  threshold: z.string(),
  /** True only when the outcome is `passed`. */
  passed: z.boolean(),
  outcome: outcomeSchema.optional(),
  /** In ops/s, milliseconds, or a share; null without a sample. */
  value: z.number().nullable(),
  /** The value as a text. */
  measured: z.string(),
});
export type ThresholdOutcome = z.infer<typeof thresholdOutcomeSchema>;

/** A span of the run that charts shade, in seconds since the start. */
const annotationSchema = z.object({
  /**
   * `starting`: killed servers were started again and were not ready yet. `recovery`: from the end of a fault until
   * throughput was as before it.
   */
  kind: z.enum(['fault', 'starting', 'recovery', 'warm-up', 'cool-down']),
  label: z.string(),
  fromSeconds: z.number(),
  toSeconds: z.number(),
});
export type Annotation = z.infer<typeof annotationSchema>;

/** A test of one series of windows for a trend: Mann-Kendall's p-value, and Theil and Sen's change over the phase. */
const trendSchema = z.object({ pValue: z.number(), relativeChange: z.number(), isTrend: z.boolean() });
export type Trend = z.infer<typeof trendSchema>;

/** The machine in the measured phase; null for what its system does not tell. */
const machineLoadSchema = z.object({
  /** Share of all processors that was in use, 0 to 1. */
  cpuShare: z.number(),
  /** In use by other programs than the load generator and the servers that it started. */
  othersShare: z.number().nullable(),
  /** Taken by the host of a virtual machine. */
  stolenShare: z.number().nullable(),
  /** Share of the time in which some program waited for a processor. */
  waitingShare: z.number().nullable(),
  /** Share of the time in which a container was held back by its own limit. */
  throttledShare: z.number().nullable(),
  /** Change in speed of a fixed piece of work, from the beginning to the end: 0.4 is 40 % faster. */
  speedChange: z.number(),
});
export type MachineLoad = z.infer<typeof machineLoadSchema>;

/** A stretch of the run that was faster or slower than the rest, and makes the result of the whole run another one. */
const stretchSchema = z.object({
  of: z.enum(['throughput', 'medianResponseTime']),
  /** Seconds since the measured phase began. */
  fromSeconds: z.number(),
  toSeconds: z.number(),
  /** Of its mean from that of the rest: -0.4 is 40 % lower. */
  relativeChange: z.number(),
  /** Of the mean of all windows from that of the rest. */
  relativeEffect: z.number(),
  /** Of the machine in that stretch, in what it had to give; null where that is not known. */
  machineChange: z.number().nullable(),
});
export type Stretch = z.infer<typeof stretchSchema>;

const steadyStateSchema = z.object({
  test: z.string(),
  windows: z.number().int(),
  throughput: trendSchema.nullable(),
  medianResponseTime: trendSchema.nullable(),
  /** What the machine itself had to give: its speed, without what others took. */
  machine: trendSchema.nullable().optional(),
  /** null when there was none, beyond chance. */
  stretch: stretchSchema.nullable().optional(),
  /** Why there was no test; the trends are null then. */
  notTested: z.string().nullable(),
});
export type SteadyState = z.infer<typeof steadyStateSchema>;

const runEndSchema = z.enum([
  'completed',
  'interrupted',
  'shutdown-on-error',
  'aborted',
  'all-workers-stopped',
  'crashed',
  'agent-lost',
]);
export type RunEnd = z.infer<typeof runEndSchema>;

/** A generator's name and parameters; a parameter may be a generator again. */
type GeneratorSpecRow = readonly (string | number | GeneratorSpecRow)[];
const generatorSpecSchema: z.ZodType<GeneratorSpecRow> = z.lazy(() =>
  z.array(z.union([z.string(), z.number(), generatorSpecSchema])).readonly(),
);

const thinkTimeSchema = z.object({ kind: z.enum(['constant', 'exponential']), meanMs: z.number() });

/** A span of the offered rate in operations per second; see bench/schedule/rate-profile.ts. */
const rateSpanSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('hold'), seconds: z.number(), rate: z.number() }),
  z.object({ kind: z.literal('ramp'), seconds: z.number(), fromRate: z.number(), toRate: z.number() }),
  z.object({ kind: z.literal('sine'), seconds: z.number(), meanRate: z.number(), amplitude: z.number() }),
]);

/** The planned load of an open loop. */
const scheduleConfigSchema = z.object({
  profile: z.object({ lead: z.array(rateSpanSchema), spans: z.array(rateSpanSchema), repeats: z.boolean() }),
  arrival: z.enum(['constant', 'poisson', 'uniform']),
  /** Whether the profile is the rate of the whole run or of each worker. */
  per: z.enum(['run', 'worker']),
  atLimit: z.enum(['queue', 'drop', 'skip-late']),
  lateAfterMs: z.number(),
});

/** The load that an open loop offered in the measured phase, and how much of it was served. */
const scheduleOutcomeSchema = z.object({
  offered: z.number().int(),
  dropped: z.number().int(),
  /** Operations that were due and had not started at the end of the phase. */
  backlog: z.number().int(),
  offeredPerSecond: z.number(),
  achievedPerSecond: z.number(),
  /** The share of the time in which an operation that was due waited for a free worker. */
  limitedShare: z.number(),
});
export type ScheduleOutcome = z.infer<typeof scheduleOutcomeSchema>;

/** A fault in the middle of the run, and its effect on the load. null stands for what was not seen. */
const faultReportSchema = z.object({
  label: z.string(),
  kind: z.string(),
  target: z.array(z.string()),
  fromSeconds: z.number(),
  /** When it began to be undone: a killed server was started again, and was ready at `toSeconds`. */
  undoneFromSeconds: z.number().optional(),
  /** null when it lasted to the end, as for a server that was killed and not started again. */
  toSeconds: z.number().nullable(),
  /** `cut-short`: the run ended first. `failed`: `message` says why. */
  state: z.enum(['done', 'cut-short', 'failed', 'not-begun']),
  message: z.string().nullable(),
  /** The file with the output of a command. */
  output: z.string().nullable(),
  /** True for a fault that was injected from the live page. */
  unplanned: z.boolean().optional(),
  /** Labels of overlapping or adjacent faults. `effect` includes their effects, which cannot be told apart. */
  measuredWith: z.array(z.string()).optional(),
  effect: z
    .object({
      /** Mean throughput of the last three seconds before the fault. */
      beforePerSecond: z.number().nullable(),
      /** Throughput of the worst second. */
      lowestPerSecond: z.number().nullable(),
      /** lowest / before. */
      depth: z.number().nullable(),
      /** Failures from the beginning of the fault to the recovery. */
      errors: z.number().int(),
      /** From the beginning of the fault to the first failure. */
      firstErrorSeconds: z.number().nullable(),
      worstLatencyMs: z.number().nullable(),
      /**
       * Time from the start of the fault until throughput and error rate were back at their earlier level and stayed
       * there. Null if that was not observed.
       */
      backSeconds: z.number().nullable(),
      /** Why the run cannot tell whether the load recovered. Omitted when it can. */
      inconclusive: z.string().optional(),
    })
    .nullable(),
});
export type FaultReport = z.infer<typeof faultReportSchema>;

const spreadSchema = z.object({ p50: z.number(), p99: z.number(), max: z.number() });

/** The result of `--verify`: a check of all recorded reads and writes. */
const verificationSchema = z.object({
  keys: z.number().int(),
  reads: z.number().int(),
  writes: z.number().int(),
  /** Reads whose values the driver did not hand over. */
  unseenReads: z.number().int(),
  /** One in so many keys was checked, with all of its operations. */
  sampledOneIn: z.number().int(),
  /** Keys whose linearizability was not decided. Only results of version 0.1 have any. */
  undecidedKeys: z.number().int(),
  /**
   * The reads after the run of each checked key that had an acknowledged write, or a value from before the run. `skipped`
   * says why there were none.
   */
  audit: z.object({ keys: z.number().int(), unread: z.number().int(), skipped: z.string().nullable(),
  /** Why some keys stayed unread. */
  problem: z.string().optional() }),
  /** Counts of the reads that could have revealed a violation, and of the keys that could not be judged. */
  evidence: z
    .object({
      /** Reads that returned a value with a valid header for their key. */
      intactReads: z.number().int(),
      readsAfterOwnWrite: z.number().int(),
      /** Reads of a key that the same worker had read before. */
      repeatedReads: z.number().int(),
      /** Keys that, after an acknowledged put, held a value that is either corrupt or from before the run. */
      unexplainedKeys: z.number().int(),
      /** Keys that share their hash with another key. */
      collidingKeys: z.number().int(),
    })
    .optional(),
  /** Count by kind. */
  violations: z.record(z.string(), z.number().int()),
  expected: z.array(z.string()),
  /** The expectations that were not met. */
  broken: z.array(z.string()),
  /** A stale read gave an older value than one acknowledged before it began. That alone is no violation. */
  staleness: z.object({
    staleReads: z.number().int(),
    /** Of all reads. */
    share: z.number(),
    /** Milliseconds from the newer value's acknowledgement to the start of the read. */
    ageMs: spreadSchema.nullable(),
    /** Number of newer acknowledged values. */
    versionsBehind: spreadSchema.nullable(),
  }),
});
export type Verification = z.infer<typeof verificationSchema>;

/** One of several machines that generated the load. */
const agentReportSchema = z.object({
  name: z.string(),
  host: z.string(),
  cpus: z.number().int(),
  /** Numbers of its load threads, from 1, as in measurements.csv. */
  threads: z.array(z.number().int()),
  workers: z.number().int(),
  /** Greatest possible difference between its clock and that of the machine that led the run. */
  clockUncertaintyMs: z.number(),
  /** Delay of its last thread's start, by its own clock. */
  startLateMs: z.number(),
  loadThreadUtilization: z.number(),
  /** null in a closed loop. */
  scheduleLagMs: latencyStatisticsSchema.nullable(),
  eventLoopDelayMs: z.object({ p99: z.number(), max: z.number() }),
  /** null for an agent that was lost before it reported them. */
  cpuCores: z.number().nullable(),
  machineCpuShare: z.number().nullable(),
  rssBytesMax: z.number().nullable(),
  /** Why the agent was lost, and how long after the start; null when it stayed to the end. */
  lost: z.object({ reason: z.string(), afterMs: z.number() }).nullable(),
});
export type AgentReport = z.infer<typeof agentReportSchema>;

const runSchema = z.object({
  id: z.string(),
  /** As --name, --tag and --note gave them. */
  name: z.string().optional(),
  tags: z.array(z.string()).readonly().optional(),
  note: z.string().optional(),
  /** ISO 8601, UTC; the moment when the first operation could start. */
  startedAt: z.string(),
  /** Of the measured phase, without warm-up and cool-down; null when only the number of operations was limited. */
  plannedSeconds: z.number().nullable(),
  measuredSeconds: z.number(),
  end: runEndSchema,
  /** The driver's reason to abort the run. */
  abortReason: z.string().optional(),
  /** Operations of warm-up and cool-down, which no statistics count. */
  outside: z.object({ ok: z.number().int(), failed: z.number().int() }).optional(),
});

/** A text, its words, or several commands that were sent together. */
const commandSchema = z.union([z.string(), z.array(z.string()), z.array(z.array(z.string()))]);

const outcomesSchema = z.record(z.string(), z.enum(['ok', 'missing', 'failed']));

/** The configuration in force. */
const configSchema = z.object({
  driver: z.string(),
  /** `max`: a closed loop; `rate`: an open loop with a `schedule`. */
  mode: z.enum(['max', 'rate']),
  schedule: scheduleConfigSchema.nullable().optional(),
  /** Between two operations of a worker in a closed loop; null for none. */
  thinkTime: thinkTimeSchema.nullable().optional(),
  rampUpSeconds: z.number().optional(),
  warmUpSeconds: z.number().optional(),
  coolDownSeconds: z.number().optional(),
  /** null for no limit. */
  operationsMax: z.number().nullable().optional(),
  timeoutMs: z.number().optional(),
  /** Present with `--strict`, which makes a VALID verdict a required check. */
  strict: z.literal(true).optional(),
  retries: z.object({ max: z.number().int(), on: z.enum(['definite', 'any']) }).optional(),
  concurrentWorkers: z.number().int(),
  threads: z.number().int(),
  connections: z.string(),
  /** Whether built-in drivers waited for replies without sleeping. */
  busyPoll: z.boolean().optional(),
  operations: z.array(
    z.object({
      name: z.string(),
      weight: z.number(),
      /** The driver's operation, where it has another name. */
      operation: z.string().optional(),
      /** A command of the store in its place. */
      command: commandSchema.optional(),
      /** What its replies counted as, where it has rules of its own. */
      outcomes: outcomesSchema.optional(),
      keyGenerator: generatorSpecSchema.optional(),
      valueGenerator: generatorSpecSchema.optional(),
      steps: z
        .array(z.union([z.object({ operation: z.string() }), z.object({ waitMs: z.number() })]))
        .optional(),
      thinkTime: thinkTimeSchema.optional(),
    }),
  ),
  /** What replies counted as, where the user has said so for the whole run. */
  outcomes: outcomesSchema.optional(),
  /** How a worker chooses its next operation, where weight alone does not decide. */
  order: z
    .union([
      z.enum(['random', 'even', 'sequence']),
      z.object({ transitions: z.record(z.string(), z.record(z.string(), z.number())) }),
    ])
    .optional(),
  /** The replayed trace, which decides on keys, sizes and moments. */
  trace: z
    .object({
      file: z.string(),
      sha256: z.string(),
      speed: z.number(),
      operations: z.number().int(),
      spanSeconds: z.number(),
    })
    .optional(),
  /** The named workload that the configuration came from. */
  workload: z.string().optional(),
  /** The records that were put before the run. */
  preload: z
    .object({
      keyGenerator: generatorSpecSchema,
      valueGenerator: generatorSpecSchema,
      command: commandSchema.optional(),
    })
    .optional(),
  /** Commands that were run once, before the records were put and after the run. */
  setup: z.array(z.string()).optional(),
  teardown: z.array(z.string()).optional(),
  keyGenerator: generatorSpecSchema,
  /** Every key begins with it. */
  keyPrefix: z.string().optional(),
  valueGenerator: generatorSpecSchema,
  /** Equal for runs with the same operations, keys and values. */
  workloadHash: z.string().optional(),
  randomAlgorithm: z.string(),
  randomSeed: z.tuple([z.number(), z.number(), z.number()]),
  reportIntervalSeconds: z.number(),
  /** The bundled cluster, the planned faults, and the settings of `--verify`. */
  cluster: z.record(z.string(), z.unknown()).optional(),
  faults: z.array(z.record(z.string(), z.unknown())).optional(),
  verify: z.record(z.string(), z.unknown()).optional(),
  driverOptions: z.record(z.string(), z.unknown()),
});

/** What the load generator itself used. With several machines: sums, or the values of the worst. */
const generatorSchema = z.object({
  /** CPU time (user and system) of the generator's process per operation, in microseconds; with warm-up and cool-down. */
  cpuUsPerOp: z.number(),
  /** Share of the measured phase that the busiest load thread spent working, 0 to 1. */
  loadThreadUtilization: z.number(),
  /**
   * From the moment when an operation could have started (it was due and a worker was free) to its start: what the
   * generator itself adds to response times. null in a closed loop, which has no schedule.
   */
  scheduleLagMs: latencyStatisticsSchema.nullable(),
  /** How late the machine wakes a sleeping thread, 99th percentile: no generator that sleeps can be earlier. */
  wakeLateMs: z.number().optional(),
  rssBytesMax: z.number(),
  /** Resident memory after one minute (or at the start of a shorter run) and at the end. */
  rssBytesEarly: z.number(),
  rssBytesEnd: z.number(),
  /** CPU time of the generator's process, in processors. */
  cpuCores: z.number().optional(),
  /** Share of all processors that was in use, by any process. */
  machineCpuShare: z.number().nullable().optional(),
  /** Of the load threads in the measured phase. */
  eventLoopDelayMs: z.object({ p99: z.number(), max: z.number() }).optional(),
  gcPauses: z.object({ count: z.number().int(), totalMs: z.number(), maxMs: z.number() }).optional(),
  agents: z.array(agentReportSchema).optional(),
});

export const resultsSchema = z.object({
  schemaVersion: z.literal(1),
  run: runSchema,
  config: configSchema,
  /** The measured store: a line for people, and the endpoints. */
  target: z.object({ description: z.string(), endpoints: z.array(z.string()) }),
  versions: z.object({
    rkv: z.string(),
    node: z.string(),
    /** The Git commit of the folder that the run was started in, with `-dirty` if files had changed; null without one. */
    commit: z.string().nullable().optional(),
  }),
  machine: z.object({
    cpu: z.string(),
    cpus: z.number().int(),
    memoryBytes: z.number(),
    os: z.string(),
  }),
  machineLoad: machineLoadSchema.optional(),
  /** All checks of the run, with the exit code and headline that follow from them. */
  conclusion: conclusionSchema.optional(),
  verdict: verdictSchema,
  thresholds: z.array(thresholdOutcomeSchema).optional(),
  /** In the order of their times. */
  faults: z.array(faultReportSchema).optional(),
  verification: verificationSchema.optional(),
  total: operationStatisticsSchema,
  operations: z.record(z.string(), operationStatisticsSchema),
  /** null in a closed loop, which has no schedule. */
  schedule: scheduleOutcomeSchema.nullable().optional(),
  steadyState: steadyStateSchema.optional(),
  errors: z.array(errorCountSchema),
  /** Size of operations.trace; `isWhole` is false when there were more operations than can be replayed. */
  recorded: z
    .object({ operations: z.number().int(), bytes: z.number().int(), isWhole: z.boolean() })
    .optional(),
  /** With `--clean-up`: how many keys of the prefix were deleted after the run, and why not all of them. */
  cleanUp: z
    .object({ keyPrefix: z.string(), deleted: z.number().int(), problem: z.string().nullable() })
    .optional(),
  /** Why the commands of `teardown` did not all succeed. */
  teardownProblem: z.string().optional(),
  /** Files that are missing or end too early, as on a full disk. */
  unwritten: z.array(z.object({ file: z.string(), reason: z.string() })).optional(),
  /** Live sinks of metrics: windows sent to each, failures, and the first problem. */
  sinks: z
    .array(
      z.object({
        sink: z.string(),
        windows: z.number().int(),
        failed: z.number().int(),
        problem: z.string().nullable(),
      }),
    )
    .optional(),
  /** `--server-metrics`: series recorded of each page, those beyond the limit, and pages that could not be read. */
  serverMetrics: z
    .array(
      z.object({
        url: z.string(),
        series: z.number().int(),
        leftOut: z.number().int(),
        failed: z.number().int(),
        problem: z.string().nullable(),
      }),
    )
    .optional(),
  generator: generatorSchema,
  annotations: z.array(annotationSchema),
});
export type Results = z.infer<typeof resultsSchema>;
