// The flags of `rkv bench run`, one declaration each. All else follows from it: types, help texts, reading, defaults, the same
// flags of `check`, `replay`, `search` and `compare`, and the settings that a configuration takes under a flag's name. A new
// flag is an entry here, and its setting one in bench/schema.ts.
import { readNumber } from '../../platform/numbers.js';
import type { BenchConfig, BenchConfigInput } from '../schema.js';
import { endpointsOf } from './endpoint-list.js';

/** Headings of `--help-all`, in its order. */
export const groups = {
  store: 'Store:',
  load: 'Load:',
  start: 'Start of operations (by default, a worker starts the next when the last has ended):',
  cluster: 'Bundled cluster (driver rkv without --endpoint):',
  faults: 'Faults:',
  results: 'Results:',
  exitCode: 'Exit code:',
  otherNames: 'Other names, as in a configuration:',
} as const;

type GroupedSetting = 'cluster' | 'login' | 'tls' | 'agents';
/** `cluster.nodes`. */
type Nested<Key extends GroupedSetting> = Key extends GroupedSetting
  ? `${Key}.${keyof Extract<BenchConfig[Key], object> & string}`
  : never;
type SettingPath = keyof BenchConfig | Nested<GroupedSetting>;

export interface Flag {
  /** `json`: text, or JSON of a list or an object. `list`: may be repeated. `optional`: text, or no value. */
  type: 'text' | 'number' | 'json' | 'list' | 'optional' | 'switch';
  /** Turns the text into what a configuration has there, if the type does not say how; `refuse` takes what is wrong. */
  read?: (text: string, refuse: (message: string) => void) => unknown;
  /** Its setting in a configuration, where that has another name; null for none. */
  key?: SettingPath | null;
  group: keyof typeof groups;
  /** Most people need it: `--help` shows it. `--help-all` shows the others, too. */
  common?: true;
  help: string;
  /** What applies when neither the flag nor a configuration nor the driver sets it. */
  default?: string | boolean | readonly [];
}

