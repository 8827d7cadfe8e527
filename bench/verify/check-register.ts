// Decides whether one register's history is linearizable. If no value is written twice, the much faster
// algorithms of `--verify` apply. Any other history requires the search in search-order.ts, unless it has an obvious violation.
import { CasChains } from './cas-chains.js';
import { checkCas } from './check-cas.js';
import {
  KeyOperations,
  kindCas,
  kindDelete,
  kindMismatch,
  kindPut,
  kindRead,
  sawNothing,
} from './history.js';
import { firstImpossibleRead } from './impossible-read.js';
import { KeyWrites } from './key-writes.js';
import { firstUnplaceable } from './linearize.js';
import { type Linearizability, type RegisterOperation, searchOrder, searchStepsMax } from './search-order.js';
import { zoneConflict } from './zone-conflict.js';

/** These buffers are reused, because a history can have a million keys. */
const operations = new KeyOperations();
const writes = new KeyWrites();
const kinds = { read: kindRead, write: kindPut, cas: kindCas, mismatch: kindMismatch };

/**
 * Writing `undefined` is a delete, which may be repeated. The verdict is `unknown` only if a search needs more than
 * `stepsMax` steps.
 */
export function checkRegister<Value>(
  history: readonly RegisterOperation<Value>[],
  stepsMax = searchStepsMax,
): Linearizability<Value> {
  const sorted = history
    .filter((one) => one.kind === 'write' || one.kind === 'cas' || one.return < Infinity)
    .sort((a, b) => a.call - b.call);
  if (!loadUnique(sorted)) {
    const operation = firstImpossibleRead(sorted);
    return operation === undefined ? searchOrder(sorted, stepsMax) : { verdict: 'invalid', operation };
  }
  let impossible: number | undefined;
  writes.load(operations, (at) => {
    impossible ??= at;
  });
  if (impossible === undefined && operations.hasCas) {
    const chains = new CasChains(operations, writes);
    const found = zoneConflict(writes)?.readAt ?? checkCas({ operations, writes, chains }, stepsMax);
    if (found === 'undecided') return { verdict: 'unknown' };
    impossible = typeof found === 'object' ? found.at : found;
    // A write with an unknown outcome is impossible only because some other operation depends on it.
    if (impossible !== undefined && sorted[impossible]!.return === Infinity)
      impossible = chains.witnessAt[writes.numberOf(operations.value[impossible]!)];
  } else {
    impossible ??= zoneConflict(writes)?.readAt;
    if (!writes.isExact) impossible ??= firstUnplaceable(operations);
  }
  return impossible === undefined
    ? { verdict: 'valid' }
    : { verdict: 'invalid', operation: sorted[impossible]! };
}

/** Copies the history into `operations`. Returns false if the history can only be checked by a search. */
function loadUnique<Value>(sorted: readonly RegisterOperation<Value>[]): boolean {
  const ids = new Map<Value, number>();
  for (const { kind, value } of sorted) {
    if (kind === 'cas' && value === undefined) return false;
    if (kind === 'read' || kind === 'mismatch' || value === undefined) continue;
    const id = ids.size;
    if (ids.set(value, id).size === id) return false;
  }
  const neverWritten = ids.size;
  operations.resize(sorted.length);
  const idOf = (value: Value | undefined): number =>
    value === undefined ? sawNothing : (ids.get(value) ?? neverWritten);
  sorted.forEach(({ kind, value, expected, call, return: returned }, at) => {
    operations.kind[at] = kind === 'write' && value === undefined ? kindDelete : kinds[kind];
    operations.value[at] = idOf(value);
    if (kind === 'cas' || kind === 'mismatch') {
      operations.hasCas = true;
      operations.expected[at] = idOf(expected);
    }
    operations.callUs[at] = call;
    operations.returnUs[at] = returned;
  });
  return true;
}
