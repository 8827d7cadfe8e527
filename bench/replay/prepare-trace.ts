// Makes a plan that repeats a trace file: its operations on its keys, with values of its sizes, at its times.
// Everything else (driver, workers, timeout) is as for every run.
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { decodeMarked, decodeText, TextEncodingError } from '../../platform/decode-text.js';
import type { BenchPlan } from '../config/bench-plan.js';
import { type BenchFlags, modeFlags } from '../config/flags.js';
import { loadConfig } from '../config/load-config.js';
import { askedOf, type PlannedStep } from '../config/plan-operations.js';
import { ConfigurationError, type ConfigurationProblem } from '../configuration-error.js';
import { type PreparedRun, prepareRun } from '../run/prepare-run.js';
import type { OpenSchedule } from '../schedule/index.js';
import type { BenchConfigInput } from '../schema.js';
import {
  isRecording,
  isRedisMonitor,
  parseRecording,
  parseRedisMonitor,
  parseTraceCsv,
  type RecordedOperation,
  type Trace,
  TraceError,
} from '../trace/index.js';
import { headerBytes } from '../verify/index.js';

interface TraceFlags extends BenchFlags {
  /** For what a trace does not have: the driver and its options, the cluster, thresholds. */
  config?: string | undefined;
  trace: string;
  format?: string | undefined;
  speed?: string | undefined;
}

/** Operations wait when more are due at once than there are workers. */
const workersDefault = 64;

/** Flags that cannot go with a trace, because it has the operations and their times. */
const loadFlags = [
  'workload',
  'operations',
  'order',
  'keyGenerator',
  'valueGenerator',
  ...modeFlags,
  'arrival',
  'atLimit',
  'lateAfter',
  'thinkTime',
  'duration',
  'maxOperations',
  'rampUp',
  'warmUp',
  'coolDown',
] as const;

/** The recorded run: its phases, and its settings, which flags override. */
interface RecordedRun {
  settings: BenchConfigInput;
  durationMs: number;
  warmUpMs: number;
  coolDownMs: number;
}

/** Rejects with a ConfigurationError that names every problem. */
export async function prepareTrace(given: TraceFlags, recorded?: RecordedRun): Promise<PreparedRun> {
  const speed = readSpeed(given, recorded !== undefined);
  const { operations, entries, sha256, notes } = await readTrace(given);
  const counts = new Float64Array(operations.length);
  for (const operation of entries.operation) counts[operation]!++;
  const { trace: file, speed: _, format: __, config, ...flags } = given;
  const recordedWorkers = recorded?.settings.concurrentWorkers ?? 0;
  const own = await readConfig(config);
  const spans = {
    durationMs: (recorded?.durationMs ?? Number.POSITIVE_INFINITY) / speed,
    warmUpMs: (recorded?.warmUpMs ?? 0) / speed,
    coolDownMs: (recorded?.coolDownMs ?? 0) / speed,
  };
  const decidedByTrace: BenchConfigInput = {
    ...Object.fromEntries(modeFlags.map((name) => [name, undefined])),
    workload: undefined,
    operations: operations.map(({ steps, ...one }, index) => ({
      ...one,
      weight: counts[index]!,
      ...(steps === undefined ? {} : { steps: stepsInput(steps) }),
    })),
    order: 'random',
    mode: 'max',
    // Faults are checked against it: they must come before the end.
    duration: `${Math.ceil(entries.offsetUs.at(-1)! / 1000 / speed) + 1}ms`,
  };
  const prepared = await prepareRun({ ...own.config, ...decidedByTrace }, flags, {
    ...recorded?.settings,
    // In a closed loop all workers were always busy: with the same number, each delay would delay the next operation.
    concurrentWorkers: Math.max(workersDefault, 2 * recordedWorkers),
  });
  const { verify } = prepared.plan;
  const plan: BenchPlan = {
    ...prepared.plan,
    ...spans,
    mode: { kind: 'rate', schedule: scheduleOf(entries, speed) },
    operationsMax: Number.POSITIVE_INFINITY,
    trace: { file, sha256, speed, entries },
    // The keys of a trace are bytes, whatever the generators draw.
    verify: verify && { ...verify, keysAreBytes: true },
  };
  return { ...prepared, plan, notes: [...own.notes, ...prepared.notes, ...notes, ...lengthenedNotes(plan)] };
}

/** The configuration; the trace overrides its operations and their times. */
async function readConfig(
  file: string | undefined,
): Promise<{ config: BenchConfigInput | undefined; notes: string[] }> {
  if (file === undefined) return { config: undefined, notes: [] };
  const { config, notes, problems } = await loadConfig(file);
  if (problems.length > 0) throw new ConfigurationError(problems);
  return { config, notes: [...notes, `Operations and their times come from the trace, not from ${file}.`] };
}

