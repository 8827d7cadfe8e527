import { describe, expect, test } from 'vitest';
import { propertyRuns } from '../../platform/testing/property-runs.js';
import { Xoshiro128 } from '../statistics/random/index.js';
import { checkRegister } from './check-register.js';
import { type RegisterOperation, searchOrder } from './search-order.js';

type Operation = RegisterOperation<number | undefined>;

const at =
  (kind: 'read' | 'write') =>
  (value: number | undefined, call: number, end: number): Operation => ({ kind, value, call, return: end });
const [read, write] = [at('read'), at('write')];

/** The definition of linearizability: tries every order that respects real time. */
function bruteForce(rest: readonly Operation[], held?: number): boolean {
  if (rest.every((one) => one.return === Infinity)) return true;
  return rest.some((one, index) => {
    if (rest.some((other) => other.return < one.call)) return false;
    if (one.kind === 'mismatch') return held !== one.expected && bruteForce(rest.toSpliced(index, 1), held);
    if (one.kind !== 'write' && held !== (one.kind === 'cas' ? one.expected : one.value)) return false;
    return bruteForce(rest.toSpliced(index, 1), one.value);
  });
}

/** Simulates a register, and then changes some results, so that both verdicts are common. */
function randomHistory(seed: number, isUnique: boolean): Operation[] {
  const random = new Xoshiro128([seed, 2, 3]);
  const below = (count: number): number => (random.next() >>> 8) % count;
  const length = 1 + below(9);
  const anyValue = (): number | undefined => below(isUnique ? length + 1 : 4) || undefined;
  let held: number | undefined;
  return Array.from({ length }, (_, i): Operation => {
    const kind = (['read', 'write', 'cas'] as const)[below(isUnique ? 2 : 3)]!;
    const seen = below(3) === 0 ? anyValue() : held;
    const times = { call: 2 * i - below(5), return: 2 * i + below(5) };
    if (kind === 'read') return { kind, value: seen, ...times };
    const value = isUnique && below(3) > 0 ? i + 1 : isUnique ? undefined : anyValue();
    if (kind === 'cas' && below(3) === 0) return { kind: 'mismatch', value, expected: anyValue(), ...times };
    const isUnknown = below(3) === 0;
    if (!isUnknown || below(2) === 0) held = value;
    return { kind, value, expected: seen, ...times, ...(isUnknown && { return: Infinity }) };
  });
}

/** Like `randomHistory`, for compare-and-sets of unique values. Most expect a recent value, but some expect any. */
function randomCasHistory(seed: number): Operation[] {
  const random = new Xoshiro128([seed, 5, 7]);
  const below = (count: number): number => (random.next() >>> 8) % count;
  const [length, spread, deletes] = [1 + below(10), 2 + below(9), below(4) === 0];
  const held: (number | undefined)[] = [undefined];
  return Array.from({ length }, (_, i): Operation => {
    const kind = (['read', 'write', 'cas', 'cas'] as const)[below(4)]!;
    const times = { call: 2 * i - below(spread), return: 2 * i + below(spread) };
    const recent = below(12) === 0 ? below(length + 1) || undefined : held.at(-1 - below(2));
    if (kind === 'read') return { kind, value: below(5) === 0 ? recent : held.at(-1), ...times };
    const value = kind === 'write' && deletes && below(2) === 0 ? undefined : i + 1;
    if (kind === 'cas' && (recent === held.at(-1)) === (below(4) === 0))
      return { kind: 'mismatch', value, expected: recent, ...times };
    const isUnknown = below(4) === 0;
    if (!isUnknown || below(2) === 0) held.push(value);
    return { kind, value, expected: recent, ...times, ...(isUnknown && { return: Infinity }) };
  });
}

describe('the register check', () => {
  // Without any steps, only the fast path can decide.
  test.each([
    ['repeated values and compare-and-set', (seed: number) => randomHistory(seed, false), undefined],
    ['unique values and deletes', (seed: number) => randomHistory(seed, true), 0],
    ['compare-and-set of unique values', randomCasHistory, undefined],
  ])('agrees with brute force on %s', { tags: 'slow', timeout: 600_000 }, (_, historyOf, stepsMax) => {
    const count = propertyRuns(10_000);
    let valid = 0;
    for (let seed = 1; seed <= count; seed++) {
      const history = historyOf(seed);
      const verdict = bruteForce(history) ? 'valid' : 'invalid';
      if (verdict === 'valid') valid++;
      for (const found of [checkRegister(history, stepsMax), searchOrder(history)]) {
        const isBlamed = found.verdict !== 'invalid' || found.operation.return < Infinity;
        if (found.verdict !== verdict || !isBlamed)
          expect.fail(`seed ${seed} is ${verdict}: ${JSON.stringify(found)}`);
      }
    }
    expect(valid / count).toBeGreaterThan(0.2);
    expect(valid / count).toBeLessThan(0.8);
  });

  test('names the stale read, with or without a search', () => {
    const history = [write(1, 0, 1), write(2, 2, 3), read(2, 4, 5), read(1, 6, 7), read(2, 8, 9)];
    for (const check of [checkRegister, searchOrder])
      expect(check(history)).toEqual({ verdict: 'invalid', operation: history[3] });
  });

  test('returns unknown at its limit rather than guessing', () => {
    const crowd = Array.from({ length: 30 }, (_, i) => write(i % 29, 0, 100));
    expect(checkRegister([...crowd, read(1, 101, 102), read(2, 103, 104)], 10_000)).toEqual({
      verdict: 'unknown',
    });
  });

  test('searches a long history without recursion', () => {
    const history = Array.from({ length: 40_000 }, (_, i) => (i % 2 ? read : write)((i >> 1) % 5, i, i + 3));
    expect(checkRegister(history).verdict).toBe('valid');
  });
});
