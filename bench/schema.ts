// The schema of a benchmark's configuration: of configuration files, of a driver's defaults, and of the flags. A setting
// whose flag has another name is a key under both names; flags.ts says which belong together.
import * as z from 'zod';
import { outcomeKinds } from './commands/outcomes.js';
import { faultKinds, parseFaultText } from './faults/index.js';
import { arrivalModels, limitPolicies } from './schedule/index.js';
import { durationMs, mode, modeByFlag, phaseMs } from './time-schema.js';
import { expectations } from './verify/index.js';

/**
 * Name and parameters, `['uniform_int', 100000]`; or parameters by name, `{ type: 'uniform_int', max: 100000 }`; or a
 * text, `uniform_int:100000`. bench/generators/ checks names and parameters.
 */
const generator = z.union([
  z.string().min(1),
  z.array(z.unknown()).readonly(),
  z.looseObject({ type: z.string() }),
]);
const weight = z.number().nonnegative();
const name = z.string().min(1);
/** One line: it stands in folders, legends and tables. */
const label = z
  .string()
  .min(1)
  .max(100)
  .regex(/^[^\p{Cc}]*$/u, 'must be one line of text');
/** Pause of a worker: constant, or exponential with this mean. */
const thinkTime = z.union([durationMs, z.strictObject({ exponential: durationMs })]);
/** `HSET user:{key} seen {value}`, its words, or a list of commands that are sent together; see bench/README.md. */
const command = z.union([z.string().min(1), z.array(z.string()).min(1), z.array(z.array(z.string())).min(1)]);
/** Commands by the names of operations, or pairs of both. */
const commands = z.union([
  z.record(name, command),
  z.array(z.tuple([name, command])).transform((pairs) => Object.fromEntries(pairs)),
]);
/** Commands to run one after the other: each is a text, or its words. */
const commandList = z
  .union([z.string().min(1), z.array(z.union([z.string().min(1), z.array(z.string()).min(1)])).max(1000)])
  .transform((given) => [given].flat());
/** What replies count as: `{ http_409: 'ok', missing: 'failed' }`; see bench/COMMANDS.md. */
const outcomes = z.record(name, z.enum(outcomeKinds));
/** One operation with settings of its own; `name` is for reports, `operation` is the driver's. */
const operation = z.strictObject({
  name,
  weight: weight.optional(),
  operation: name.optional(),
  /** A command of the store in its place. */
  command: command.optional(),
  /** What its replies count as; these override the run's `outcomes`. */
  outcomes: outcomes.optional(),
  keyGenerator: generator.optional(),
  valueGenerator: generator.optional(),
  /** Operations that run one after the other on one key, with waits between them; counted as one operation. */
  steps: z
    .array(z.union([name, z.strictObject({ wait: durationMs })]))
    .min(1)
    .max(32)
    .optional(),
  /** Closed loop: pause of the worker after it, in place of the run's `thinkTime`. */
  thinkTime: thinkTime.optional(),
});
/** `[['put', 10], ['read', 'get', 2]]` as in the tutorial, or `{ put: 10, get: 2 }`, or objects. */
const operations = z.union([
  z.array(z.union([z.tuple([name, weight]), z.tuple([name, name, weight]), operation])),
  z.record(name, weight),
]);
const count = z.number().int().positive();
const keyPrefix = z
  .string()
  .min(1)
  .max(1000)
  .regex(/^[^\p{Cc}]*$/u, 'must be one line of text');
const node = z.union([name, count]);
const words = z.array(name).min(1).max(256);
/**
 * Something done to the store in the middle of the run: `{ at: 10s, kind: pause, target: node2, duration: 2s }` on the
 * bundled cluster, `{ at: 10s, command: [redis-cli, shutdown] }` anywhere.
 */
