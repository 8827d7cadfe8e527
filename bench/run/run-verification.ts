// Verifies a run: collects the operations that the load threads record, reads all written keys again at the end (the
// audit), and turns the findings into their part of results.json. The audit is a small run of the same driver, which no
// statistics count.
import type { Results } from '../../results/schema.js';
import type { BenchPlan, PlannedVerification } from '../config/bench-plan.js';
import { finishInTime, openInTime, terminateInTime } from '../load/end-in-time.js';
import type { FoundDriver } from '../load/find-driver.js';
import { monotonicUs } from '../load/load-loop.js';
import {
  type AuditPlan,
  keyLengthBytes,
  type OperationsReport,
  operationNumbers,
  valueMistakes,
} from '../load/load-plan.js';
import { type LoadHost, LoadThreads } from '../load/load-threads.js';
import { auditorNumber, kindMistake } from '../load/operation-recorder.js';
import {
  brokenExpectations,
  checkHistory,
  History,
  isEarlierValue,
  KeyNames,
  kindRead,
  type Staleness,
  type Violation,
  type ViolationKind,
  ViolationList,
} from '../verify/index.js';

type VerificationResult = NonNullable<Results['verification']>;

const auditWorkersMin = 16;
/** Keys that could not be read by then count as not audited. */
const auditMs = 60_000;
/** Retries of a final read: the store may just be recovering. */
const auditRetries = 20;

/** With its key in readable form. */
type NamedViolation = Omit<Violation, 'key'> & { readonly key: string };

interface AuditOptions {
  plan: BenchPlan;
  found: FoundDriver;
  host: LoadHost;
  /** Start of the audited run, in milliseconds since 1970. */
  runStartMs: number;
  signal: AbortSignal;
}

export class RunVerification {
  readonly #plan: PlannedVerification;
  readonly #history: History;
  readonly #mistakes = new ViolationList();
  /** Of keys that are bytes. */
  readonly #names: KeyNames | undefined;
  #sampledOneIn = 1;
  #unseenReads = 0;
  #startUs = 0;
  #audit: VerificationResult['audit'] = { keys: 0, unread: 0, skipped: 'the run was interrupted' };

  constructor(plan: PlannedVerification) {
    this.#plan = plan;
    this.#history = new History(plan.operationsMax);
    this.#names = plan.keysAreBytes ? new KeyNames() : undefined;
  }

  /** The run begins in this number of milliseconds. */
  begin(inMs: number): void {
    this.#startUs = monotonicUs() + inMs * 1000;
  }