export const runFlags = {
  config: {
    type: 'text',
    key: null,
    group: 'store',
    common: true,
    help: 'Configuration file: .ts, .js, .yaml, .json, or .config of basho_bench; flags override it',
  },
  driver: {
    type: 'text',
    group: 'store',
    common: true,
    help: 'Built-in driver (see rkv bench drivers), or path of a driver module',
    default: 'rkv',
  },
  endpoint: {
    type: 'list',
    key: 'endpoints',
    group: 'store',
    common: true,
    read: endpointsOf,
    help: 'Address of the store: host:port, or a URL such as redis://:password@host/2; may be repeated',
  },
  user: {
    type: 'text',
    key: 'login.user',
    group: 'store',
    help: 'User to log in as; the password comes from --password-file or the store’s own variable, such as REDISCLI_AUTH or PGPASSWORD',
  },
  passwordFile: { type: 'text', key: 'login.passwordFile', group: 'store', help: 'File with the password' },
  tls: { type: 'switch', group: 'store', help: 'Connect with TLS (implied by the other --tls-* flags)' },
  tlsCa: {
    type: 'text',
    key: 'tls.ca',
    group: 'store',
    help: 'PEM file with the certificate authorities to trust (default: those of Node.js)',
  },
  tlsCert: { type: 'text', key: 'tls.cert', group: 'store', help: 'PEM file with the client certificate' },
  tlsKey: { type: 'text', key: 'tls.key', group: 'store', help: 'PEM file with its private key' },
  tlsServerName: {
    type: 'text',
    key: 'tls.serverName',
    group: 'store',
    help: 'Host name in the store’s certificate (default: the host of --endpoint)',
  },
  connections: {
    type: 'text',
    group: 'store',
    help: 'Connections of a load thread to each server: shared (one), a number, or per-worker',
    default: 'shared',
  },
  timeout: {
    type: 'text',
    group: 'store',
    help: 'Time after which an operation has failed',
    default: '5s',
  },
  busyPoll: {
    type: 'switch',
    group: 'store',
    help: 'Poll for replies without sleeping while few are pending, in a closed loop (the default; --no-busy-poll saves CPU time)',
    default: true,
  },
  serverMetrics: {
    type: 'list',
    group: 'store',
    help: 'URL of Prometheus metrics to record in measurements.csv; may be repeated',
    default: [],
  },
  workload: {
    type: 'text',
    group: 'load',
    help: 'Named workload, ycsb-a to ycsb-f, with its number of records: ycsb-a:1000000. Loads the records first',
  },
  workers: {
    type: 'number',
    key: 'concurrentWorkers',
    group: 'load',
    common: true,
    help: 'Concurrent workers, each with one operation in flight',
    default: '2',
  },
  threads: { type: 'number', group: 'load', help: 'Load threads that share the workers', default: '1' },
  duration: {
    type: 'text',
    group: 'load',
    common: true,
    help: 'Length of the measured phase: 500ms, 5s, 10m, 1h or infinity (default 1m)',
  },
  maxOperations: { type: 'number', group: 'load', help: 'End the run after this number of operations' },
  warmUp: {
    type: 'text',
    group: 'load',
    help: 'Length of the same load before the measured phase (default: until the servers are steady if rkv starts them and you set no --duration, --stages, --max-operations or --fault; otherwise none)',
  },
  coolDown: { type: 'text', group: 'load', help: 'Length of the same load after the measured phase' },
  operations: {
    type: 'text',
    read: readWeights,
    group: 'load',
    common: true,
    help: 'Operations and their weights',
    default: 'get_own_puts=3,put=10,get=2',
  },
  command: {
    type: 'list',
    key: 'commands',
    read: readCommand,
    group: 'load',
    help: 'Operation that is a command of the store, as NAME=COMMAND: "visit=HSET user:{key} seen {value}"; may be repeated',
  },
  outcome: {
    type: 'list',
    key: 'outcomes',
    read: readOutcome,
    group: 'load',
    help: 'What a reply counts as, as REPLY=ok, missing or failed: http_409=ok, missing=failed, zero=missing; may be repeated',
  },
  order: {
    type: 'text',
    group: 'load',
    help: 'Choice of the next operation: random by weight, even (the same shares without chance), or sequence (as listed)',
    default: 'random',
  },
  keyGenerator: {
    type: 'json',
    group: 'load',
    common: true,
    help: 'Keys; see rkv bench list keys',
    default: 'uniform_int:100000',
  },
  keyPrefix: {
    type: 'text',
    group: 'load',
    help: 'Text that every key of the run begins with, such as bench:',
  },
  preload: {
    type: 'optional',
    read: readPreloadFlag,
    group: 'load',
    help: 'Write the keys that the run reads first, unmeasured. May take a generator of other keys, or a command with {key} that writes each',
  },
  setup: {
    type: 'list',
    group: 'load',
    help: 'Command of the store to run once before the load, such as FLUSHDB; may be repeated',
  },
  teardown: {
    type: 'list',
    group: 'load',
    help: 'Command of the store to run once after the load; may be repeated',
  },
  cleanUp: {
    type: 'switch',
    group: 'load',
    help: 'After the run, delete its keys, which begin with --key-prefix; refused if there are such keys before it',
  },
  valueGenerator: {
    type: 'json',
    group: 'load',
    common: true,
    help: 'Values; see rkv bench list values',
    default: 'fixed_bin:100',
  },
  randomAlgorithm: {
    type: 'text',
    group: 'load',
    help: 'Random algorithm: exsss, exsp, exrop or exro928ss',
    default: 'exsss',
  },
  randomSeed: {
    type: 'text',
    read: readSeed,
    group: 'load',
    help: 'Random seed, three numbers; worker i adds i to each',
    default: '1,4,3',
  },
  agents: {
    type: 'number',
    group: 'load',
    help: 'Number of other machines that make the load, each with rkv agent; --threads is for each',
  },
  nats: {
    type: 'text',
    key: 'agents.nats',
    group: 'load',
    help: 'URL of the NATS server that connects the agents (default: NATS_URL, or this machine)',
  },
  rate: {
    type: 'number',
    key: 'mode',
    group: 'start',
    common: true,
    help: 'Open loop: start this number of operations per second, over all workers',
  },
  ratePerWorker: {
    type: 'number',
    key: 'mode',
    group: 'start',
    help: 'Open loop: start this number of operations per second in each worker',
  },
  stages: {
    type: 'text',
    key: 'mode',
    group: 'start',
    help: 'Open loop with a changing rate: 10s@100 holds 100 per second, 30s@..1000 ramps to 1000; joined by commas',
  },
  mode: {
    type: 'json',
    group: 'start',
    help: 'Any mode of a configuration, as JSON: \'{ "steps": ... }\', \'{ "sine": ... }\'; max is a closed loop',
    default: 'max',
  },
  arrival: {
    type: 'text',
    group: 'start',
    help: 'Open loop: distribution of the starts, constant, poisson or uniform',
    default: 'constant',
  },
  atLimit: {
    type: 'text',
    group: 'start',
    help: 'Open loop: what to do with an operation that is due while all workers are busy: queue, drop or skip-late',
    default: 'queue',
  },
  lateAfter: {
    type: 'text',
    group: 'start',
    help: 'Delay after which skip-late skips an operation',
    default: '100ms',
  },
  rampUp: {
    type: 'text',
    group: 'start',
    help: 'Closed loop: start the workers one by one over this time (default: all at once)',
  },
  thinkTime: {
    type: 'text',
    read: readThinkTime,
    group: 'start',
    help: 'Closed loop: pause of a worker between operations, 10ms or exponential:10ms (default: none)',
  },
  retries: { type: 'number', group: 'start', help: 'Retries of a failed operation', default: '0' },
  retryOn: {
    type: 'text',
    group: 'start',
    help: 'Failures to retry: definite (the operation had no effect) or any',
    default: 'definite',
  },
  nodes: { type: 'number', key: 'cluster.nodes', group: 'cluster', help: 'Servers', default: '3' },
  ringSize: {
    type: 'number',
    key: 'cluster.ringSize',
    group: 'cluster',
    help: 'Partitions, a power of two',
    default: '64',
  },
  n: { type: 'number', key: 'cluster.n', group: 'cluster', help: 'Replicas of a key', default: '3' },
  r: {
    type: 'number',
    key: 'cluster.r',
    group: 'cluster',
    help: 'Replies that a read waits for',
    default: '2',
  },
  w: {
    type: 'number',
    key: 'cluster.w',
    group: 'cluster',
    help: 'Replies that a write waits for',
    default: '2',
  },
  consistency: {
    type: 'text',
    key: 'cluster.consistency',
    group: 'cluster',
    help: 'Consistency of requests: sloppy, strict or atomic',
    default: 'sloppy',
  },
  dataDir: {
    type: 'text',
    key: 'cluster.dataDir',
    group: 'cluster',
    help: 'Folder for the servers’ data (default: in memory)',
  },
  durability: {
    type: 'text',
    key: 'cluster.durability',
    group: 'cluster',
    help: 'With --data-dir, what acknowledged writes survive: a power loss (sync), a power loss but for the last 100 ms (batch), or a killed process (os)',
    default: 'sync',
  },
  fault: {
    type: 'list',
    key: 'faults',
    group: 'faults',
    help: 'Fault during the run, as "AT KIND TARGET DURATION": "10s pause node2 2s", "20s kill node1", "5s command redis-cli shutdown"; may be repeated',
    default: [],
  },
  results: {
    type: 'text',
    key: 'testDir',
    group: 'results',
    common: true,
    help: 'Folder for the results; each run gets a folder in it',
    default: 'results',
  },
  name: {
    type: 'text',
    group: 'results',
    help: 'Name of the run: in its folder, its charts and rkv bench runs; runs of one name form a history',
  },
  tag: {
    type: 'list',
    key: 'tags',
    group: 'results',
    help: 'Tag to find the run by, such as redis-7 or ci; may be repeated',
  },
  note: { type: 'text', group: 'results', help: 'Remark on the run, kept in results.json' },
  reportInterval: {
    type: 'text',
    group: 'results',
    help: 'Length of a window, which is a row of the CSV files',
    default: '1s',
  },
  sink: {
    type: 'list',
    key: 'sinks',
    group: 'results',
    help: 'Send each window’s figures elsewhere: prometheus:9464, otlp:http://127.0.0.1:4318 or jsonl:FILE; may be repeated',
    default: [],
  },
  raw: {
    type: 'switch',
    group: 'results',
    help: 'Write <op>_single.csv with one row per successful operation (default: on for the bundled cluster; --no-raw turns it off)',
  },
  record: {
    type: 'switch',
    group: 'results',
    help: 'Write operations.trace, too, which rkv bench replay runs again with the same timing',
    default: false,
  },
  charts: {
    type: 'switch',
    key: null,
    group: 'results',
    help: 'Draw charts (the default; --no-charts for none)',
    default: true,
  },
  json: {
    type: 'switch',
    key: null,
    group: 'results',
    help: 'Print results.json instead of the report',
    default: false,
  },
  junit: {
    type: 'text',
    key: null,
    group: 'results',
    help: 'Write thresholds and verdict to this file, too, as JUnit XML',
  },
  ui: {
    type: 'optional',
    key: null,
    group: 'results',
    common: true,
    help: 'Show the run on a page in the browser while it lasts, on this port of 127.0.0.1 (default: any free one)',
  },
  quiet: { type: 'switch', key: null, group: 'results', help: 'Print no progress', default: false },
  threshold: {
    type: 'list',
    key: 'thresholds',
    group: 'exitCode',
    common: true,
    help: 'Bound on a result, for example "get.p99 < 5ms"; exit code 4 if it is exceeded; may be repeated',
    default: [],
  },
  verify: {
    type: 'optional',
    read: readGuarantees,
    group: 'exitCode',
    help: 'Check every read; exit code 4 if a guarantee is broken. Guarantees, joined by commas: integrity, no-lost-writes (these two by default), read-your-writes, monotonic-reads, linearizable; or nothing, to report only',
  },
  shutdownOnError: {
    type: 'switch',
    group: 'exitCode',
    help: 'End the run at the first failed operation, with exit code 1',
    default: false,
  },
  strict: {
    type: 'switch',
    key: null,
    group: 'exitCode',
    help: 'Exit code 5 unless the verdict is VALID',
    default: false,
  },
} as const satisfies Partial<Record<keyof BenchConfigInput, Flag>> & Record<string, Flag>;