const fault = z.strictObject({
  /** From the start of the run, warm-up included. */
  at: durationMs,
  kind: z.enum(faultKinds).optional(),
  /** `node2`, `2`, or several of them. */
  target: z.union([node, z.array(node).min(1)]).optional(),
  /** After it the fault is undone: the server continues, starts again or is reachable again; `undo` runs. */
  duration: durationMs.optional(),
  /** A program and its arguments; its output is kept in the results folder. */
  command: words.optional(),
  /** Runs after the duration or at the end of the run, however that ends. */
  undo: words.optional(),
  /** For the command, and for its undo (default 30s). */
  timeout: durationMs.optional(),
  /** Its name in charts and reports. */
  label: name.optional(),
});

/** The same in one line, as `--fault` takes it: `10s pause node2 2s`. */
const faultText = z.string().transform((text, context): z.input<typeof fault> => {
  const parsed = parseFaultText(text);
  if (typeof parsed !== 'string') return parsed;
  context.addIssue({ code: 'custom', message: parsed });
  return z.NEVER;
});

/** More would not be distinguishable in reports and charts. */
const faultsMax = 100;
/** Named by the bundled server, which load threads do not import. */
export const consistencies = ['sloppy', 'strict', 'atomic'] as const;
export const durabilities = ['sync', 'batch', 'os'] as const;

const clusterSettings = {
  nodes: count.max(64).optional(),
  /** Partitions: a power of two from 8 to 1024. */
  ringSize: count.optional(),
  /** Replicas of a key, and how many of them must reply to a read (r) and a write (w). */
  n: count.optional(),
  r: count.optional(),
  w: count.optional(),
  /** Of plain requests (default sloppy): see server/ARCHITECTURE.md. */
  consistency: z.enum(consistencies).optional(),
  /** Node i keeps its data below it, in node<i>, beyond the end of the run. Default: in memory. */
  dataDir: name.optional(),
  /** With dataDir, an acknowledged write survives a power loss (sync, the default) or a killed process (os). */
  durability: z.enum(durabilities).optional(),
};

const loginSettings = {
  user: name.optional(),
  passwordFile: name.optional(),
};

/** Files in PEM. */
const tlsSettings = {
  /** Authorities to trust (default: those of Node.js). */
  ca: name.optional(),
  /** Client certificate, and its private key. */
  cert: name.optional(),
  key: name.optional(),
  /** Name in the store's certificate, where it is not the host. */
  serverName: name.optional(),
};