  add({ records, keys, unseenReads }: OperationsReport): void {
    this.#unseenReads += unseenReads;
    const names = keys === null ? undefined : Buffer.from(keys.buffer, keys.byteOffset, keys.length);
    let nameAt = 0;
    for (let at = 0; at < records.length; at += operationNumbers) {
      const kind = records[at]!;
      const key = records[at + 2]!;
      const value = records[at + 3]!;
      const callUs = records[at + 4]! - this.#startUs;
      const returnUs = records[at + 5]! - this.#startUs;
      if (kind === kindMistake) this.#noteMistake(key, value, returnUs);
      else this.#history.add({ kind, worker: records[at + 1]!, key, value, callUs, returnUs });
      if (names === undefined) continue;
      const nameEnd = nameAt + keyLengthBytes + names.readUInt32BE(nameAt);
      if (this.#history.isRecorded(key))
        this.#names!.note(key, names.subarray(nameAt + keyLengthBytes, nameEnd));
      nameAt = nameEnd;
    }
    const { sampledOneIn } = this.#history;
    if (sampledOneIn === this.#sampledOneIn) return;
    this.#sampledOneIn = sampledOneIn;
    this.#names?.keepOnly((key) => this.#history.isRecorded(key));
  }

  /** Reads each written key once through the driver. Never rejects: it counts the keys that it cannot read. */
  async audit({ plan, found, host, runStartMs, signal }: AuditOptions): Promise<void> {
    const { driver, reference } = found;
    if (driver.forgetsAtClose === true) {
      const skipped = `driver "${driver.name}" forgets all records when its sessions close`;
      this.#audit = { keys: 0, unread: 0, skipped };
      return;
    }
    const keys = this.#keysToAudit();
    const before = this.#readsOffered;
    let skipped: string | null = null;
    if (keys.length > 0) {
      const audit = { keys, runStartMs };
      const events = {
        onWindow: () => {},
        onSamples: () => {},
        onOperations: (report: OperationsReport) => this.add(report),
      };
      const load = auditPlan(plan);
      const threads = new LoadThreads({ plan: load, driver: reference, events, audit, host });
      const stop = (): void => threads.stop();
      try {
        if (await openInTime(threads, signal)) {
          signal.addEventListener('abort', stop, { once: true });
          threads.start();
          await finishInTime(threads, { plan: { ...load, retries: { max: 0, on: 'any' } }, signal });
        }
        if (signal.aborted) skipped = 'the run was interrupted';
      } catch (error) {
        skipped = `the store could not be read at the end: ${(error as Error).message}`;
      } finally {
        signal.removeEventListener('abort', stop);
        await terminateInTime(threads);
      }
    }
    const read = this.#readsOffered - before;
    this.#audit = { keys: keys.length, unread: Math.max(0, keys.length - read), skipped };
  }

  /** Checks the recorded history. */
  finish(): { verification: VerificationResult; violations: NamedViolation[] } {
    const skip = this.#names?.mixed ?? new Set<number>();
    const found = checkHistory(this.#history, { auditor: auditorNumber, skip });
    const { corrupt } = this.#mistakes.counts;
    const counts: Record<ViolationKind, number> = { ...found.counts, corrupt };
    const { staleness, reads, writes, keys, sampledOneIn, undecidedKeys } = found;
    const verification: VerificationResult = {
      keys,
      reads,
      writes,
      unseenReads: this.#unseenReads,
      sampledOneIn,
      undecidedKeys,
      audit: this.#audit,
      violations: counts,
      expected: [...this.#plan.expect],
      broken: brokenExpectations(this.#plan.expect, counts),
      staleness: stalenessOf(staleness, reads),
    };
    const violations = [...found.examples, ...this.#mistakes.kept].sort((a, b) => a.atSeconds - b.atSeconds);
    return { verification, violations: violations.map((one) => ({ ...one, key: this.#nameOf(one.key) })) };
  }

  get #readsOffered(): number {
    return this.#history.offered + this.#mistakes.counts.corrupt;
  }

  /** Bytes as text, with \xNN for those that are not printable. */
  #nameOf(key: number): string {
    if (this.#names === undefined) return String(key);
    const bytes = this.#names.nameOf(key) ?? Buffer.alloc(0);
    return [...bytes]
      .map((byte) =>
        byte > 31 && byte < 127 && byte !== 92
          ? String.fromCharCode(byte)
          : `\\x${byte.toString(16).padStart(2, '0')}`,
      )
      .join('');
  }

  /** Keys with an acknowledged write, and those that had a value from before the run. */
  #keysToAudit(): AuditPlan['keys'] {
    const { count, kind, key, value, returnUs } = this.#history;
    const keys = new Set<number>();
    for (let at = 0; at < count; at++)
      if (kind[at] === kindRead ? isEarlierValue(value[at]!) : returnUs[at] !== Number.POSITIVE_INFINITY)
        keys.add(key[at]!);
    const names = this.#names;
    if (names === undefined) return [...keys];
    return [...keys].filter((key) => !names.mixed.has(key)).flatMap((key) => names.nameOf(key) ?? []);
  }

  #noteMistake(key: number, mistake: number, returnUs: number): void {
    const detail = (): string => `a read gave a value ${describeMistake(valueMistakes[mistake]!)}`;
    this.#mistakes.add('corrupt', key, returnUs / 1e6, detail);
  }
}

function describeMistake(mistake: (typeof valueMistakes)[number]): string {
  return mistake === 'torn' || mistake === 'foreign' ? `that is ${mistake}` : mistake;
}

function auditPlan(plan: BenchPlan): BenchPlan {
  // Integer keys must be written as the run's generator writes them.
  const { keyGenerator = plan.keyGenerator } =
    plan.operations.find((one) => one.keyGenerator !== undefined) ?? {};
  return {
    ...plan,
    keyGenerator,
    operations: [{ name: 'get', weight: 1 }],
    order: 'random',
    mode: { kind: 'max', thinkTime: null },
    warmUpMs: 0,
    coolDownMs: 0,
    operationsMax: Number.POSITIVE_INFINITY,
    concurrentWorkers: Math.max(auditWorkersMin, plan.concurrentWorkers),
    sequentialIntStateDir: undefined,
    durationMs: auditMs,
    reportIntervalMs: auditMs,
    retries: { max: auditRetries, on: 'any' },
    shutdownOnError: false,
    trace: undefined,
    raw: false,
    record: false,
  };
}

function stalenessOf({ staleReads, agesMs, versionsBehind }: Staleness, reads: number) {
  return {
    staleReads,
    share: reads > 0 ? staleReads / reads : 0,
    ageMs: spread(agesMs),
    versionsBehind: spread(versionsBehind),
  };
}

function spread(values: readonly number[]): { p50: number; p99: number; max: number } | null {
  if (values.length === 0) return null;
  const sorted = Float64Array.from(values).sort();
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))]!;
  return { p50: at(0.5), p99: at(0.99), max: sorted.at(-1)! };
}
