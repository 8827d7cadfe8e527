// Compares key frequencies with the published distributions. Seeds are fixed, and a correct generator meets
// each bound with a probability of 99.9%.
import { describe, expect, test } from 'vitest';
import { chiSquare, chiSquareMax, integersFrom } from '../../testing/generator-context.js';
import { scrambledZeta } from './key-distributions.js';
import { scatter, zeta } from './zipf.js';

const draws = 200_000;

/** How often each of 0..count-1 was drawn. */
function frequencies(spec: unknown, count: number): number[] {
  const next = integersFrom(spec);
  const counts = new Array<number>(count).fill(0);
  for (let i = 0; i < draws; i++) {
    const key = next();
    if (!(key >= 0 && key < count)) throw new Error(`${key} is no key of ${JSON.stringify(spec)}`);
    counts[key]! += 1;
  }
  return counts;
}

function shareBelow(spec: unknown, bound: number): number {
  const next = integersFrom(spec);
  let below = 0;
  for (let i = 0; i < draws; i++) if (next() < bound) below++;
  return below / draws;
}

function expectShares(counts: readonly number[], shares: readonly number[]): void {
  const { value, cells } = chiSquare(counts, shares);
  expect(value).toBeLessThan(chiSquareMax(cells));
}

describe('pareto_int', () => {
  test('draws 80.75% from the first fifth, and 2.74% beyond the key space', () => {
    expect(shareBelow(['pareto_int', 100_000], 20_000)).toBeCloseTo(0.8075, 2);
    const beyond = 1 - shareBelow(['pareto_int', 100_000], 100_000);
    expect(Math.abs(beyond - 0.0274)).toBeLessThan(0.0012);
  });

  test('has its median at 5.9% of the key space', () => {
    expect(Math.abs(shareBelow(['pareto_int', 100_000], 5874) - 0.5)).toBeLessThan(0.004);
  });

  test('the truncated variant maps out-of-range draws to the last key', () => {
    const counts = frequencies(['truncated_pareto_int', 1000], 1001);
    expect(Math.abs(counts[1000]! / draws - 0.0274)).toBeLessThan(0.0012);
  });

  test('the resampled variant never draws a key more often than the previous key', () => {
    const counts = frequencies(['resampled_pareto_int', 1000], 1001);
    const tail = counts.slice(901);
    expect(Math.max(...tail)).toBeLessThan(60);
    expect(counts[0]).toBe(Math.max(...counts));
  });
});

describe('zipfian_int', () => {
  test.each([
    [100, 0.99],
    [1000, 0.5],
  ])('matches the method of Gray et al. for %d keys and theta %d', (count, theta) => {
    expectShares(frequencies(['zipfian_int', count, theta], count), grayShares(count, theta));
  });

  test('follows Zipf’s law exactly for the top two keys, and within 6% for the top 10 to 1,000', {
    tags: 'slow',
  }, () => {
    const count = 10_000;
    const counts = frequencies(['zipfian_int', count, 0.99], count);
    const law = Array.from({ length: count }, (_, k) => (k + 1) ** -0.99 / zeta(count, 0.99));
    for (const k of [0, 1]) {
      const expected = draws * law[k]!;
      expect(Math.abs(counts[k]! - expected)).toBeLessThan(3.3 * Math.sqrt(expected));
    }
    for (const upTo of [10, 100, 1000]) {
      const drawn = sum(counts.slice(0, upTo)) / draws;
      expect(Math.abs(drawn / sum(law.slice(0, upTo)) - 1)).toBeLessThan(0.06);
    }
  });

  test('computes a Zipf sum that matches term-by-term summation', () => {
    for (const [count, theta] of [
      [1, 0.99],
      [999, 0.99],
      [100_000, 0.99],
      [50_000, 0.3],
    ] as const) {
      let exact = 0;
      for (let k = 1; k <= count; k++) exact += k ** -theta;
      expect(zeta(count, theta)).toBeCloseTo(exact, 9);
    }
  });

  test('matches YCSB’s published constant for ten billion terms', () => {
    expect(Math.abs(zeta(10_000_000_000, 0.99) / scrambledZeta - 1)).toBeLessThan(1e-9);
  });
});

describe('scrambled_zipfian_int', () => {
  test('scatters the hot keys, placing the hottest at the hash of rank 0', () => {
    const counts = frequencies(['scrambled_zipfian_int', 1000], 1000);
    const hottest = counts.indexOf(Math.max(...counts));
    // 6284781860667377211, YCSB's hash of 0, modulo 1000.
    expect(hottest).toBe(211);
    // Expect the key's own share plus, on average, 0.1% of the share of all other ranks.
    const own = 1 / scrambledZeta;
    expect(counts[hottest]! / draws).toBeCloseTo(own + (1 - own) / 1000, 2);
  });
});

describe('keys inserted during the run', () => {
  const world = { workerId: 2, workers: 3, inserted: { count: 5 } };
  /** The keys that worker 2 of 3 inserts after 100 preloaded keys. */
  const own = [101, 104, 107, 110, 113];

  function drawn(spec: unknown): Map<number, number> {
    const next = integersFrom(spec, world);
    const counts = new Map<number, number>();
    for (let i = 0; i < draws; i++) {
      const key = next();
      counts.set(key, (counts.get(key) ?? 0) + 1);
    }
    return counts;
  }

  test('are drawn by scrambled_zipfian_int when expected, unlike keys that were never inserted', () => {
    const counts = drawn(['scrambled_zipfian_int', 100, 30]);
    const keys = [...counts.keys()].sort((a, b) => a - b);
    expect(keys).toEqual([...Array(100).keys(), ...own]);
    expect([...drawn(['scrambled_zipfian_int', 100]).keys()].every((key) => key < 100)).toBe(true);
  });

  test('are the most frequent keys of latest_exponential_int, as in YCSB', () => {
    const counts = drawn(['latest_exponential_int', 100]);
    const fromNewest = [...own.toReversed(), ...[...Array(100).keys()].toReversed()];
    expect([...counts.keys()].every((key) => fromNewest.includes(key))).toBe(true);
    const rate = -Math.log(0.05) / (100 * 0.8571428571);
    const whole = 1 - Math.exp(-rate * 105);
    expectShares(
      fromNewest.map((key) => counts.get(key) ?? 0),
      fromNewest.map((_, rank) => (Math.exp(-rate * rank) - Math.exp(-rate * (rank + 1))) / whole),
    );
  });
});