const settings = {
  /** A built-in driver's name, or the path of a driver module (.ts, .js, .mjs). */
  driver: z.string().min(1).optional(),
  /**
   * `max`: each worker starts its next operation when the last has ended (a closed loop). Otherwise a schedule says when
   * operations start (an open loop): `{ rate: 1000 }` for all workers together, `['rate', 100]` for each of them, or
   * `{ stages: [{ duration, rate }, { duration, rampTo }] }`, `{ steps }`, `{ spikes }`, `{ sine }`.
   */
  mode: mode.optional(),
  /** Open loop: distribution of the starts at a given rate. */
  arrival: z.enum(arrivalModels).optional(),
  /** Open loop: treatment of an operation that is due while all workers are busy. */
  atLimit: z.enum(limitPolicies).optional(),
  /** With `skip-late`: delay after which an operation is skipped. */
  lateAfter: durationMs.optional(),
  /** Closed loop: pause of a worker between operations. */
  thinkTime: thinkTime.optional(),
  /** Closed loop: the workers start one by one over this time, which should lie within the warm-up. */
  rampUp: durationMs.optional(),
  /** Length of the same load before the measured phase, which is in no statistics. */
  warmUp: phaseMs.optional(),
  /** Length of the same load after the measured phase. */
  coolDown: phaseMs.optional(),
  /** The run ends after this number of operations, or with its duration. */
  maxOperations: count.optional(),
  /** Immediate retries of a failed operation, and the failures that are retried. */
  retries: z.number().int().nonnegative().max(1000).optional(),
  retryOn: z.enum(['definite', 'any']).optional(),
  /** URLs of Prometheus metrics of servers, recorded in measurements.csv. */
  serverMetrics: z.array(z.url()).optional(),
  /** `prometheus:9464`, `otlp:http://127.0.0.1:4318`, `jsonl:windows.jsonl`; see bench/sinks/. */
  sinks: z.array(z.string()).max(16).optional(),
  concurrentWorkers: count.max(65_536).optional(),
  /** Length of the measured phase; with `infinity`, only the operations end it. */
  duration: z.union([z.literal('infinity').transform(() => Number.POSITIVE_INFINITY), durationMs]).optional(),
  /** A workload by name, `ycsb-a` or `ycsb-a:1000000` with the number of records; other keys override it. */
  workload: z.string().min(1).optional(),
  /**
   * Records to put before the run, unmeasured: one for each key of the generator, or with `true`, one for each key that the
   * run can draw. A `command` of the store may take the place of the put.
   */
  preload: z
    .union([
      z.boolean(),
      z.strictObject({
        keyGenerator: generator.optional(),
        valueGenerator: generator.optional(),
        command: command.optional(),
      }),
    ])
    .optional(),
  /** Commands of the store to run once, before the records are loaded and after the run: `['FLUSHDB', 'CONFIG RESETSTAT']`. */
  setup: commandList.optional(),
  teardown: commandList.optional(),
  /** After the run, delete every key that begins with `keyPrefix`; refused where such a key is there before it. */
  cleanUp: z.boolean().optional(),
  operations: operations.optional(),
  /** Commands of the store by the names of operations: `{ visit: 'HSET user:{key} seen {value}' }`. */
  commands: commands.optional(),
  /** What replies count as, by an error's code, `missing` or `zero`: `{ http_409: 'ok', missing: 'failed' }`. */
  outcomes: z
    .union([
      outcomes,
      z.array(z.tuple([name, z.enum(outcomeKinds)])).transform((pairs) => Object.fromEntries(pairs)),
    ])
    .optional(),
  /**
   * Choice of a worker's next operation: `random` (default) by weight; `even` by weight without chance, in exact shares;
   * `sequence` as listed; `{ transitions: { browse: { browse: 8, buy: 1 } } }` by weights that depend on the last one.
   */
  order: z
    .union([
      z.enum(['random', 'even', 'sequence']),
      z.strictObject({ transitions: z.record(name, z.record(name, weight)) }),
    ])
    .optional(),
  /** Name of the run. Runs of one name form a history. */
  name: label.optional(),
  /** Tags to find the run by. */
  tags: z.array(label).max(100).optional(),
  /** Remark on the run. */
  note: z.string().max(10_000).optional(),
  /** Folder for the results; each run gets a folder in it. */
  testDir: z.string().min(1).optional(),
  keyGenerator: generator.optional(),
  /** Every key of the run begins with it, also those of `preload`, of traces, and of `{key}` in commands. */
  keyPrefix: keyPrefix.optional(),
  valueGenerator: generator.optional(),
  /** File from which values are cut, in place of random bytes. */
  valueGeneratorBlobFile: z.string().min(1).optional(),
  /** Random bytes from which values are cut (default 1 MiB); with more, values repeat later. */
  valueGeneratorSourceSize: count.max(2 ** 30).optional(),
  /** Folder in which sequential generators keep their position, to continue in the next run. */
  sequentialIntStateDir: z.string().min(1).optional(),
  randomAlgorithm: z.string().optional(),
  randomSeed: z.tuple([z.number().int(), z.number().int(), z.number().int()]).optional(),
  /** End the run at the first failed operation, or after this number, with exit code 1 (2 if the driver threw). */
  shutdownOnError: z.union([z.boolean(), count]).optional(),
  /** Poll for replies without sleeping while few operations are in flight in a closed loop; built-in drivers only. */
  busyPoll: z.boolean().optional(),
  reportInterval: durationMs.optional(),
  /** Load threads, which share the workers evenly. */
  threads: count.max(64).optional(),
  /**
   * Number of machines that make the load, each with `rkv agent`; `threads` is for each. `nats` is the URL of the server
   * where they are found (default NATS_URL).
   */
  agents: z
    .union([
      count.max(1000).transform((machines): { count: number; nats?: string } => ({ count: machines })),
      z.strictObject({ count: count.max(1000), nats: name.optional() }),
    ])
    .optional(),
  connections: z
    .union([z.enum(['shared', 'per-worker']), count], {
      error: 'must be shared, per-worker, or a number of connections to each server',
    })
    .optional(),
  endpoints: z.array(z.string().min(1)).optional(),
  /** Bounds on results, as `get.p99 < 5ms`; exit code 4 if one is exceeded. */
  thresholds: z.array(z.string()).optional(),
  /**
   * Checks every read: see bench/VERIFYING.md. `expect` has the guarantees of the store (default integrity and
   * no-lost-writes); exit code 4 if one is broken.
   */
  verify: z
    .union([
      z.boolean(),
      z.strictObject({
        /** Operations to keep for the check (default 10,000,000), at up to 100 bytes each. Beyond that, keys are sampled and a guarantee cannot pass. */
        operationsMax: count.min(1000).max(20_000_000).optional(),
        /** Share of the reads whose whole value is compared (default 1); of the others, the header is. */
        bodyShare: z.number().min(0).max(1).optional(),
        expect: z.union([z.enum(expectations), z.array(z.enum(expectations))]).optional(),
      }),
    ])
    .optional(),
  /** Faults during the run; see bench/FAULTS.md. */
  faults: z.array(fault).max(faultsMax).optional(),
  /** An operation that takes longer fails with the code `timeout`. */
  timeout: durationMs.optional(),
  /** Also write <op>_single.csv with a row per successful operation. */
  raw: z.boolean().optional(),
  /** Also write operations.trace, which `rkv bench replay` runs again with the same timing. */
  record: z.boolean().optional(),
  /** The cluster that rkv starts itself when the driver is `rkv` and no endpoint is set. */
  cluster: z.strictObject(clusterSettings).optional(),
  /** For drivers that log in. */
  login: z.strictObject(loginSettings).optional(),
  /** Connect with TLS: `true`, or its files; for drivers that log in. */
  tls: z.union([z.boolean(), z.strictObject(tlsSettings)]).optional(),
  /** Passed to the driver as they are. */
  driverOptions: z.record(z.string(), z.unknown()).optional(),
};

