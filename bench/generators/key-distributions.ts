// Integer keys by distribution, from uniform to Zipf. Each definition states the ranges and shares that it draws;
// README.md lists them for users. Those named after YCSB's or basho_bench's generators draw as these do, so that
// figures compare.
import type { Random } from '../random/index.js';
import { fnvHashModulo, moduloMax } from './fnv-hash.js';
import {
  formsOf,
  type GeneratorArguments,
  type KeyGeneratorDefinition,
  largestInteger,
  real,
  whole,
} from './generator.js';
import { integerKeys } from './key-encoding.js';

/**
 * [uniform_int, Max] draws 1..Max: basho_bench's manual says 0..Max, but its code never drew 0. [uniform_int, Start,
 * Count] draws Start..Start+Count-1.
 */
export const uniformInt: KeyGeneratorDefinition = {
  name: 'uniform_int',
  about: 'every integer from 1 to max, or count of them from start, equally often',
  example: ['uniform_int', 100_000],
  forms: [
    [whole('max', 'the largest key', 1)],
    [whole('start', 'the smallest key'), whole('count', 'how many keys', 1)],
  ],
  isStateless: true,
  check: (given) => {
    const { below, count } = rangeOf(given);
    return Number.isSafeInteger(below + count)
      ? undefined
      : `it ends above ${largestInteger} (2^53 - 1), the largest exact integer`;
  },
  create: (given) => {
    const { below, count } = rangeOf(given);
    return integerKeys(count, (random) => below + random.uniform(count));
  },
};

function rangeOf(given: GeneratorArguments): { below: number; count: number } {
  const max = given.number('max', 0);
  return max > 0
    ? { below: 0, count: max }
    : { below: given.number('start') - 1, count: given.number('count') };
}

/** basho_bench's skewed keys; they have no upper bound. */
export const paretoInt: KeyGeneratorDefinition = {
  name: 'pareto_int',
  about: 'Pareto with shape 1.5 and mean max/5, from 0: 80.75 % below max/5, and 2.74 % beyond max',
  example: ['pareto_int', 100_000],
  forms: [[whole('max', 'the size of the key space; not a bound', 5)]],
  isStateless: true,
  create: (given) => integerKeys(Number.POSITIVE_INFINITY, paretoDraw(given.number('max'))),
};

/** As in basho_bench. The last key gets all draws beyond the key space, so it is the hottest by far. */
export const truncatedParetoInt: KeyGeneratorDefinition = {
  name: 'truncated_pareto_int',
  about: 'pareto_int clamped to max, which therefore gets 2.74 % of all draws',
  example: ['truncated_pareto_int', 100_000],
  forms: [[whole('max', 'the largest key', 5)]],
  isStateless: true,
  create: (given) => {
    const max = given.number('max');
    const draw = paretoDraw(max);
    return integerKeys(max + 1, (random) => Math.min(max, draw(random)));
  },
};

/** Drawing again keeps the last key from standing out, as it does in truncated_pareto_int. */
export const resampledParetoInt: KeyGeneratorDefinition = {
  name: 'resampled_pareto_int',
  about: 'pareto_int from 0 to max, drawn again when beyond it',
  example: ['resampled_pareto_int', 100_000],
  forms: [[whole('max', 'the largest key', 5)]],
  isStateless: true,
  create: (given) => {
    const max = given.number('max');
    const draw = paretoDraw(max);
    return integerKeys(max + 1, (random) => {
      for (;;) {
        const key = draw(random);
        if (key <= max) return key;
      }
    });
  },
};

const paretoShape = 1.5;

/**
 * The Pareto distribution of basho_bench: Lomax with a mean of a fifth of the key space, rounded down. 80.75 % of the
 * draws are in the first fifth, and 2.74 % beyond the key space.
 */
function paretoDraw(max: number): DrawInteger {
  const scale = Math.floor(max * 0.2) * (paretoShape - 1);
  return (random) => {
    const uniform = 1 - random.float();
    // The tail has no end, but integers have.
    return Math.min(largestInteger, Math.floor((uniform ** (-1 / paretoShape) - 1) * scale));
  };
}

/**
 * As in basho_bench's later versions. A fifth is a whole number of keys, so up to four keys at the end are never
 * drawn.
 */
export const eightytwentyInt: KeyGeneratorDefinition = {
  name: 'eightytwenty_int',
  aliases: ['eighty_twenty', 'eighty_twenty_int'],
  about: '80 % of the draws evenly from 1 to max/5, the others evenly from the rest',
  example: ['eightytwenty_int', 100_000],
  forms: [[whole('max', 'the largest key', 5)]],
  isStateless: true,
  create: (given) => {
    const fifth = Math.floor(given.number('max') / 5);
    return integerKeys(5 * fifth, (random) =>
      random.float() < 0.8 ? random.uniform(fifth) : fifth + random.uniform(4 * fifth),
    );
  },
};

