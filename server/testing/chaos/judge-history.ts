/**
 * Checks a history, key by key, against the guarantees of its requests' consistency level. It uses no
 * knowledge of servers, clients or faults beyond the history itself.
 */
import { linearizabilityViolation, type RegisterOperation } from '../linearizable.js';
import {
  type Circumstance,
  type HistoryOperation,
  type HistoryRead,
  type HistoryWrite,
  type Promised,
  promises,
  readHistory,
} from './history.js';

export interface Verdict {
  keys: number;
  /** The number of operations per consistency level. */
  readonly operations: Record<Promised, number>;
  /** One message per violation, prefixed with its key. */
  readonly violations: string[];
}

/** Checks a history file. Rejects with BadHistory if the file is invalid. */
export async function judgeHistory(path: string): Promise<Verdict> {
  const verdict: Verdict = { keys: 0, operations: { sloppy: 0, strict: 0, atomic: 0 }, violations: [] };
  for await (const [key, operations] of readHistory(path)) {
    verdict.keys++;
    for (const { consistency } of operations) verdict.operations[consistency]++;
    verdict.violations.push(...judgeKey(operations).map((mistake) => `${key}: ${mistake}`));
  }
  return verdict;
}

/** Returns the violations in one key's history, at most one of each kind. */
export function judgeKey(operations: readonly HistoryOperation[]): string[] {
  const violations = identityViolations(operations);
  if (violations.length > 0) return violations;
  // A key gets only the guarantees of its weakest request.
  const weakest = promises.find((promised) =>
    operations.some(({ consistency }) => consistency === promised),
  )!;
  violations.push(...newestWriteViolations(operations, weakest));
  const mistake = weakest === 'atomic' ? linearizabilityViolation(registerHistory(operations)) : undefined;
  if (mistake !== undefined) violations.push(`its requests are not linearizable: ${mistake}`);
  return violations;
}

/**
 * Checks that each read returned a write that exists. A put is identified by its value and a delete by its
 * version. At any consistency level and under any fault, a read must not return a value that was never
 * written, a refused write, or a write that began after the read. Returns the first violation of each kind.
 */
function identityViolations(operations: readonly HistoryOperation[]): string[] {
  const known = new KnownWrites(operations);
  const violations = new Map<string, string>();
  for (const operation of operations) {
    if (operation.kind !== 'get' || operation.outcome !== 'done') continue;
    const mistake = known.findViolation(operation);
    if (mistake !== undefined && !violations.has(mistake[0])) violations.set(...mistake);
  }
  return [...known.violations, ...violations.values()];
}

/** Describes a write so that the reader can find it in the history. */
function describe({ kind, client, callUs, ...write }: HistoryWrite): string {
  const value = 'value' in write ? ` of ${JSON.stringify(write.value)}` : '';
  return `the ${kind}${value} by client ${client} at ${seconds(callUs)}`;
}

function seconds(us: number): string {
  return `${(us / 1e6).toFixed(6)} s`;
}

type Mistake = readonly [kind: string, sentence: string];

class KnownWrites {
  /** Messages about duplicate values and duplicate versions. */
  readonly violations: string[] = [];
  readonly #puts = new Map<string, HistoryWrite>();
  /** Versions from replies to writes, and from gets that returned a put. */
  readonly #byVersion = new Map<string, HistoryWrite>();
  readonly #versions = new Map<HistoryWrite, string>();
  /**
   * The sorted call times of deletes whose outcome is unknown, and the delete versions that gets returned but
   * no acknowledged delete reported. Those versions must belong to these deletes.
   */
  readonly #unknownDeletes: number[] = [];
  readonly #unknownVersions = new Set<string>();

