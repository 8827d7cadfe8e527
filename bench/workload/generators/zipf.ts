// Samplers for Zipf's law, where rank k (from 0) has a probability proportional to (k+1)^-theta.
import type { Random } from '../../statistics/random/index.js';

export type DrawInteger = (random: Random) => number;

/**
 * Samples ranks from 0 to count-1. For theta below 1 it uses YCSB's method, from Gray et al., "Quickly
 * Generating Billion-Record Synthetic Databases" (SIGMOD 1994). That method is exact only for the first two
 * ranks. The third rank is sampled up to 20% too often, and the first ten ranks together up to 5% too often.
 * The method is undefined for theta of 1 or more, so the exact sampler `powerLaw` is used there.
 */
export function zipfianRanks(count: number, theta: number, knownZeta?: number): DrawInteger {
  if (theta >= 1) {
    const draw = powerLaw(1, count, theta);
    return (random) => draw(random) - 1;
  }
  const zetaCount = knownZeta ?? zeta(count, theta);
  const alpha = 1 / (1 - theta);
  const secondUpTo = 1 + 0.5 ** theta;
  const eta = (1 - (2 / count) ** (1 - theta)) / (1 - secondUpTo / zetaCount);
  return (random) => {
    const uniform = random.float();
    const share = uniform * zetaCount;
    if (share < 1) return 0;
    if (share < secondUpTo) return Math.min(1, count - 1);
    return Math.min(count - 1, Math.floor(count * (eta * uniform - eta + 1) ** alpha));
  };
}

/** `zeta` adds this many terms exactly, and approximates the rest with the Euler-Maclaurin formula. */
const exactTerms = 1000;

/**
 * Returns the sum of k^-theta for k from 1 to count, for 0 <= theta < 1, with an error below 1e-12. Adding every term, as YCSB
 * does, takes minutes for ten billion items.
 */
export function zeta(count: number, theta: number): number {
  let sum = 0;
  const exact = Math.min(count, exactTerms);
  for (let k = 1; k <= exact; k++) sum += k ** -theta;
  if (count === exact) return sum;
  const integral = (count ** (1 - theta) - exact ** (1 - theta)) / (1 - theta);
  const ends = (count ** -theta - exact ** -theta) / 2;
  const slopes = (theta * (exact ** (-theta - 1) - count ** (-theta - 1))) / 12;
  return sum + integral + ends + slopes;
}

/**
 * Samples integers from `min` to `max` with a probability exactly proportional to k^-exponent, in constant time and memory.
 * The method is rejection-inversion (Hörmann and Derflinger, 1996): invert the integral of the density, round to an
 * integer, and accept the sample if it falls in the part of that integer's interval whose area equals its weight.
 */
export function powerLaw(min: number, max: number, exponent: number): DrawInteger {
  const rise = 1 - exponent;
  // Weights are relative to that of `min`, so they do not underflow for a large `min` or exponent.
  const weight = (k: number): number => (k / min) ** -exponent;
  const integral = (x: number): number => {
    const log = Math.log(x / min);
    return min * (rise === 0 ? log : Math.expm1(rise * log) / rise);
  };
  const inverse = (area: number): number =>
    min * Math.exp(rise === 0 ? area / min : Math.log1p(Math.max(-1, (rise * area) / min)) / rise);
  const from = integral(min + 0.5) - 1;
  const width = integral(max + 0.5) - from;
  return (random) => {
    for (;;) {
      const area = from + random.float() * width;
      const k = Math.min(max, Math.max(min, Math.round(inverse(area))));
      // Always accept a very large k, because the rejected part of its interval is smaller than the rounding
      // error of the comparison.
      if (k > 2 ** 30 || area >= integral(k + 0.5) - weight(k)) return k;
    }
  };
}

/** Returns a bijection on 0 to count-1 that scatters consecutive ranks. `count` is at most 2^36. */
export function scatter(count: number): (rank: number) => number {
  let stride = Math.ceil(count * 0.618_033_988_75);
  while (greatestCommonDivisor(stride, count) !== 1) stride++;
  // The product is computed 12 bits at a time, so that it stays below 2^53.
  const [high, middle, low] = [Math.floor(stride / 2 ** 24), Math.floor(stride / 4096) % 4096, stride % 4096];
  return (rank) => {
    const k = rank + 1;
    return (((((k * high) % count) * 4096 + k * middle) % count) * 4096 + k * low) % count;
  };
}

export function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}