/** Settings whose flag has another name, under that name. A list may be one element alone. */
const settingsByFlag = {
  workers: settings.concurrentWorkers,
  results: settings.testDir,
  endpoint: listOrOne(name),
  threshold: listOrOne(z.string()),
  sink: listOrOne(z.string()),
  tag: listOrOne(label),
  command: commands.optional(),
  outcome: settings.outcomes,
  fault: listOrOne(z.union([faultText.pipe(fault), fault])),
  nats: name.optional(),
  tlsCa: tlsSettings.ca,
  tlsCert: tlsSettings.cert,
  tlsKey: tlsSettings.key,
  tlsServerName: tlsSettings.serverName,
  ...modeByFlag,
  ...clusterSettings,
  ...loginSettings,
};

export const benchConfigSchema = z.strictObject({ ...settings, ...settingsByFlag });

/** A configuration as a person writes it; everything is optional. */
export type BenchConfigInput = z.input<typeof benchConfigSchema>;
/** The same after reading, with durations in milliseconds. */
export type WrittenConfig = z.output<typeof benchConfigSchema>;
/** The same with each setting under one name. */
export type BenchConfig = Omit<WrittenConfig, keyof typeof settingsByFlag>;

/** Checks a configuration at compile time and returns it: `export default defineBench({ ... })`. */
export function defineBench(config: BenchConfigInput): BenchConfigInput {
  return config;
}

function listOrOne<T extends z.ZodType>(element: T) {
  return z
    .union([z.array(element), element])
    .transform((given) => [given].flat() as z.output<T>[])
    .optional();
}
