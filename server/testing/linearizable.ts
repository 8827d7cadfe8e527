export interface RegisterOperation {
  readonly kind: 'read' | 'write';
  /** The value written or read. Undefined is the register's initial value. */
  readonly value: string | undefined;
  /** When the operation started and ended, on one clock. Equal times count as concurrent. */
  readonly call: number;
  /** Infinity for a write with an unknown outcome, which may still take effect. */
  readonly return: number;
}

interface Zone {
  readonly value: string | undefined;
  write: RegisterOperation | undefined;
  /** When the value's first operation returned, and when its last one was called. */
  first: number;
  last: number;
  reads: number;
}

/**
 * Describes a linearizability violation, or returns undefined if there is none. All reads must have
 * completed.
 */
export function linearizableMistake(history: readonly RegisterOperation[]): string | undefined {
  const zones = new Map<string | undefined, Zone>();
  zones.set(undefined, zoneOf(initialWrite));
  for (const operation of history) {
    if (operation.kind !== 'write') continue;
    if (zones.has(operation.value))
      return `${nameOf(operation.value)} is written twice: this cannot be checked.`;
    zones.set(operation.value, zoneOf(operation));
  }
  for (const operation of history) {
    if (operation.kind !== 'read') continue;
    const zone = zones.get(operation.value);
    if (zone?.write === undefined) return `${nameOf(operation.value)} was read and never written.`;
    if (operation.return < zone.write.call)
      return `${nameOf(operation.value)} was read before it was written.`;
    zone.first = Math.min(zone.first, operation.return);
    zone.last = Math.max(zone.last, operation.call);
    zone.reads++;
  }
  return zonesMistake([...zones.values()].filter(isRelevant));
}

function zonesMistake(zones: readonly Zone[]): string | undefined {
  const forward = zones.filter(({ first, last }) => first < last).sort((a, b) => a.first - b.first);
  for (let i = 1; i < forward.length; i++) {
    const [before, zone] = [forward[i - 1]!, forward[i]!];
    // The zones are sorted and the earlier ones do not overlap, so the previous one ends last.
    if (zone.first < before.last)
      return `${nameOf(before.value)} and ${nameOf(zone.value)} take turns twice.`;
  }
  for (const zone of zones) {
    if (zone.first < zone.last) continue;
    const around = lastBefore(forward, zone.last);
    if (around !== undefined && zone.first < around.last)
      return `${nameOf(zone.value)} lies within the time of ${nameOf(around.value)}.`;
  }
  return undefined;
}

/** Returns the last forward zone that starts before a time. */
function lastBefore(forward: readonly Zone[], time: number): Zone | undefined {
  let [low, high] = [0, forward.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (forward[middle]!.first < time) low = middle + 1;
    else high = middle;
  }
  return forward[low - 1];
}

function zoneOf(write: RegisterOperation): Zone {
  return { value: write.value, write, first: write.return, last: write.call, reads: 0 };
}

/** A write with an unknown outcome that nobody read imposes no constraint. */
function isRelevant({ write, reads }: Zone): boolean {
  return reads > 0 || write?.return !== Number.POSITIVE_INFINITY;
}

function nameOf(value: string | undefined): string {
  return value === undefined ? 'The first value' : `The value ${value}`;
}

const initialWrite: RegisterOperation = {
  kind: 'write',
  value: undefined,
  call: Number.NEGATIVE_INFINITY,
  return: Number.NEGATIVE_INFINITY,
};

/**
 * Checks a single register's history for linearizability by searching the possible orders (Wing and Gong,
 * 1993, with Lowe's memoization, 2017). It handles any history, including deletes, and is the oracle for the
 * faster check above. It can take exponential time with concurrent operations, so it has a budget.
 */
export function searchLinearizable(
  history: readonly RegisterOperation[],
  stepsMax = 200_000,
): boolean | 'unknown' {
  const operations = [...history].sort((a, b) => a.call - b.call);
  const search: Search = {
    operations,
    done: new Uint8Array(operations.length),
    seen: new Set(),
    steps: stepsMax,
  };
  const found = goOn(search, undefined);
  return search.steps < 0 ? 'unknown' : found;
}

interface Search {
  readonly operations: readonly RegisterOperation[];
  /** 1 for each operation that has already been placed. */
  readonly done: Uint8Array;
  /** Dead ends that have been explored, keyed by the placed operations and the register's value. */
  readonly seen: Set<string>;
  steps: number;
}

function goOn(search: Search, value: string | undefined): boolean {
  const { operations, done, seen } = search;
  if (--search.steps < 0) return false;
  const earliestReturn = operations.reduce(
    (earliest, operation, i) => (done[i] === 1 ? earliest : Math.min(earliest, operation.return)),
    Number.POSITIVE_INFINITY,
  );
  // The remaining operations may never have taken effect.
  if (earliestReturn === Number.POSITIVE_INFINITY) return true;
  const state = `${done.join('')} ${value ?? 'nothing'}`;
  if (seen.has(state)) return false;
  seen.add(state);
  for (let i = 0; i < operations.length; i++) {
    const operation = operations[i]!;
    if (operation.call > earliestReturn) break;
    if (done[i] === 1 || (operation.kind === 'read' && operation.value !== value)) continue;
    done[i] = 1;
    const isFound = goOn(search, operation.kind === 'write' ? operation.value : value);
    done[i] = 0;
    if (isFound) return true;
  }
  return false;
}