  constructor(operations: readonly HistoryOperation[]) {
    for (const write of operations) {
      if (write.kind === 'get') continue;
      if (write.kind === 'put') {
        if (this.#puts.has(write.value))
          this.violations.push(
            `${JSON.stringify(write.value)} was written twice, so this history cannot be checked`,
          );
        this.#puts.set(write.value, write);
      } else if (write.outcome === 'unknown') this.#unknownDeletes.push(write.callUs);
      if (write.version === undefined) continue;
      const other = this.#note(write, write.version);
      if (other !== undefined) this.violations.push(other[1]);
    }
    this.#unknownDeletes.sort((a, b) => a - b);
  }

  findViolation(read: HistoryRead): Mistake | undefined {
    const when = `a get by client ${read.client} at ${seconds(read.callUs)} saw`;
    if (typeof read.value !== 'string')
      return typeof read.version === 'string' ? this.#deleteViolation(read, read.version, when) : undefined;
    const put = this.#puts.get(read.value);
    if (put === undefined) return ['phantom', `${when} ${JSON.stringify(read.value)}, which nobody wrote`];
    if (put.outcome === 'refused') return ['refused', `${when} ${describe(put)}, which was refused`];
    if (isBefore(read, put.callUs)) return ['early', `${when} ${describe(put)}, which started later`];
    return typeof read.version === 'string' ? this.#note(put, read.version) : undefined;
  }

  #deleteViolation(read: HistoryRead, version: string, when: string): Mistake | undefined {
    const write = this.#byVersion.get(version);
    if (write?.kind === 'put')
      return ['version', `${when} a delete with version ${version}, which is that of ${describe(write)}`];
    if (write !== undefined)
      return isBefore(read, write.callUs)
        ? ['early', `${when} ${describe(write)}, which started later`]
        : undefined;
    this.#unknownVersions.add(version);
    // The version must come from a delete with unknown outcome. Each of those deletes has at most one
    // version, however often the cluster retried it internally.
    const possible = this.#unknownDeletes.filter((callUs) => !isBefore(read, callUs)).length;
    if (possible > 0 && this.#unknownVersions.size <= this.#unknownDeletes.length) return undefined;
    return ['phantom', `${when} a delete with version ${version}, which nobody made, or which was refused`];
  }

  /** Records a write's version, and checks that writes and versions map one to one. */
  #note(write: HistoryWrite, version: string): Mistake | undefined {
    const before = this.#versions.get(write) ?? version;
    const owner = this.#byVersion.get(version) ?? write;
    this.#versions.set(write, before);
    this.#byVersion.set(version, owner);
    if (before !== version)
      return [
        'version',
        `${describe(write)} has two versions, ${before} and ${version}: it was applied twice`,
      ];
    if (owner === write) return undefined;
    return ['version', `${describe(write)} and ${describe(owner)} have the same version, ${version}`];
  }
}

function isBefore({ returnUs }: HistoryRead, callUs: number): boolean {
  return returnUs !== null && returnUs < callUs;
}

/** The cluster states in which a get must return the newest write. */
const freshDuring: Record<Promised, readonly Circumstance[]> = {
  sloppy: ['calm'],
  strict: ['calm', 'faults'],
  atomic: ['calm', 'faults', 'changes'],
};
/**
 * The maximum clock skew between members. A write may get a lower version than one made up to this much
 * earlier.
 */
const clockErrorUs = 500_000;

interface Acknowledged {
  readonly write: HistoryWrite;
  /** A string that sorts in version order. */
  readonly order: string;
  readonly returnUs: number;
}

/**
 * Checks that the highest version wins, for writes that report a version. In the cluster states listed in
 * `freshDuring`, a get must return the newest write acknowledged before it, or a higher version. A write must
 * have a higher version than any write acknowledged more than `clockErrorUs` before it, or it would be lost
 * immediately. Returns the first violation of each of these two rules.
 */
function newestWriteViolations(operations: readonly HistoryOperation[], consistency: Promised): string[] {
  const acknowledged: Acknowledged[] = [];
  for (const write of operations)
    if (write.kind !== 'get' && write.outcome === 'done' && write.version !== undefined)
      acknowledged.push({ write, order: orderOf(write.version), returnUs: write.returnUs ?? Infinity });
  const deletes = operations.filter(({ kind, outcome }) => kind === 'delete' && outcome !== 'refused');
  const reads = operations.filter(
    ({ kind, outcome, during }) =>
      kind === 'get' && outcome === 'done' && freshDuring[consistency].includes(during),
  );
  const violations = [
    hiddenWrite(acknowledged),
    staleRead(reads as HistoryRead[], acknowledged, deletes as HistoryWrite[]),
  ];
  return violations.filter((mistake) => mistake !== undefined);
}

function hiddenWrite(acknowledged: readonly Acknowledged[]): string | undefined {
  const newestBefore = newestByTime(acknowledged);
  for (const later of [...acknowledged].sort((a, b) => a.write.callUs - b.write.callUs)) {
    const before = newestBefore(later.write.callUs - clockErrorUs);
    if (before === undefined || before.order < later.order) continue;
    return `${describe(later.write)} was acknowledged with a lower version than ${describe(before.write)}, acknowledged ${seconds(later.write.callUs - before.returnUs)} before`;
  }
  return undefined;
}