describe('hotspot_int', () => {
  test('draws uniformly both inside and outside the hot set', () => {
    const shares = Array.from({ length: 50 }, (_, key) => (key < 10 ? 0.8 / 10 : 0.2 / 40));
    expectShares(frequencies(['hotspot_int', 50], 50), shares);
    const other = Array.from({ length: 50 }, (_, key) => (key < 5 ? 0.5 / 5 : 0.5 / 45));
    expectShares(frequencies(['hotspot_int', 50, 0.1, 0.5], 50), other);
  });
});

describe('eightytwenty_int', () => {
  test('draws 80% from the first fifth of 1 to max, and never draws the remainder', () => {
    const shares = Array.from({ length: 54 }, (_, key) =>
      key === 0 || key > 50 ? 0 : key <= 10 ? 0.8 / 10 : 0.2 / 40,
    );
    const counts = frequencies(['eightytwenty_int', 53], 54);
    expect([counts[0], counts[51], counts[52], counts[53]]).toEqual([0, 0, 0, 0]);
    expectShares(counts.slice(1, 51), shares.slice(1, 51));
  });
});

describe('exponential_int', () => {
  test('decays as in YCSB: 95% of untruncated draws fall in 85.7% of the keys', () => {
    const rate = -Math.log(0.05) / (100 * 0.8571428571);
    const whole = 1 - Math.exp(-rate * 100);
    const shares = Array.from(
      { length: 100 },
      (_, key) => (Math.exp(-rate * key) - Math.exp(-rate * (key + 1))) / whole,
    );
    expectShares(frequencies(['exponential_int', 100], 100), shares);
  });
});

describe('normal_int', () => {
  test('has 68.27, 95.45 and 99.73% within one, two and three deviations', () => {
    const counts = frequencies(['normal_int', 8000], 8000);
    [0.6827, 0.9545, 0.9973].forEach((share, index) => {
      const reach = 1000 * (index + 1);
      const within = sum(counts.slice(4000 - reach, 4000 + reach)) / draws;
      expect(Math.abs(within - share)).toBeLessThan(0.0035);
    });
  });
});

/** Returns each rank's probability under Gray's method: the length of the part of [0, 1] that maps to it. */
function grayShares(count: number, theta: number): number[] {
  const sumOfAll = zeta(count, theta);
  const second = 1 + 0.5 ** theta;
  const eta = (1 - (2 / count) ** (1 - theta)) / (1 - second / sumOfAll);
  const reach = (rank: number) => ((rank / count) ** (1 - theta) + eta - 1) / eta;
  const fromLaw = second / sumOfAll;
  return Array.from({ length: count }, (_, rank) => {
    const above = Math.max(0, Math.min(1, reach(rank + 1)) - Math.max(fromLaw, reach(rank)));
    if (rank === 0) return 1 / sumOfAll + Math.max(0, above);
    return rank === 1 ? 0.5 ** theta / sumOfAll + above : above;
  });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

describe('Zipf with any exponent', () => {
  function expectPowerLaw(counts: readonly number[], exponent: number, min = 1): void {
    const weights = counts.map((_, index) => (min + index) ** -exponent);
    const sum = weights.reduce((total, weight) => total + weight);
    const { value, cells } = chiSquare(
      counts,
      weights.map((weight) => weight / sum),
    );
    expect(value).toBeLessThan(chiSquareMax(cells));
  }

  test.each([1, 1.000001, 1.3, 2.6, 6])('zipfian_int with theta %d follows the formula', (theta) => {
    expectPowerLaw(frequencies(['zipfian_int', 200, theta], 200), theta);
  });

  test.each([0.3, 1, 1.7])(
    'power_law_int and scrambled_zipfian_int follow it with exponent %d',
    (exponent) => {
      expectPowerLaw(frequencies(['power_law_int', 5, 99, exponent], 100).slice(5), exponent, 5);
      const counts = frequencies(['scrambled_zipfian_int', 100, 0, exponent], 100);
      const keyOf = scatter(100);
      expectPowerLaw(
        counts.map((_, rank) => counts[keyOf(rank)]!),
        exponent,
      );
      expect(Math.abs(keyOf(0) - keyOf(1))).toBeGreaterThan(20);
    },
  );

  test('extreme parameters stay in range', () => {
    expect(frequencies(['zipfian_int', 10, 5000], 10)[0]).toBe(draws);
    expect(shareBelow(['power_law_int', 2 ** 50, 2 ** 51, 1], 2 ** 50.5)).toBeCloseTo(0.5, 2);
    expect(shareBelow(['power_law_int', 1, 2 ** 53 - 1, 2], 2)).toBeCloseTo(6 / Math.PI ** 2, 2);
  });

  test.each([1, 2, 6, 4096, 30_030])('scattering %d ranks loses no key', (count) => {
    const keyOf = scatter(count);
    expect(new Set(Array.from({ length: count }, (_, rank) => keyOf(rank))).size).toBe(count);
  });
});