export const hotspotInt: KeyGeneratorDefinition = {
  name: 'hotspot_int',
  aliases: ['hotspot'],
  about:
    'from 0: hotShare of the draws evenly from the first hotFraction of the keys, the others from the rest',
  example: ['hotspot_int', 100_000, 0.2, 0.8],
  forms: formsOf(
    [whole('count', 'how many keys', 2)],
    real('hotFraction', 'which part of the keys is hot (default 0.2)', 0, 1, true),
    real('hotShare', 'which part of the draws they get (default 0.8)', 0, 1),
  ),
  isStateless: true,
  create: (given) => {
    const count = given.number('count');
    const hot = Math.min(count - 1, Math.max(1, Math.floor(count * given.number('hotFraction', 0.2))));
    const hotShare = given.number('hotShare', 0.8);
    return integerKeys(count, (random) =>
      random.float() < hotShare ? random.uniform(hot) - 1 : hot + random.uniform(count - hot) - 1,
    );
  },
};

export const zipfianInt: KeyGeneratorDefinition = {
  name: 'zipfian_int',
  aliases: ['zipfian'],
  about: 'from 0 to count-1 by Zipf’s law as in YCSB: key k has the share 1 / ((k+1)^theta zeta)',
  example: ['zipfian_int', 100_000, 0.99],
  forms: formsOf(
    [whole('count', 'how many keys', 1)],
    real('theta', 'how skewed, YCSB’s zipfian constant (default 0.99)', 0, 1, true),
  ),
  isStateless: true,
  create: (given) => {
    const count = given.number('count');
    return integerKeys(count, zipfianRanks(count, given.number('theta', 0.99)));
  },
};

/** YCSB's scrambled distribution: ranks among this many items with this theta, and its constant for their sum. */
const scrambledItems = 10_000_000_000;

const scrambledTheta = 0.99;

export const scrambledZeta = 26.46902820178302;

/**
 * Popular keys lie all over the key space. As in YCSB, ranks among ten thousand million items are hashed into it, so
 * that a growing key space keeps its popular keys. Some ranks share a key. With `inserts`, the key space has room for as many
 * keys of insert_sequence; a key that the worker has not inserted yet is drawn again.
 */
export const scrambledZipfianInt: KeyGeneratorDefinition = {
  name: 'scrambled_zipfian_int',
  aliases: ['scrambled_zipfian'],
  about:
    'from 0 to count-1 by Zipf’s law, popular keys scattered by a hash, as in YCSB; with inserts, the worker’s own inserts, too',
  example: ['scrambled_zipfian_int', 100_000],
  forms: formsOf(
    [whole('count', 'how many keys', 1, moduloMax)],
    whole('inserts', 'how many inserts of all workers to expect', 0, moduloMax),
  ),
  check: (given) =>
    given.number('count') + given.number('inserts', 0) <= moduloMax
      ? undefined
      : `count and inserts together are above ${moduloMax}`,
  create: (given, { workerId, workers, inserted }) => {
    const count = given.number('count');
    const space = count + given.number('inserts', 0);
    const drawRank = zipfianRanks(scrambledItems, scrambledTheta, scrambledZeta);
    if (space === count) return integerKeys(count, (random) => fnvHashModulo(drawRank(random), count));
    return integerKeys(Number.POSITIVE_INFINITY, (random) => {
      for (;;) {
        const key = fnvHashModulo(drawRank(random), space);
        if (key < count) return key;
        const own = Math.floor((key - count) / workers);
        if (own < inserted.count) return insertedKey(count, own, { workerId, workers });
      }
    });
  },
};

/** latest_int computes its distribution again when the number of keys has grown by this share. */
const latestGrowth = 1 / 1000;

/**
 * The newest key has rank 0 of Zipf's law. Keys are those loaded, 0 to count-1, and those that the same worker has
 * inserted with insert_sequence. YCSB counts the inserts of all threads, so there a thread's reads depend on the
 * others' speed.
 */
export const latestInt: KeyGeneratorDefinition = {
  name: 'latest_int',
  aliases: ['latest'],
  about: 'the keys loaded, 0 to count-1, and the worker’s own inserts, the newest most by Zipf’s law',
  example: ['latest_int', 100_000],
  forms: formsOf(
    [whole('count', 'how many keys were loaded', 1, 2 ** 48)],
    real('theta', 'how skewed (default 0.99)', 0, 1, true),
  ),
  create: (given, { workerId, workers, inserted }) => {
    const loaded = given.number('count');
    const theta = given.number('theta', 0.99);
    let items = loaded;
    let drawRank = zipfianRanks(items, theta);
    return integerKeys(Number.POSITIVE_INFINITY, (random) => {
      const own = inserted.count;
      if (loaded + own > items * (1 + latestGrowth)) {
        items = loaded + own;
        drawRank = zipfianRanks(items, theta);
      }
      return newestKey(drawRank(random), { loaded, own, workerId, workers });
    });
  },
};

/** The key of insert_sequence that the worker has drawn as its `index`-th, from 0. */
function insertedKey(
  loaded: number,
  index: number,
  { workerId, workers }: { workerId: number; workers: number },
): number {
  return loaded + workerId - 1 + workers * index;
}