/**
 * Finds the first stale read. `reads` must only contain reads that are guaranteed to return the newest write.
 */
function staleRead(
  reads: readonly HistoryRead[],
  acknowledged: readonly Acknowledged[],
  deletes: readonly HistoryWrite[],
): string | undefined {
  const newestBefore = newestByTime(acknowledged);
  for (const read of [...reads].sort((a, b) => a.callUs - b.callUs)) {
    const newest = newestBefore(read.callUs);
    if (newest === undefined || read.version === undefined) continue;
    if (read.version === null ? mayBeGone(newest, read, deletes) : orderOf(read.version) >= newest.order)
      continue;
    const saw = read.value === null ? 'nothing' : `${JSON.stringify(read.value)}, which is older`;
    return `${describe(newest.write)} was acknowledged, and a get by client ${read.client} at ${seconds(read.callUs)} saw ${saw}`;
  }
  return undefined;
}

/**
 * Whether a get may validly find no record, because a newer delete may have happened and its tombstone may
 * have been garbage collected.
 */
function mayBeGone(newest: Acknowledged, read: HistoryRead, deletes: readonly HistoryWrite[]): boolean {
  return deletes.some(({ callUs, returnUs, version }) => {
    if (callUs > (read.returnUs ?? Infinity)) return false;
    if (version !== undefined) return orderOf(version) >= newest.order;
    // The delete's version is unknown, but it cannot have been issued later than the reply.
    return returnUs === null || returnUs + clockErrorUs >= newest.write.callUs;
  });
}

/**
 * Returns a lookup for the highest version acknowledged before a given time. Call it with non-decreasing
 * times.
 */
function newestByTime(acknowledged: readonly Acknowledged[]): (us: number) => Acknowledged | undefined {
  const byReturn = [...acknowledged].sort((a, b) => a.returnUs - b.returnUs);
  let [next, newest] = [0, undefined as Acknowledged | undefined];
  return (us) => {
    for (; next < byReturn.length && byReturn[next]!.returnUs < us; next++)
      if (newest === undefined || byReturn[next]!.order > newest.order) newest = byReturn[next];
    return newest;
  };
}

/** Converts `<ms>.<counter>@<node, hex>#<incarnation>` to a sortable string by zero-padding each part. */
function orderOf(version: string): string {
  const [ms, counter, node, incarnation] = version.split(/[.@#]/) as [string, string, string, string];
  return ms.padStart(15, '0') + counter.padStart(5, '0') + node + incarnation.padStart(10, '0');
}

/**
 * Converts the history of a key with atomic requests to a register history. A delete becomes a write of a
 * value named after its version. Every read must have returned a write that exists.
 */
function registerHistory(operations: readonly HistoryOperation[]): RegisterOperation[] {
  const register: RegisterOperation[] = [];
  const unknownDeletes = operations.filter(({ kind, outcome }) => kind === 'delete' && outcome === 'unknown');
  const hasDeletes = operations.some(({ kind, outcome }) => kind === 'delete' && outcome !== 'refused');
  const values = new Set<string>();
  for (const { outcome, ...operation } of operations) {
    if (operation.kind === 'get' || outcome === 'refused') continue;
    if (operation.kind === 'delete' && operation.version === undefined) continue;
    const value = operation.kind === 'put' ? written(operation.value) : deleted(operation.version);
    values.add(value);
    const end = outcome === 'done' ? (operation.returnUs ?? Infinity) : Infinity;
    register.push({ kind: 'write', value, call: operation.callUs, return: end });
  }
  for (const read of operations) {
    if (read.kind !== 'get' || read.outcome !== 'done' || read.value === undefined) continue;
    // Skip a read that found neither a value nor a tombstone. It could follow any of the deletes, because
    // their tombstones may have been garbage collected.
    if (read.value === null && typeof read.version !== 'string' && hasDeletes) continue;
    let value: string | undefined;
    if (read.value !== null) value = written(read.value);
    else if (typeof read.version === 'string') value = deleted(read.version);
    if (value !== undefined && !values.has(value)) {
      // This version belongs to one of the deletes with unknown outcome, but we cannot tell which.
      values.add(value);
      const call = Math.min(...unknownDeletes.map(({ callUs }) => callUs));
      register.push({ kind: 'write', value, call, return: Infinity });
    }
    register.push({ kind: 'read', value, call: read.callUs, return: read.returnUs ?? Infinity });
  }
  return register;
}

function written(value: string): string {
  return JSON.stringify(value);
}

function deleted(version: string | undefined): string {
  return `of the delete ${version}`;
}
