// Verifies a run: collects the history that the load threads record, reads every written key back at the end (the audit),
// and turns the findings into the `verification` of results.json.
import { counted } from '../../results/format.js';
import type { Results } from '../../results/schema.js';
import type { BenchPlan } from '../config/bench-plan.js';
import type { PlannedVerification } from '../config/plan-verification.js';
import type { FoundDriver } from '../load/find-driver.js';
import { monotonicUs } from '../load/load-loop.js';
import { keyLengthBytes, type OperationsReport, operationNumbers, valueDefects } from '../load/load-plan.js';
import { auditorNumber, kindBadValue, kindCount, kindIncrement } from '../load/operation-recorder.js';
import type { LoadContext } from '../load/unmeasured-load.js';
import {
  Counters,
  checkHistory,
  corruptReadProof,
  corruptValueId,
  gapsIn,
  History,
  type HistoryOperation,
  hashKey,
  isEarlierValue,
  KeyNames,
  kindRead,
  preloadSequenceFirst,
  runNumber,
  type Staleness,
  type Violation,
  type ViolationKind,
  ViolationList,
  violationsOf,
} from '../verify/index.js';
import { countersOf } from './counters-of.js';
import { type FinalReadsContext, readBack } from './read-back.js';
import { writeHistory } from './write-history.js';

type VerificationResult = NonNullable<Results['verification']>;

/** A violation with a printable key. */
type NamedViolation = Omit<Violation, 'key'> & { readonly key: string };

type AuditContext = Omit<FinalReadsContext, 'driver'> & { found: FoundDriver };

const interrupted = 'the run was interrupted';
/**
 * The maximum number of corrupt reads written to a history file. One is enough to make the file fail
 * verification.
 */
const corruptReadsMax = 1000;

export class RunVerification {
  readonly #plan: PlannedVerification;
  readonly #history: History;
  /** The violations that are found outside the history: corrupt reads, and those of counters. */
  readonly #mistakes = new ViolationList();
  readonly #corruptReads: HistoryOperation[] = [];
  /** Set only when keys are identified by their bytes. */
  readonly #names: KeyNames | undefined;
  readonly #counters = new Counters();
  readonly #counterNames = new KeyNames();
  /** Why some counters could not be read before the run. */
  #initialProblem: string | undefined;
  readonly #run = runNumber(performance.timeOrigin + performance.now());
  #sampledOneIn = 1;
  #unseenReads = 0;
  #startUs = 0;
  #audit: VerificationResult['audit'] = { keys: 0, unread: 0, skipped: interrupted };

  constructor(plan: PlannedVerification) {
    this.#plan = plan;
    this.#history = new History(plan.operationsMax);
    this.#names = plan.keysAreBytes ? new KeyNames() : undefined;
  }

