// Lists the effective settings in which two sides differ. It reads them from results.json, which records defaults too, so it
// also finds differences that nobody asked for, such as two drivers that open different numbers of connections.
import type { Results } from '../../../results/schema.js';
import { describeMode } from '../../config/describe-load.js';
import { describeSpec, type GeneratorSpec } from '../../workload/generators/index.js';

type Config = Results['config'];

interface Setting {
  readonly name: string;
  /** Returns the value to compare, or undefined if the run is too old to have recorded it. */
  value(results: Results): unknown;
  /** Formats the value for display. If this method is missing, only primitive values are shown. */
  text?(config: Config): string;
}

/** The settings that `workloadHash` covers. */
const workloadSettings: readonly Setting[] = [
  {
    name: 'operations',
    value: ({ config }) => [config.operations, config.order],
    text: ({ operations }) => operations.map(({ name, weight }) => `${name} ${weight}`).join(' / '),
  },
  {
    name: 'key generator',
    value: (run) => run.config.keyGenerator,
    text: (one) => specText(one.keyGenerator),
  },
  {
    name: 'value generator',
    value: (run) => run.config.valueGenerator,
    text: (one) => specText(one.valueGenerator),
  },
  { name: 'key prefix', value: ({ config }) => config.keyPrefix ?? 'none' },
  { name: 'TTL', value: ({ config }) => (config.ttlMs === undefined ? 'none' : `${config.ttlMs} ms`) },
  { name: 'preloaded records', value: ({ config }) => config.preload ?? null },
  {
    name: 'rate',
    // `lead` is the part of a rate profile that runs during the warm-up, so it is not compared.
    value: ({ config: { schedule, thinkTime } }) => [
      schedule && { ...schedule, profile: { ...schedule.profile, lead: [] } },
      thinkTime,
    ],
    text: ({ schedule, thinkTime }) =>
      describeMode(schedule ? { kind: 'rate', schedule } : { kind: 'max', thinkTime: thinkTime ?? null }),
  },
  { name: 'workers', value: ({ config }) => config.concurrentWorkers },
  { name: 'trace', value: ({ config: { trace } }) => [trace?.sha256, trace?.speed] },
  { name: 'random seed', value: ({ config }) => config.randomSeed.join(',') },
];

const clientSettings: readonly Setting[] = [
  { name: 'driver', value: ({ config }) => config.driver },
  { name: 'connections', value: ({ config }) => config.connections, text: connectionsText },
  { name: 'threads', value: ({ config }) => config.threads },
  { name: 'agents', value: ({ generator }) => generator.agents?.length ?? 0 },
  { name: 'busy polling', value: ({ config }) => config.busyPoll },
  { name: 'timeout', value: ({ config }) => withUnit(config.timeoutMs, 'ms') },
  {
    name: 'retries',
    value: ({ config: { retries } }) => retries?.max && `${retries.max} on ${retries.on}`,
  },
  { name: 'duration', value: ({ run }) => withUnit(run.plannedSeconds, 's') },
  { name: 'max operations', value: ({ config }) => withUnit(config.operationsMax, 'ops') },
  { name: 'warm-up', value: ({ config }) => withUnit(config.warmUpSeconds, 's') },
  { name: 'ramp-up', value: ({ config }) => withUnit(config.rampUpSeconds ?? 0, 's') },
  { name: 'outcome rules', value: ({ config }) => config.outcomes ?? null },
  { name: 'setup commands', value: ({ config }) => config.setup ?? null },
  { name: 'faults', value: ({ config }) => config.faults ?? null },
  { name: 'verification', value: ({ config }) => config.verify ?? null },
];

/** Returns one entry for each setting that differs, such as `workers (4 and 8)`. */
export function settingDifferences(a: readonly Results[], b: readonly Results[]): string[] {
  const differences = (settings: readonly Setting[]): string[] =>
    settings.flatMap((setting) => describeDifference(setting, a, b) ?? []);
  const workload = differences(workloadSettings);
  // Some inputs are only in the hash, such as the contents of files that generators read.
  const hash: Setting = {
    name: 'workloadHash',
    value: ({ config }) => config.workloadHash && [config.workloadHash],
  };
  const runs = [...a, ...b];
  return [
    ...(workload.length > 0 ? workload : differences([hash])),
    ...differences([
      ...clientSettings,
      ...nestedSettings('cluster', runs),
      ...nestedSettings('driverOptions', runs),
    ]),
  ];
}

function describeDifference({ name, value, text }: Setting, a: readonly Results[], b: readonly Results[]) {
  const values = [...a, ...b].map(value);
  if (a.length === 0 || b.length === 0 || values.includes(undefined)) return undefined;
  const distinct = (runs: readonly Results[], describe: (run: Results) => string): string =>
    [...new Set(runs.map(describe))].sort().join(' or ');
  const asJson = (run: Results): string => JSON.stringify(value(run));
  if (distinct(a, asJson) === distinct(b, asJson)) return undefined;
  if (text === undefined && values.some((one) => typeof one === 'object')) return name;
  const asText = (run: Results): string => text?.(run.config) ?? String(value(run));
  const [left, right] = [distinct(a, asText), distinct(b, asText)];
  return left === right ? name : `${name} (${left} and ${right})`;
}

/** Returns a `Setting` for every key that any of the runs has in this part of its configuration. */
function nestedSettings(part: 'cluster' | 'driverOptions', runs: readonly Results[]): Setting[] {
  const keys = new Set(runs.flatMap(({ config }) => Object.keys(config[part] ?? {})));
  return [...keys].map((key) => ({
    name: `${part}.${key}`,
    value: ({ config }) => config[part]?.[key] ?? 'not set',
  }));
}

function connectionsText({ connections }: Config): string {
  if (connections === 'shared') return 'shared by the workers';
  return connections === 'per-worker' ? 'one per worker' : connections;
}

function withUnit(value: number | null | undefined, unit: string): string | undefined {
  if (value === undefined) return undefined;
  return value === null ? 'unlimited' : `${value} ${unit}`;
}

function specText(spec: Config['keyGenerator']): string {
  return describeSpec(spec as GeneratorSpec);
}