/** With --verify, a value has room for the header that names its write. */
function lengthenedNotes({ verify, trace, operations }: BenchPlan): string[] {
  if (verify === undefined || trace === undefined) return [];
  const { operation, valueBytes } = trace.entries;
  const isPut = operations.map((one) => askedOf(one).includes('put'));
  let lengthened = 0;
  for (let k = 0; k < valueBytes.length; k++)
    if (isPut[operation[k]!] && valueBytes[k]! < headerBytes) lengthened++;
  if (lengthened === 0) return [];
  return [
    `${lengthened} values get ${headerBytes} bytes, more than in the trace: with --verify each value names its write.`,
  ];
}

function readSpeed(given: TraceFlags, isRecorded: boolean): number {
  const otherWay = isRecorded ? ', or add --no-recorded to draw them from the seed' : '';
  const problems: ConfigurationProblem[] = loadFlags
    .filter((flag) => given[flag] !== undefined)
    .map((flag) => ({
      path: `--${dashed(flag)}`,
      message: `cannot go with a trace, which has the operations and their times; remove the flag${otherWay}`,
    }));
  const speed = Number(given.speed ?? '1');
  if (!(speed >= 0.001 && speed <= 1000))
    problems.push({
      path: '--speed',
      message: `"${given.speed}" is not a factor from 0.001 to 1000; write for example 2`,
    });
  if (given.format !== undefined && !traceFormats.some((format) => format === given.format))
    problems.push({
      path: '--format',
      message: `"${given.format}" is not a format; write one of ${traceFormats.join(', ')}`,
    });
  if (problems.length > 0) throw new ConfigurationError(problems);
  return speed;
}

/** For reports, a trace looks like a constant rate; the actual times are those of its entries. */
function scheduleOf({ count, offsetUs }: Trace, speed: number): OpenSchedule {
  const seconds = Math.max(0.001, offsetUs.at(-1)! / 1e6 / speed);
  return {
    profile: { lead: [], spans: [{ kind: 'hold', seconds, rate: count / seconds }], repeats: false },
    arrival: 'constant',
    per: 'run',
    atLimit: 'queue',
    lateAfterMs: 100,
  };
}

function dashed(flag: string): string {
  return flag.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Recorded by rkv, printed by Redis' MONITOR, or CSV. */
const traceFormats = ['recorded', 'monitor', 'csv'] as const;

interface ReadTrace {
  operations: readonly RecordedOperation[];
  entries: Trace;
  sha256: string;
  notes: string[];
}

/** Reads a trace file; without `format`, detects it. Rejects with ConfigurationError. */
export async function readTrace({
  trace: path,
  format,
}: {
  trace: string;
  format?: string | undefined;
}): Promise<ReadTrace> {
  let bytes: Buffer;
  try {
    bytes = await readFile(path);
  } catch (error) {
    throw refused(`"${path}" cannot be read: ${(error as Error).message}`);
  }
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  const named = (entries: Trace, notes: string[] = []): ReadTrace => ({
    operations: entries.operations.map((name) => ({ name })),
    entries,
    sha256,
    notes,
  });
  try {
    if (format === 'recorded' || (format === undefined && isRecording(bytes))) {
      const { operations, trace } = parseRecording(bytes);
      return { operations, entries: trace, sha256, notes: [] };
    }
    // A capture has its keys as bytes.
    const capture = decodeMarked(bytes);
    const isMonitor =
      format === undefined ? isRedisMonitor(capture.toString('latin1', 0, 4096)) : format === 'monitor';
    if (!isMonitor) return named(parseTraceCsv(decodeText(bytes)));
    const { trace, skipped } = parseRedisMonitor(capture.toString('latin1'));
    return named(trace, skippedNotes(skipped));
  } catch (error) {
    if (error instanceof TraceError) throw refused(`${path}: ${error.message}`);
    if (error instanceof TextEncodingError) throw refused(`${path} ${error.message}`);
    // The file is longer than the longest string.
    if (error instanceof Error && 'code' in error && error.code === 'ERR_STRING_TOO_LONG')
      throw refused(`${path} is too large; split it`);
    throw error;
  }
}

function skippedNotes(skipped: Readonly<Record<string, number>>): string[] {
  const names = Object.entries(skipped).sort(([, a], [, b]) => b - a);
  if (names.length === 0) return [];
  const counts = names.map(([name, count]) => `${count} ${name}`).join(', ');
  return [`Skipped commands that do not read, write or delete single keys: ${counts}`];
}

function refused(message: string): ConfigurationError {
  return new ConfigurationError([{ path: '--trace', message }]);
}

/** Steps of a plan in the form of a configuration. */
export function stepsInput(steps: readonly PlannedStep[]): (string | { wait: string })[] {
  return steps.map((step) => ('waitMs' in step ? { wait: `${step.waitMs}ms` } : step.operation));
}