  /** Returns `plan` set up to write and recognize the values of this run. */
  scoped(plan: BenchPlan, firstSequence = 0): BenchPlan {
    return { ...plan, verify: { ...this.#plan, scope: { run: this.#run, firstSequence } } };
  }

  /** Makes a preload record its puts, so that they count as acknowledged writes. */
  preloadOptions(plan: BenchPlan): Pick<LoadContext, 'plan' | 'onOperations'> {
    return {
      plan: this.scoped(plan, preloadSequenceFirst),
      onOperations: (report) => {
        // Record the preload's puts under the reserved `auditorNumber`. The preload's workers have the same
        // numbers as the run's workers, and must not be mistaken for them.
        for (let at = 0; at < report.records.length; at += operationNumbers)
          report.records[at + 1] = auditorNumber;
        this.add(report);
      },
    };
  }

  /** Call this when the run is due to start in `inMs`. Times in the history count from that start. */
  begin(inMs: number): void {
    this.#startUs = monotonicUs() + inMs * 1000;
    this.#history.shiftOrigin(this.#startUs);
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
      const operation = {
        kind,
        worker: records[at + 1]!,
        key,
        value,
        expected: records[at + 6]!,
        callUs,
        returnUs,
      };
      if (kind === kindBadValue) this.#noteCorruptRead(operation);
      else if (kind === kindIncrement) this.#counters.addIncrement(operation);
      else if (kind === kindCount) this.#counters.addRead(operation);
      else this.#history.add(operation);
      if (names === undefined) continue;
      const nameEnd = nameAt + keyLengthBytes + names.readUInt32BE(nameAt);
      if (kind === kindIncrement)
        this.#counterNames.note(key, names.subarray(nameAt + keyLengthBytes, nameEnd));
      else if (kind !== kindCount && this.#history.isRecorded(key))
        this.#names!.note(key, names.subarray(nameAt + keyLengthBytes, nameEnd));
      nameAt = nameEnd;
    }
    const { sampledOneIn } = this.#history;
    if (sampledOneIn === this.#sampledOneIn) return;
    this.#sampledOneIn = sampledOneIn;
    this.#names?.keepOnly((key) => this.#history.isRecorded(key));
  }

  /** Reads the initial values of the counters that the run may increment. Never rejects. */
  async readCounters(context: AuditContext): Promise<void> {
    if (context.found.driver.forgetsAtClose === true) return;
    const names = new Map<number, Buffer>();
    for (const name of countersOf(context.plan)) names.set(hashKey(name, 0, name.length), name);
    if (names.size === 0) return;
    context.note(`Verifying: reading the initial values of ${counted(names.size, 'counter')} ...`);
    this.#initialProblem = await this.#read(context, new Set(names.keys()), (key) => names.get(key)!);
  }

  /** Reads each written key back through the driver. Never rejects: keys that cannot be read are counted. */
  async audit({ unsettled, ...context }: AuditContext & { unsettled?: string | undefined }): Promise<void> {
    const { driver } = context.found;
    if (driver.forgetsAtClose === true) {
      const skipped = `driver "${driver.name}" discards its records when it closes, so they cannot be read back`;
      this.#audit = { keys: 0, unread: 0, skipped, unsupported: true };
      return;
    }
    const registers = this.#keysToAudit();
    const incremented = this.#counters.keys;
    const counters = new Set(incremented.filter((key) => this.#counters.hasInitial(key)));
    const keys = registers.size + incremented.length;
    if (unsettled !== undefined) {
      this.#audit = { keys, unread: keys, skipped: `the final values are unknown, because ${unsettled}` };
      return;
    }
    const withoutInitial = incremented.length - counters.size;
    // The counters are tried even if some other key stays unread, because they may be on another server.
    const problems = [
      await this.#read(context, registers),
      await this.#read(context, counters, (key) => this.#counterNames.nameOf(key)!),
      withoutInitial > 0
        ? `no initial count is known (${this.#initialProblem ?? 'it was not an integer, or was not read'})`
        : undefined,
    ];
    const problem = problems.find((one) => one !== undefined);
    const unread = registers.size + counters.size + withoutInitial;
    const skipped = keys > 0 && unread === keys ? (problem ?? null) : null;
    this.#audit = { keys, unread, skipped, ...(problem !== undefined && { problem }) };
  }

  /**
   * Reads keys and removes them from `unread`. Resolves with the reason why some remain. `counterName` is given if the keys
   * are counters.
   */
  #read(
    { found, ...context }: AuditContext,
    unread: Set<number>,
    counterName?: (key: number) => Buffer,
  ): Promise<string | undefined> {
    const names = this.#names;
    return readBack(
      { ...context, plan: this.scoped(context.plan), driver: found.reference },
      {
        areCounters: counterName !== undefined,
        pending: () => {
          if (counterName !== undefined) return [...unread].map(counterName);
          // The history may have dropped keys since the last round.
          for (const key of unread) if (!this.#history.isRecorded(key)) unread.delete(key);
          return names === undefined ? [...unread] : [...unread].map((key) => names.nameOf(key)!);
        },
        onOperations: (report) => {
          this.add(report);
          for (let at = 0; at < report.records.length; at += operationNumbers)
            unread.delete(report.records[at + 2]!);
        },
      },
    );
  }

  /** Checks the recorded history. */
  finish(): { verification: VerificationResult; violations: NamedViolation[] } {
    // A key that is used both as a counter and by other operations cannot be checked as either.
    for (const key of this.#counters.keys)
      if (this.#names!.nameOf(key) !== undefined || this.#counterNames.mixed.has(key))
        this.#names!.mixed.add(key);
    const options = { auditor: auditorNumber, skip: this.#names?.mixed ?? new Set<number>() };
    const found = checkHistory(this.#history, options);
    const counters = this.#counters.check(this.#mistakes, options);
    const counts = { ...found.counts };
    for (const kind of Object.keys(counts) as ViolationKind[]) counts[kind] += this.#mistakes.counts[kind];
    const { staleness, reads, mismatches, sampledOneIn, undecidedKeys, evidence } = found;
    const lostWrites = {
      ...found.lostWrites,
      count: found.lostWrites.count + counters.lost,
      keys: found.lostWrites.keys + counts['lost-update'],
    };
    const proofs = [...found.proofs, ...this.#mistakes.proofs]
      .sort((a, b) => a.atSeconds - b.atSeconds)
      .filter(({ kind }, i, all) => all.findIndex((one) => one.kind === kind) === i)
      .map(({ kind, key, sentence, operations }) => ({ kind, key: this.#nameOf(key), sentence, operations }));
    const verification: VerificationResult = {
      keys: found.keys + counters.keys,
      reads: reads + counters.checked,
      writes: found.writes + counters.acknowledged + counters.unknown,
      ...(mismatches > 0 && { mismatches }),
      unseenReads: this.#unseenReads,
      sampledOneIn,
      undecidedKeys,
      evidence: { ...evidence, collidingKeys: options.skip.size },
      audit: this.#audit,
      ...(counters.keys > 0 && { counters }),
      violations: counts,
      ...((lostWrites.count > 0 || this.#audit.unread < this.#audit.keys) && { lostWrites }),
      ...(proofs.length > 0 && { proofs }),
      expected: [...this.#plan.expect],
      broken: this.#plan.expect.filter((one) => violationsOf(one, counts).length > 0),
      staleness: stalenessOf(staleness, reads),
    };
    const violations = [...found.examples, ...this.#mistakes.kept].sort((a, b) => a.atSeconds - b.atSeconds);
    return { verification, violations: violations.map((one) => ({ ...one, key: this.#nameOf(one.key) })) };
  }

  /** Writes the history as JSON Lines. Call it after `finish`, with the result. Throws the file system's error. */
  writeHistory(path: string, verification: VerificationResult): void {
    const history = this.#history;
    for (const read of this.#corruptReads.splice(0)) history.add(read);
    const { skipped } = verification.audit;
    // The file's own check decides the keys that the run left undecided.
    const gaps = gapsIn('linearizable', { ...verification, undecidedKeys: 0 });
    if (verification.counters !== undefined)
      gaps.push('the format has no increments, so counters are left out');
    if (skipped === interrupted) gaps.unshift(skipped);
    writeHistory(path, {
      history,
      auditor: auditorNumber,
      nameOf: (key) => (this.#names?.mixed.has(key) === true ? undefined : this.#nameOf(key)),
      incomplete: gaps.length > 0 ? gaps.join('; ') : undefined,
    });
  }

  /** Formats a key, escaping unprintable bytes as \xNN. */
  #nameOf(key: number): string {
    if (this.#names === undefined) return String(key);
    const bytes = this.#names.nameOf(key) ?? this.#counterNames.nameOf(key) ?? Buffer.alloc(0);
    return [...bytes]
      .map((byte) =>
        byte > 31 && byte < 127 && byte !== 92
          ? String.fromCharCode(byte)
          : `\\x${byte.toString(16).padStart(2, '0')}`,
      )
      .join('');
  }

  /**
   * Returns the keys to read back: keys with an acknowledged write, and keys that had a value from before the
   * run.
   */
  #keysToAudit(): Set<number> {
    const { count, kind, key, value, returnUs } = this.#history;
    const keys = new Set<number>();
    for (let at = 0; at < count; at++)
      if (kind[at] === kindRead ? isEarlierValue(value[at]!) : returnUs[at] !== Number.POSITIVE_INFINITY)
        keys.add(key[at]!);
    for (const colliding of this.#names?.mixed ?? []) keys.delete(colliding);
    return keys;
  }

  #noteCorruptRead(record: HistoryOperation): void {
    const { key, value, returnUs } = record;
    const what = corruptions[valueDefects[value]!];
    const read = { ...record, kind: kindRead, value: corruptValueId };
    if (this.#corruptReads.length < corruptReadsMax) this.#corruptReads.push(read);
    this.#mistakes.add('corrupt', key, returnUs / 1e6, () => `a read returned ${what}`);
    this.#mistakes.prove('corrupt', key, returnUs / 1e6, () => corruptReadProof(read, what, auditorNumber));
  }
}

const corruptions: Readonly<Record<(typeof valueDefects)[number], string>> = {
  foreign: 'a value that rkv did not write',
  torn: 'a value with a damaged header',
  'of another key': 'the value of another key',
  'of another length': 'a value of the wrong length',
  'with another body': 'a value with a damaged body',
};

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
