// Finds where a series of values changed for good, and not by chance. Pure; chance has a seed, so the same series always gives
// the same changes.
import { Xoshiro128 } from '../random/index.js';

export interface ChangePoint {
  /** The first value after the change. */
  readonly at: number;
  /** The probability that a series without any change looks at least as much like one. */
  readonly pValue: number;
}

/** Fewer values on one side could be a single bad day. */
const sideMin = 2;
const permutations = 1999;

/** In longer series only every n-th place is tried for the test, so that it takes a second at most. */
const placesMax = 200;

/**
 * In the order of the series. The stretch whose ranks differ most from those of the rest is one between changes if permuted series
 * seldom have one that differs as much; then its parts are searched in the same way, each at its share of the level (circular
 * binary segmentation, Olshen and others, Biostatistics 5, 2004). So a change that was taken back is found as well, and whatever
 * the distribution of the values, at most a share `level` of the series has a change marked where there is none. Ranks make a
 * single value, however bad, no change. The test takes the values for independent: a machine that is slow for days is a change.
 */
export function changePoints(values: readonly number[], level: number, first = 0): ChangePoint[] {
  if (values.length < 2 * sideMin) return [];
  const ranks = ranksOf(values);
  const step = Math.ceil(values.length / placesMax);
  const strongest = stretchFinder(values.length, step);
  const { strength } = strongest(ranks);
  if (strength === 0) return [];
  const { from, to } = stretchFinder(values.length, 1)(ranks);
  const random = new Xoshiro128([values.length, first, 1]);
  let extreme = 1;
  // No more are needed once the level cannot be kept.
  const extremeMax = level * (permutations + 1);
  for (let i = 0; i < permutations && extreme <= extremeMax; i++) {
    shuffle(ranks, random);
    if (strongest(ranks).strength >= strength - 1e-9) extreme++;
  }
  if (extreme > extremeMax) return [];
  const pValue = extreme / (permutations + 1);
  const ends = [from, to].filter((end) => end > 0 && end < values.length);
  const parts = [0, ...ends].map((start, index) => ({ start, end: ends[index] ?? values.length }));
  return parts.flatMap(({ start, end }) => [
    ...(start === 0 ? [] : [{ at: first + start, pValue }]),
    ...changePoints(values.slice(start, end), level / parts.length, first + start),
  ]);
}

/** Returns the length of the shortest series in which the clearest possible step is detected at this level. */
export function changePointValuesMin(level: number): number {
  for (let length = 2 * sideMin; ; length++) {
    const step = Array.from({ length }, (_, index) => (2 * index < length ? 0 : 1));
    if (changePoints(step, level).length > 0) return length;
  }
}

/** Equal values share the mean of their ranks. They are centred, so that all of them add up to zero. */
function ranksOf(values: readonly number[]): Float64Array {
  const order = values.map((_, index) => index).sort((a, b) => values[a]! - values[b]!);
  const ranks = new Float64Array(values.length);
  for (let from = 0; from < order.length; ) {
    let to = from + 1;
    while (to < order.length && values[order[to]!] === values[order[from]!]) to++;
    for (let i = from; i < to; i++) ranks[order[i]!] = (from + to - 1) / 2 - (values.length - 1) / 2;
    from = to;
  }
  return ranks;
}

interface Stretch {
  from: number;
  to: number;
  /** How far its mean rank is from that of the rest, in units of what chance makes of such lengths. */
  strength: number;
}

/**
 * Finds the stretch that differs most in ranks of this length. Neither the stretch nor what is left on a side of it is a single
 * value. It is called thousands of times, so it allocates nothing.
 */
function stretchFinder(length: number, step: number): (ranks: Float64Array) => Stretch {
  const places = [0];
  for (let place = sideMin; place <= length - sideMin; place += step) places.push(place);
  places.push(length);
  const ends = Uint32Array.from(places);
  const scales = new Float64Array(length);
  for (let inside = 1; inside < length; inside++) scales[inside] = 1 / (inside * (length - inside));
  const sums = new Float64Array(length + 1);
  const best = { from: 0, to: 0, strength: 0 };
  return (ranks) => {
    for (let i = 0; i < length; i++) sums[i + 1] = sums[i]! + ranks[i]!;
    let greatest = 0;
    for (let i = 0; i < ends.length; i++) {
      const from = ends[i]!;
      for (let j = i + 1; j < ends.length; j++) {
        const inside = ends[j]! - from;
        if (inside < sideMin || length - inside < sideMin) continue;
        const apart = sums[ends[j]!]! - sums[from]!;
        const square = apart * apart * scales[inside]!;
        if (square <= greatest) continue;
        greatest = square;
        best.from = from;
        best.to = ends[j]!;
      }
    }
    best.strength = Math.sqrt(greatest);
    return best;
  };
}

function shuffle(values: Float64Array, random: Xoshiro128): void {
  for (let i = values.length - 1; i > 0; i--) {
    const other = Math.floor((random.next() / 2 ** 32) * (i + 1));
    const value = values[i]!;
    values[i] = values[other]!;
    values[other] = value;
  }
}