type Table = typeof runFlags;
export type FlagName = keyof Table;
type CommandFlag = { [Name in FlagName]: Table[Name] extends { key: null } ? Name : never }[FlagName];
type SettingFlag = Exclude<FlagName, CommandFlag>;
type Given<Name extends FlagName> = Table[Name]['type'] extends 'switch'
  ? boolean
  : Table[Name]['type'] extends 'list'
    ? readonly string[]
    : string;

/** The flags that are settings of a configuration, as yargs gives them. */
export type BenchFlags = { [Name in SettingFlag]?: Given<Name> | undefined };
/** All flags of `rkv bench run`. */
export type RunArguments = BenchFlags & {
  [Name in CommandFlag as Table[Name] extends { default: boolean } ? Name : never]: boolean;
} & {
  [Name in CommandFlag as Table[Name] extends { default: boolean } ? never : Name]?: string | undefined;
};

type Setting<Name extends SettingFlag> = Table[Name] extends { key: infer Path } ? Path : Name;
/** Settings that are never undefined, since their flags have a default. */
export type DefaultedSetting = Extract<
  { [Name in SettingFlag]: Table[Name] extends { default: unknown } ? Setting<Name> : never }[SettingFlag],
  keyof BenchConfig
>;

const flags: Readonly<Record<FlagName, Flag>> = runFlags;
export const flagNames = Object.keys(runFlags) as FlagName[];
export const settingFlags = flagNames.filter((name): name is SettingFlag => flags[name].key !== null);

