// xoshiro128** is used where results need not match Erlang's. SplitMix64 seeds the other generators.

/** xoshiro128** by David Blackman and Sebastiano Vigna. It is fast enough to fill byte pools. */
export class Xoshiro128 {
  #a: number;
  #b: number;
  #c: number;
  #d: number;

  constructor([a, b, c]: readonly [number, number, number]) {
    const seeder = new SplitMix64(BigInt(a));
    seeder.mix(BigInt(b));
    const [first, second] = [seeder.next58(), seeder.next58()];
    seeder.mix(BigInt(c));
    const [third, fourth] = [seeder.next58(), seeder.next58()];
    this.#a = Number(first & 0xffff_ffffn) | 0;
    this.#b = Number(second & 0xffff_ffffn) | 0;
    this.#c = Number(third & 0xffff_ffffn) | 0;
    // The state must not be all zeros, because the generator would never leave it.
    this.#d = Number(fourth & 0xffff_ffffn) | 1;
  }

  /** Returns the next unsigned 32-bit integer. */
  next(): number {
    const result = Math.imul(rotate(Math.imul(this.#b, 5), 7), 9);
    const shifted = this.#b << 9;
    this.#c ^= this.#a;
    this.#d ^= this.#b;
    this.#b ^= this.#c;
    this.#a ^= this.#d;
    this.#c ^= shifted;
    this.#d = rotate(this.#d, 11);
    return result >>> 0;
  }
}

function rotate(word: number, by: number): number {
  return (word << by) | (word >>> (32 - by));
}

const mask64 = (1n << 64n) - 1n;
const mask58 = (1n << 58n) - 1n;

/** Expands a seed of three numbers to a generator's state, as Erlang's `rand` does since OTP 22. */
export class SplitMix64 {
  #state: bigint;

  constructor(state: bigint) {
    this.#state = state & mask64;
  }

  /** Returns the next nonzero 58-bit word. */
  next58(): bigint {
    for (;;) {
      const word = this.#next64() & mask58;
      if (word !== 0n) return word;
    }
  }

  /** Mixes in another number of the seed. */
  mix(seed: bigint): void {
    this.#state = (this.#state ^ seed) & mask64;
  }

  #next64(): bigint {
    this.#state = (this.#state + 0x9e3779b97f4a7c15n) & mask64;
    let word = this.#state;
    word = ((word ^ (word >> 30n)) * 0xbf58476d1ce4e5b9n) & mask64;
    word = ((word ^ (word >> 27n)) * 0x94d049bb133111ebn) & mask64;
    return word ^ (word >> 31n);
  }
}
