// Decides whether one register's history is linearizable. If no value is written twice and there is no
// compare-and-set, the algorithms that `--verify` uses decide this in O(n log n). Any other history requires
// the search in search-order.ts.
import { KeyOperations, kindDelete, kindPut, kindRead, sawNothing } from './history.js';
import { KeyWrites } from './key-writes.js';
import { firstUnplaceable } from './linearize.js';
import { type Linearizability, type RegisterOperation, searchOrder } from './search-order.js';
import { zoneConflict } from './zone-conflict.js';

/** These buffers are reused, because a history can have a million keys. */
const operations = new KeyOperations();
const writes = new KeyWrites();

/**
 * Writing `undefined` is a delete, which may be repeated. The verdict is `unknown` only if a search needs more than
 * `stepsMax` steps.
 */
export function checkRegister<Value>(
  history: readonly RegisterOperation<Value>[],
  stepsMax?: number,
): Linearizability<Value> {
  const sorted = history
    .filter((one) => one.kind !== 'read' || one.return < Infinity)
    .sort((a, b) => a.call - b.call);
  if (!loadUnique(sorted)) return searchOrder(sorted, stepsMax);
  let impossible: number | undefined;
  writes.load(operations, (at) => {
    impossible ??= at;
  });
  impossible ??= zoneConflict(writes)?.readAt;
  if (!writes.isExact) impossible ??= firstUnplaceable(operations);
  return impossible === undefined
    ? { verdict: 'valid' }
    : { verdict: 'invalid', operation: sorted[impossible]! };
}

/** Copies the history into `operations`. Returns false if the history can only be checked by a search. */
function loadUnique<Value>(sorted: readonly RegisterOperation<Value>[]): boolean {
  const ids = new Map<Value, number>();
  for (const { kind, value } of sorted) {
    if (kind === 'cas') return false;
    if (kind === 'read' || value === undefined) continue;
    const id = ids.size;
    if (ids.set(value, id).size === id) return false;
  }
  const neverWritten = ids.size;
  operations.resize(sorted.length);
  sorted.forEach(({ kind, value, call, return: returned }, at) => {
    operations.kind[at] = kind === 'read' ? kindRead : value === undefined ? kindDelete : kindPut;
    operations.value[at] = value === undefined ? sawNothing : (ids.get(value) ?? neverWritten);
    operations.callUs[at] = call;
    operations.returnUs[at] = returned;
  });
  return true;
}