export function flagOf(name: FlagName): Flag {
  return flags[name];
}

/** The setting of a flag, as a path in a configuration: `cluster.nodes` of `nodes`. */
export function settingOf(name: SettingFlag): SettingPath {
  return flags[name].key ?? (name as SettingPath);
}

/** `concurrentWorkers` of `workers`: a flag is also taken under the name of its key. */
export function otherNameOf(name: FlagName): string | undefined {
  const { key } = flags[name];
  return key == null || key.includes('.') || Object.hasOwn(runFlags, key) ? undefined : key;
}

/** `--key-generator` of `keyGenerator`. */
export function flagText(name: string): string {
  return `--${dashed(name)}`;
}

export function dashed(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** The value of a flag as a configuration has it; the schema checks it. */
export function readFlag(name: SettingFlag, given: unknown, refuse: (message: string) => void): unknown {
  const { type, read } = flags[name];
  if (Array.isArray(given) && read !== undefined) return given.flatMap((text) => read(text, refuse));
  if (typeof given !== 'string') return given;
  if (read !== undefined) return read(given, refuse);
  if (type === 'json' && /^\s*[[{]/.test(given)) return parsedJson(given, refuse);
  return given;
}

/** The default of every setting, as if it had been given. */
export function defaultFlags(): BenchFlags {
  return Object.fromEntries(settingFlags.map((name) => [name, flags[name].default]));
}

/** The flags that decide when operations start; some commands do that themselves. */
export const modeFlags = [
  'rate',
  'ratePerWorker',
  'stages',
  'mode',
] as const satisfies readonly SettingFlag[];

function parsedJson(text: string, refuse: (message: string) => void): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    return refuse(`${text} is not JSON: ${(error as Error).message}`);
  }
}

/** `get=1,put=10`, also `get:90,put:10` and `get=90%`; a name alone has the weight 1. */
function readWeights(text: string, refuse: (message: string) => void): [string, number][] {
  return text.split(',').map((part): [string, number] => {
    const [, name = '', written = '1'] =
      /^([^=]+)=([^=%]+)%?$/.exec(part.trim()) ?? /^([^=]+?)(?::([\d.]+)%?)?$/.exec(part.trim()) ?? [];
    const weight = readNumber(written);
    if (name !== '' && weight !== undefined && weight >= 0) return [name, weight];
    refuse(`"${part}" is not NAME=WEIGHT; for example get=1,put=10`);
    return [name, 1];
  });
}

/** `visit=HSET user:{key} seen {value}` */
function readCommand(text: string, refuse: (message: string) => void): [string, string][] {
  const [, name = '', command = ''] = /^\s*([^=\s]+)=\s*(\S.*)$/s.exec(text) ?? [];
  if (name === '') refuse(`"${text}" is not NAME=COMMAND; for example "visit=HSET user:{key} seen {value}"`);
  return [[name, command]];
}

function readOutcome(text: string, refuse: (message: string) => void): [string, string][] {
  const [, reply = '', kind = ''] = /^\s*([^=\s]+)\s*=\s*(ok|missing|failed)\s*$/.exec(text) ?? [];
  if (reply === '')
    refuse(`"${text}" is not REPLY=ok, REPLY=missing or REPLY=failed; for example http_409=ok`);
  return [[reply, kind]];
}

/** Nothing, a command, or a generator of keys. */
function readPreloadFlag(text: string, refuse: (message: string) => void): BenchConfigInput['preload'] {
  if (text === '') return true;
  if (text.includes('{key}')) return { command: text };
  if (/^[a-z]+\s+\S/i.test(text))
    refuse("a command needs {key}, as in 'HSET user:{key} name {value}'; to run a command once, use --setup");
  return { keyGenerator: text };
}

function readSeed(text: string, refuse: (message: string) => void): number[] {
  const numbers = text.split(',').map((one) => readNumber(one) ?? Number.NaN);
  if (numbers.length !== 3 || !numbers.every(Number.isSafeInteger))
    refuse(`"${text}" is not three whole numbers; for example 1,4,3`);
  return numbers;
}

/** `10ms`, or `exponential:10ms`. */
function readThinkTime(text: string): BenchConfigInput['thinkTime'] {
  const exponential = /^exponential:(.*)$/.exec(text)?.[1];
  return exponential === undefined ? text : { exponential };
}

/** No value, or guarantees: `linearizable`, `integrity,read-your-writes`. */
function readGuarantees(text: string): unknown {
  return text === '' ? true : { expect: text.split(',') };
}
