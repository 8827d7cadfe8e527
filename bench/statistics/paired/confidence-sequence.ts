// A confidence sequence for a mean with unknown variance: an interval that covers the mean after every sample
// at once, so that a measurement may stop whenever it likes what it sees. It inverts the Bayesian t-test with
// a normal prior on the standardized effect, whose Bayes factor is a test martingale (Ville's inequality).
import { type Interval, mean, unbounded } from '../significance.js';

/**
 * The precision of the prior. Every value is valid for normal samples. A smaller one would narrow the first
 * intervals, which is where skewed samples do the most harm.
 */
const priorPrecision = 1;

/**
 * Only this share of the allowed error rate is spent. The theory assumes normal samples, and the rest is a
 * reserve for skewed ones, as from a program that is slow in one start of five.
 */
const spentShare = 0.5;

/** The mean of independent samples, and their spread. */
export interface Summary {
  readonly count: number;
  readonly mean: number;
  /** The standard deviation of one sample. */
  readonly deviation: number;
}

/**
 * Summarizes samples in the order in which they were taken. If neighbours resemble each other, the samples
 * hold less information than their number suggests, and the deviation is raised as for an AR(1) process.
 */
export function summarize(samples: readonly number[]): Summary {
  const count = samples.length;
  const center = mean(samples);
  const offsets = samples.map((sample) => sample - center);
  const squares = offsets.reduce((sum, offset) => sum + offset ** 2, 0);
  const products = offsets.reduce((sum, offset, at) => sum + offset * (offsets[at + 1] ?? 0), 0);
  const correlation = squares > 0 ? Math.max(0, products / squares) : 0;
  const variance = (squares / (count - 1)) * ((1 + correlation) / (1 - correlation));
  return { count, mean: center, deviation: Math.sqrt(variance) };
}

/** Returns the interval after these samples. It is unbounded while there are too few. */
export function sequenceInterval({ count, mean: center, deviation }: Summary, confidence: number): Interval {
  const radius = radiusOf(count, confidence);
  if (!Number.isFinite(radius)) return unbounded;
  return { low: center - radius * deviation, high: center + radius * deviation };
}

/** Returns a p-value for a mean of zero that stays valid under repeated looks. */
export function sequenceP({ count, mean: center, deviation }: Summary): number {
  if (count < 2 || center === 0) return 1;
  const weight = count + priorPrecision;
  const squares = (count - 1) * deviation ** 2 + count * center ** 2;
  const unexplained = 1 - (count * center) ** 2 / (weight * squares);
  return Math.min(1, (Math.sqrt(weight / priorPrecision) * unexplained ** (count / 2)) / spentShare);
}

/** More samples than this are as good as never. */
const samplesMax = 100_000;

/**
 * Returns how many samples with this deviation it takes until the interval reaches no further than `distance`
 * from the mean, or undefined if there is no such number.
 */
export function samplesNeeded(deviation: number, distance: number, confidence: number): number | undefined {
  for (let count = 2; count <= samplesMax; count = Math.ceil(count * 1.05))
    if (radiusOf(count, confidence) * deviation < distance) return count;
  return undefined;
}

/** Returns half the width of the interval, in standard deviations. */
function radiusOf(count: number, confidence: number): number {
  if (count < 2) return Number.POSITIVE_INFINITY;
  const weight = count + priorPrecision;
  const level = (((spentShare * (1 - confidence)) ** 2 * priorPrecision) / weight) ** (1 / count);
  const room = level * weight - priorPrecision;
  if (room <= 0) return Number.POSITIVE_INFINITY;
  return Math.sqrt((((count - 1) / count) * weight * (1 - level)) / room);
}
