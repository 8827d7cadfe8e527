/**
 * Finds the partition responsible for a key. The hash is the SHA-1 of the pair {<<"rkv">>, Key} in Erlang's
 * external term format, so keys land where Riak Core Lite puts them. The responsible partition is the next
 * boundary strictly above the hash. Changing the encoding would move every key, so the ring records its
 * version.
 *
 * For example, key `ping1` is hashed as 83 68 02 | 6d 00000003 "rkv" | 6d 00000005 "ping1". Its SHA-1 starts
 * with 18c = 0001 1000 1100. On a ring of 64, the top six bits are 6, so it belongs to position 7.
 */
import { hash } from 'node:crypto';
import { checkedRingSize } from './identifiers.js';
import { sha1BlockMessageBytesMax, sha1BlockTop } from './sha1-block.js';

/** The version of the key encoding and hash. */
export const hashVersion = 1;

// The encoding of {Bucket, Key}: version 131, a small tuple of 2, then two binaries with 32-bit lengths. The
// bucket is "rkv". These twelve bytes plus the key length fill four words, so the key starts at word 4.
const prefix = Buffer.from([131, 104, 2, 109, 0, 0, 0, 3, 0x72, 0x6b, 0x76, 109]);
const keyWord = 4;
const keyStartBytes = keyWord * 4;
/** The exclusive upper bound of ring points. */
export const pointMax = 2 ** 52;
/** The number of points that share the first 32 bits of a hash. */
const pointsPerTop = 2 ** 20;
const blockKeyBytesMax = sha1BlockMessageBytesMax - keyStartBytes;

export class KeyPlacement {
  readonly ringSize: number;
  /** The second 32 bits of the hash that `topWord` last computed, as a signed number. */
  lowWord = 0;
  readonly #shift: number;
  readonly #mask: number;
  readonly #block = new Int32Array(16);

  /** Throws a RingError if the ring size is invalid. */
  constructor(ringSize: number) {
    this.ringSize = checkedRingSize(ringSize);
    this.#shift = 32 - Math.log2(ringSize);
    this.#mask = ringSize - 1;
    for (let word = 0; word < 3; word++) this.#block[word] = prefix.readInt32BE(word * 4);
  }

  /** Returns the position responsible for the key in `key[start..end)`. */
  position(key: Buffer, start: number, end: number): number {
    const top = end - start <= blockKeyBytesMax ? this.#shortTop(key, start, end) : longTop(key, start, end);
    return this.positionOfTop(top);
  }

  /**
   * Returns the key's point on the ring, which is the first 52 bits of its hash. It does not depend on the
   * members, epoch or ring size. `positionOfPoint` maps it to a partition.
   */
  point(key: Buffer, start: number, end: number): number {
    if (end - start > blockKeyBytesMax) return Number.parseInt(longHash(key, start, end).slice(0, 13), 16);
    const top = this.#shortTop(key, start, end) >>> 0;
    return top * pointsPerTop + (this.#block[15]! >>> 12);
  }

  /**
   * Returns the first 32 bits of the key's hash, unsigned, and stores the next 32, signed, in `lowWord`. This
   * is faster than `point`, which needs floating-point arithmetic.
   */
  topWord(key: Buffer, start: number, end: number): number {
    if (end - start <= blockKeyBytesMax) {
      const top = this.#shortTop(key, start, end);
      this.lowWord = this.#block[15]!;
      return top >>> 0;
    }
    const digits = longHash(key, start, end);
    this.lowWord = Number.parseInt(digits.slice(8, 16), 16) | 0;
    return Number.parseInt(digits.slice(0, 8), 16);
  }

  /** Returns the position responsible for hashes that start with these 32 bits. */
  positionOfTop(top: number): number {
    return ((top >>> this.#shift) + 1) & this.#mask;
  }

  /** Returns the position responsible for a point. */
  positionOfPoint(point: number): number {
    return this.positionOfTop(Math.floor(point / pointsPerTop));
  }

  /** Returns the last point in the same partition as `point`. */
  lastPointOfPartition(point: number): number {
    const span = pointMax / this.ringSize;
    return (Math.floor(point / span) + 1) * span - 1;
  }

  /**
   * Returns the first 32 bits of the hash, signed, for a key of up to 39 bytes, which fits into one SHA-1 block with
   * its prefix.
   */
  #shortTop(key: Buffer, start: number, end: number): number {
    const block = this.#block;
    block[keyWord - 1] = end - start;
    let word = keyWord;
    let at = start;
    for (; at + 3 < end; at += 4) {
      block[word++] = (key[at]! << 24) | (key[at + 1]! << 16) | (key[at + 2]! << 8) | key[at + 3]!;
    }
    let last = 0;
    let shift = 24;
    for (; at < end; at++, shift -= 8) last |= key[at]! << shift;
    block[word++] = last | (0x80 << shift);
    while (word < 15) block[word++] = 0;
    block[15] = (keyStartBytes + end - start) * 8;
    return sha1BlockTop(block);
  }
}

function longTop(key: Buffer, start: number, end: number): number {
  return Number.parseInt(longHash(key, start, end).slice(0, 8), 16);
}

function longHash(key: Buffer, start: number, end: number): string {
  const encoded = Buffer.allocUnsafe(keyStartBytes + end - start);
  prefix.copy(encoded);
  encoded.writeUInt32BE(end - start, prefix.length);
  key.copy(encoded, keyStartBytes, start, end);
  return hash('sha1', encoded, 'hex');
}
