// Decides linearizability without a search when every read identifies the write that it saw.
import { initialValue, type KeyWrites } from './key-writes.js';

/** A read returned the value `older` after the value `newer` had replaced it. */
interface ZoneConflict {
  readonly older: number;
  readonly newer: number;
  /** The index of that read among the key's operations. */
  readonly readAt: number;
}

/**
 * Two values of which neither can come first; undefined if the key's history is linearizable. No search is needed, as
 * no value is written twice (Gibbons and Korach, Testing Shared Memories, 1997). The operations on one value must
 * take effect together. Let f be the first return among them, and s the last call. If f < s, the time from f to s
 * belongs to this value alone (a forward zone); otherwise any time from s to f suits all of them (a backward zone).
 * The history is linearizable if no read comes before its write, no two forward zones overlap, and no backward zone
 * is within a forward one. O(n log n); equal times count as concurrent.
 */
export function zoneConflict(writes: KeyWrites): ZoneConflict | undefined {
  const { first, last, count } = writes;
  const forward: number[] = [];
  for (let value = 0; value < count; value++)
    if (writes.isCertain(value) && first[value]! < last[value]!) forward.push(value);
  if (forward.length === 0) return undefined;
  forward.sort((a, b) => first[a]! - first[b]!);
  for (let i = 1; i < forward.length; i++) {
    const [before, zone] = [forward[i - 1]!, forward[i]!];
    if (first[zone]! < last[before]!) return conflictOf(writes, before, zone);
  }
  for (let value = initialValue; value < count; value++) {
    if (!writes.isCertain(value) || first[value]! < last[value]!) continue;
    const around = lastBefore(forward, first, last[value]!);
    if (around !== undefined && first[value]! < last[around]!) return conflictOf(writes, around, value);
  }
  return undefined;
}

/** The last forward zone that begins before a time. Zones are disjoint here, so no other can contain it. */
function lastBefore(forward: readonly number[], first: Float64Array, time: number): number | undefined {
  let [low, high] = [0, forward.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (first[forward[middle]!]! < time) low = middle + 1;
    else high = middle;
  }
  return forward[low - 1];
}

function conflictOf({ first, last, lastAt }: KeyWrites, a: number, b: number): ZoneConflict {
  const isInOrder = first[a] === first[b] ? last[a]! >= last[b]! : first[a]! < first[b]!;
  const [older, newer] = isInOrder ? [a, b] : [b, a];
  return { older, newer, readAt: lastAt[older]! };
}
