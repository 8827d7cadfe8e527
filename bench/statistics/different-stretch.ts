// Finds a period in which a run was unusually fast or slow, such as a new store's first seconds, and measures
// how far it shifts the run's mean.
import { changePoints } from './change-points.js';
import { mean } from './significance.js';

/**
 * Positions are fractions of the series, from 0 to 1. Changes are relative to the mean outside the period.
 */
export interface DifferentStretch {
  readonly from: number;
  readonly to: number;
  readonly relativeChange: number;
  readonly relativeEffect: number;
}

interface EffectLimits {
  /**
   * The smallest effect on the overall mean that is reported, as a share of the mean and in absolute units.
   */
  readonly relativeMin: number;
  readonly absoluteMin: number;
}

/**
 * The significance level of the change point test. False positives are much rarer than this, because a change
 * must also exceed the `EffectLimits`, which noise rarely does.
 */
const significance = 0.05;
/** Adjacent values are averaged into at most this many blocks. Averaging also reduces autocorrelation. */
const blocksMax = 40;

export function differentStretch(values: readonly number[], limits: EffectLimits): DifferentStretch | null {
  const blocks = inBlocks(values);
  const first = differentStart(blocks);
  const start = first === 0 ? null : oddPart(blocks, [first], limits);
  if (start !== null) return start;
  const changes = changePoints(blocks, significance).map(({ at }) => at);
  return changes.length === 0 ? null : oddPart(blocks, changes, limits);
}

/**
 * Returns the period that shifts the mean the most. The baseline is the longest segment between change
 * points, so a gradual warm-up counts as one period.
 */
function oddPart(
  blocks: readonly number[],
  changes: readonly number[],
  { relativeMin, absoluteMin }: EffectLimits,
): DifferentStretch | null {
  const ends = [0, ...changes, blocks.length];
  const parts = ends.slice(1).map((end, index) => ({ from: ends[index]!, to: end }));
  const rest = parts.reduce((longest, part) => (lengthOf(part) >= lengthOf(longest) ? part : longest));
  const usual = mean(blocks.slice(rest.from, rest.to));
  const effect = mean(blocks) - usual;
  if (usual === 0 || Math.abs(effect) <= Math.max(absoluteMin, relativeMin * usual)) return null;
  const moves = ({ from, to }: Part): number =>
    blocks.slice(from, to).reduce((sum, value) => sum + value - usual, 0) * Math.sign(effect);
  const shiftOf = (part: Part): number => moves(part) / lengthOf(part);
  // Ignore segments that differ only slightly from the baseline.
  const oddMin = Math.max(relativeMin * usual, Math.max(...parts.map(shiftOf)) / 4);
  const odd = joinNeighbours(parts.filter((part) => shiftOf(part) > oddMin));
  const [one] = odd;
  if (one === undefined) return null;
  const side = odd.reduce((most, part) => (moves(part) > moves(most) ? part : most), one);
  return {
    from: side.from / blocks.length,
    to: side.to / blocks.length,
    relativeChange: mean(blocks.slice(side.from, side.to)) / usual - 1,
    relativeEffect: effect / usual,
  };
}

/**
 * A value is an outlier if it is more than this many standard deviations from the median. The standard
 * deviation is estimated from the median absolute deviation.
 */
const deviationsMax = 5;
/** The minimum number of leading outliers. A single outlier may just be a stall. */
const startMin = 2;

/**
 * Counts the values at the start of the series that are all far above, or all far below, the median of the
 * second half. A rank test would miss them in a short run, because they are few and ranks ignore the size of
 * a difference.
 */
function differentStart(values: readonly number[]): number {
  const half = values.slice(values.length >> 1);
  if (half.length < startMin) return 0;
  const middle = medianOf(half);
  const spread = 1.4826 * medianOf(half.map((value) => Math.abs(value - middle)));
  const limit = deviationsMax * Math.max(spread, middle / 100);
  const isLower = values[0]! < middle;
  const end = values.findIndex((value) => (isLower ? middle - value : value - middle) <= limit);
  return end >= startMin && end <= values.length / 2 ? end : 0;
}

function medianOf(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1]!;
}

interface Part {
  readonly from: number;
  readonly to: number;
}

function joinNeighbours(parts: readonly Part[]): Part[] {
  const joined: Part[] = [];
  for (const part of parts) {
    const last = joined.at(-1);
    if (last?.to === part.from) joined[joined.length - 1] = { from: last.from, to: part.to };
    else joined.push(part);
  }
  return joined;
}

function lengthOf({ from, to }: Part): number {
  return to - from;
}

/** Returns the relative difference between a series inside and outside a period. */
export function changeWithin(
  values: readonly number[],
  { from, to }: Pick<DifferentStretch, 'from' | 'to'>,
): number {
  const [first, end] = [Math.floor(from * values.length), Math.ceil(to * values.length)];
  const inside = values.slice(first, end);
  const outside = [...values.slice(0, first), ...values.slice(end)];
  if (inside.length === 0 || outside.length === 0) return 0;
  return mean(inside) / mean(outside) - 1;
}

function inBlocks(values: readonly number[]): number[] {
  const count = Math.min(values.length, blocksMax);
  return Array.from({ length: count }, (_, block) =>
    mean(
      values.slice(
        Math.floor((block * values.length) / count),
        Math.floor(((block + 1) * values.length) / count),
      ),
    ),
  );
}
