// Values that name the write they come from, so that a read shows which write it saw. A value starts with a header of
// 32 bytes. The rest comes from a pool that is filled from the seed, starting at a position that follows from writer
// and sequence: so every value can be reproduced, and a torn or mixed one is found. Each thread has its own codec,
// which allocates nothing.
//
// | bytes | contents |
// |---|---|
// | 0-3 | the letters RKVV |
// | 4 | format, 2 |
// | 5 | reserved, 0 |
// | 6-7 | writer: number of the worker |
// | 8-13 | sequence: number of the writer's put, from 1 |
// | 14-17 | hash of the key |
// | 18-23 | number of the run; `runNumber` makes it |
// | 24-27 | length of the value with this header |
// | 28-31 | CRC-32 of the 28 bytes before |

/** zlib's CRC-32, as an unsigned number. */
export type Checksum = (bytes: Uint8Array) => number;

export const headerBytes = 32;
const checkedBytes = 28;
const magic = 0x524b_5656;
/** Values of format 1 had a time in place of the run. They count as foreign, like all from before the run. */
const format = 2;

/** What is wrong with a value. `foreign`: it has no such header, so another client wrote it. */
export type ValueMistake = 'foreign' | 'torn' | 'of another key' | 'of another length' | 'with another body';

/**
 * The number that tells the values of one run from those of all others: its start in microseconds since 1970, in 48 bits.
 * It is only compared for equality, never by size, since the clocks of two runs may differ by hours.
 */
export function runNumber(startEpochMs: number): number {
  return Math.floor(startEpochMs * 1000) % 2 ** 48;
}

/** Lets several loads write values of one run, such as a preload and the measured load, without reusing an id. */
export interface ValueScope {
  run: number;
  /** Each worker numbers its writes from the number after this one. */
  firstSequence: number;
}

export class ValueCodec {
  /** The header of the last decoded value. */
  writer = 0;
  sequence = 0;
  run = 0;
  readonly #pool: Buffer;
  readonly #checksum: Checksum;

  /** The pool must not be empty, and must be the same for all readers and writers. */
  constructor(pool: Buffer, checksum: Checksum) {
    this.#pool = pool;
    this.#checksum = checksum;
  }

  /** Writes a whole value of `length` bytes (at least `headerBytes`) to `target[at..]`. */
  encode(
    target: Buffer,
    at: number,
    value: { run: number; writer: number; sequence: number; keyHash: number; length: number },
  ): void {
    const { run, writer, sequence, keyHash, length } = value;
    target.writeUInt32BE(magic, at);
    target[at + 4] = format;
    target[at + 5] = 0;
    target.writeUInt16BE(writer, at + 6);
    target.writeUIntBE(sequence, at + 8, 6);
    target.writeUInt32BE(keyHash, at + 14);
    target.writeUIntBE(run, at + 18, 6);
    target.writeUInt32BE(length, at + 24);
    target.writeUInt32BE(this.#checksum(target.subarray(at, at + checkedBytes)), at + 28);
    const pool = this.#pool;
    const end = at + length;
    let from = this.#bodyAt(writer, sequence);
    for (let to = at + headerBytes; to < end; from = 0) to += pool.copy(target, to, from, from + end - to);
  }

  /** Reads the header of `source[start..end)` into the fields. Returns the first mistake in it. */
  decode(source: Buffer, start: number, end: number, keyHash: number): ValueMistake | undefined {
    if (end - start < 5 || source.readUInt32BE(start) !== magic || source[start + 4] !== format)
      return 'foreign';
    if (end - start < headerBytes) return 'of another length';
    if (this.#checksum(source.subarray(start, start + checkedBytes)) !== source.readUInt32BE(start + 28))
      return 'torn';
    this.writer = source.readUInt16BE(start + 6);
    this.sequence = source.readUIntBE(start + 8, 6);
    this.run = source.readUIntBE(start + 18, 6);
    if (source.readUInt32BE(start + 14) !== keyHash) return 'of another key';
    if (source.readUInt32BE(start + 24) !== end - start) return 'of another length';
    return undefined;
  }

  /** Whether the body matches the last decoded header. Only for values from this run's pool. */
  isBodyIntact(source: Buffer, start: number, end: number): boolean {
    const pool = this.#pool;
    let from = this.#bodyAt(this.writer, this.sequence);
    for (let at = start + headerBytes; at < end; from = 0) {
      const length = Math.min(end - at, pool.length - from);
      if (source.compare(pool, from, from + length, at, at + length) !== 0) return false;
      at += length;
    }
    return true;
  }

  #bodyAt(writer: number, sequence: number): number {
    const mixed = Math.imul((sequence | 0) ^ Math.imul(writer + 1, 0x9e37_79b1), 0x85eb_ca6b) >>> 0;
    return mixed % this.#pool.length;
  }
}

/**
 * The number below 2^53 that represents a key of bytes in a history: 32 and 21 bits from two hashes like FNV-1a
 * (Fowler, Noll and Vo), with MurmurHash3's finalizer. `KeyNames` detects the rare case of two keys with the same
 * number.
 */
export function hashKey(bytes: Uint8Array, start: number, end: number): number {
  let low = 0x811c_9dc5 | 0;
  let high = 0x9e37_79b1 | 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!;
    low = Math.imul(low ^ byte, 0x0100_0193);
    high = Math.imul(high ^ byte, 0x85eb_ca6b) + 1;
    high ^= high >>> 15;
  }
  return (finished(high ^ low) >>> 11) * 0x1_0000_0000 + (finished(low) >>> 0);
}

function finished(mixed: number): number {
  let hash = Math.imul(mixed ^ (mixed >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return hash ^ (hash >>> 16);
}

/**
 * The bytes of the keys in a history, by their numbers: for the final reads, for reports, and to detect shared
 * numbers.
 */
export class KeyNames {
  readonly #names = new Map<number, Buffer>();
  /** Numbers of more than one key; such keys cannot be checked. */
  readonly mixed = new Set<number>();

  /** Stores a copy of the key's bytes. */
  note(number: number, bytes: Buffer): void {
    const known = this.#names.get(number);
    if (known === undefined) this.#names.set(number, Buffer.from(bytes));
    else if (!known.equals(bytes)) this.mixed.add(number);
  }

  nameOf(number: number): Buffer | undefined {
    return this.#names.get(number);
  }

  keepOnly(isKept: (number: number) => boolean): void {
    for (const number of this.#names.keys()) if (!isKept(number)) this.#names.delete(number);
  }
}
