// Generates new random bytes for every value. The other random value generators return slices of one shared
// pool, so a store that compresses or deduplicates across values can shrink their output.
import type { Random } from '../../statistics/random/index.js';
import {
  type GeneratorArguments,
  type GeneratorSpec,
  type ValueGenerator,
  type ValueGeneratorDefinition,
  valueBytesLimit,
  whole,
} from './generator.js';

export const randomBin: ValueGeneratorDefinition = {
  name: 'random_bin',
  about: 'fresh random bytes that do not compress across values; a fixed size, or uniform from min to max',
  example: ['random_bin', 100],
  forms: [
    [whole('size', 'in bytes', 0, valueBytesLimit)],
    [whole('min', 'in bytes', 0, valueBytesLimit), whole('max', 'in bytes', 0, valueBytesLimit)],
  ],
  isStateless: true,
  check: (given) =>
    given.number('min', 0) <= given.number('max', 0) ? undefined : 'min must not be above max',
  create: (given) => {
    const size = given.number('size', 0);
    return new FreshValues(given.number('min', size), given.number('max', size));
  },
};

/**
 * Rejects `random_bin` as the nested generator of `compressible` or `blob_file`. Those generators replace the
 * pool that values are sliced from, and `random_bin` does not use a pool.
 */
export function checkSlicesPool(given: GeneratorArguments): string | undefined {
  const [[name]] = given.rest('of') as unknown as [GeneratorSpec];
  return name === randomBin.name
    ? 'random_bin always generates its own bytes; use fixed_bin or range_bin here'
    : undefined;
}

/** Values are appended to a block, and a full block is replaced, so a value that is still being sent is never overwritten. */
const blockBytes = 64 * 1024;

class FreshValues implements ValueGenerator {
  readonly sizeBytesMax: number;
  pool: Buffer = Buffer.alloc(0);
  start = 0;
  end = 0;
  readonly #sizeBytesMin: number;
  #words: Int32Array = new Int32Array(0);
  #nextWord = 0;

  constructor(sizeBytesMin: number, sizeBytesMax: number) {
    this.#sizeBytesMin = sizeBytesMin;
    this.sizeBytesMax = sizeBytesMax;
  }

  draw(random: Random): void {
    const sizes = this.sizeBytesMax - this.#sizeBytesMin + 1;
    const size = this.#sizeBytesMin + (sizes === 1 ? 0 : random.uniform(sizes) - 1);
    const count = (size + 3) >>> 2;
    if (this.#nextWord + count > this.#words.length) {
      this.pool = Buffer.allocUnsafeSlow(Math.max(blockBytes, 4 * count));
      this.#words = new Int32Array(this.pool.buffer, 0, this.pool.length / 4);
      this.#nextWord = 0;
    }
    const words = this.#words;
    const from = this.#nextWord;
    const to = from + count;
    // Each 32-bit word of the value is the hash of a counter. The counter's start value and its increment,
    // which is odd, both come from one 53-bit random number of the worker.
    const seed = random.float() * 2 ** 32;
    let counter = seed | 0;
    const step = Math.imul(((seed - Math.floor(seed)) * 2 ** 22) | 1, 0x9e37_79b1);
    for (let at = from; at < to; at++) {
      counter = (counter + step) | 0;
      const mixed = Math.imul(counter ^ (counter >>> 16), 0x85eb_ca6b);
      words[at] = mixed ^ (mixed >>> 15);
    }
    this.#nextWord = to;
    this.start = 4 * from;
    this.end = 4 * from + size;
  }
}