/** Rank 0 is the newest of the worker's own inserts; behind them come the loaded keys, the last one first. */
function newestKey(
  rank: number,
  { loaded, own, ...worker }: { loaded: number; own: number; workerId: number; workers: number },
): number {
  return rank < own ? insertedKey(loaded, own - 1 - rank, worker) : loaded - 1 - (rank - own);
}

/**
 * YCSB's `exponential` distribution of requests: as far behind the newest key as exponential_int draws. A key below 0 is drawn
 * again.
 */
export const latestExponentialInt: KeyGeneratorDefinition = {
  name: 'latest_exponential_int',
  about:
    'the same keys as latest_int, the newest most, exponential: percentile % of the draws in the newest fraction of the keys',
  example: ['latest_exponential_int', 100_000, 95, 0.8571428571],
  forms: exponentialForms('how many keys were loaded', 2 ** 48),
  create: (given, { workerId, workers, inserted }) => {
    const loaded = given.number('count');
    const drawRank = exponentialDraw(given);
    return integerKeys(Number.POSITIVE_INFINITY, (random) => {
      const own = inserted.count;
      for (;;) {
        const rank = drawRank(random);
        if (rank < loaded + own) return newestKey(rank, { loaded, own, workerId, workers });
      }
    });
  },
};

type DrawInteger = (random: Random) => number;

/**
 * Draws ranks by Zipf's law, 0 for the most popular item: rank k has the share 1 / ((k+1)^theta zeta). The method is
 * that of Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (SIGMOD 1994), as in YCSB. It is exact
 * for the two most popular items; the third comes up to 20 % too often, and the first ten together 5 %.
 */
function zipfianRanks(count: number, theta: number, zetaCount = zeta(count, theta)): DrawInteger {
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

/** Terms that `zeta` adds one by one; the others follow from the Euler-Maclaurin formula. */
const exactTerms = 1000;

/**
 * The sum of k^-theta for k from 1 to count, for theta from 0 up to but not including 1. YCSB adds up every term,
 * which takes minutes for the ten thousand million of its scrambled form; the formula's error is below 1e-12.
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

/** Key 0 is the most popular; latest_exponential_int has the newest there. A key out of range is drawn again. */
export const exponentialInt: KeyGeneratorDefinition = {
  name: 'exponential_int',
  aliases: ['exponential'],
  about: 'from 0 to count-1, exponential: percentile % of the draws in the first fraction of the keys',
  example: ['exponential_int', 100_000, 95, 0.8571428571],
  forms: exponentialForms('how many keys'),
  isStateless: true,
  create: (given) => {
    const count = given.number('count');
    const draw = exponentialDraw(given);
    return integerKeys(count, (random) => {
      for (;;) {
        const key = draw(random);
        if (key < count) return key;
      }
    });
  },
};

function exponentialForms(count: string, max?: number): KeyGeneratorDefinition['forms'] {
  return formsOf(
    [whole('count', count, 1, max)],
    real('percentile', 'how much of the draws, in percent (default 95)', 0, 100, true),
    real('fraction', 'in which part of the keys (default 0.8571428571)', 0, 1000, true),
  );
}

/** From 0 up, without end. */
function exponentialDraw(given: GeneratorArguments): DrawInteger {
  const range = given.number('count') * given.number('fraction', 0.8571428571);
  const rate = -Math.log(1 - given.number('percentile', 95) / 100) / range;
  return (random) => Math.floor(-Math.log(1 - random.float()) / rate);
}

/** A key out of range is drawn again. */
export const normalInt: KeyGeneratorDefinition = {
  name: 'normal_int',
  aliases: ['normal'],
  about: 'count keys from start (default 0), normal around the mean',
  example: ['normal_int', 100_000, 0.5, 0.125],
  forms: formsOf(
    [whole('count', 'how many keys', 1)],
    real('mean', 'as a part of count (default 0.5)', 0, 1),
    real('deviation', 'standard deviation as a part of count (default 0.125)', 0, 10, true),
    whole('start', 'the first key (default 0)', 0),
  ),
  isStateless: true,
  create: (given) => {
    const count = given.number('count');
    const mean = count * given.number('mean', 0.5);
    const deviation = count * given.number('deviation', 0.125);
    const start = given.number('start', 0);
    return integerKeys(count, (random) => {
      for (;;) {
        const key = Math.floor(mean + deviation * standardNormal(random));
        if (key >= 0 && key < count) return start + key;
      }
    });
  },
};

/** Mean 0 and standard deviation 1, by Marsaglia's polar form of Box and Muller. Takes two draws or more. */
export function standardNormal(random: Random): number {
  for (;;) {
    const x = 2 * random.float() - 1;
    const y = 2 * random.float() - 1;
    const square = x * x + y * y;
    if (square > 0 && square < 1) return x * Math.sqrt((-2 * Math.log(square)) / square);
  }
}
