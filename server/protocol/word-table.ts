/** Looks up a word, such as a command or option name, case-insensitively and without creating a string. */
import assert from 'node:assert/strict';

/** What `find` returns for a word that is not in the table. */
export const unknownWord = -1;

export class WordTable {
  /** An open-addressing hash table of word numbers, with -1 for an empty slot. */
  readonly #slots: Int16Array;
  readonly #words: readonly Buffer[];

  /** A word's number is its index in the list. Words must be ASCII. */
  constructor(words: readonly string[]) {
    let size = 16;
    while (size < words.length * 4) size *= 2;
    this.#slots = new Int16Array(size).fill(unknownWord);
    this.#words = words.map((word) => Buffer.from(word.toLowerCase(), 'latin1'));
    this.#words.forEach((word, number) => {
      assert.equal(this.find(word, 0, word.length), unknownWord, `${word} is in the table twice`);
      let slot = hashOf(word, 0, word.length) & (size - 1);
      while (this.#slots[slot] !== unknownWord) slot = (slot + 1) & (size - 1);
      this.#slots[slot] = number;
    });
  }

  /** Returns the number of the word in `bytes[start..end)`, or `unknownWord`. */
  find(bytes: Buffer, start: number, end: number): number {
    const mask = this.#slots.length - 1;
    for (let slot = hashOf(bytes, start, end) & mask; ; slot = (slot + 1) & mask) {
      const number = this.#slots[slot]!;
      if (number === unknownWord || equals(this.#words[number]!, bytes, start, end)) return number;
    }
  }
}

/**
 * Computes a case-insensitive FNV-1a hash of at most the first 32 bytes. That is enough, because no known
 * word is longer.
 */
function hashOf(bytes: Buffer, start: number, end: number): number {
  let hash = 0x811c9dc5;
  const stop = end - start > 32 ? start + 32 : end;
  for (let at = start; at < stop; at++) hash = Math.imul(hash ^ small(bytes[at]!), 0x01000193);
  return hash ^ (hash >>> 15);
}

function equals(word: Buffer, bytes: Buffer, start: number, end: number): boolean {
  if (word.length !== end - start) return false;
  for (let i = 0; i < word.length; i++) if (word[i] !== small(bytes[start + i]!)) return false;
  return true;
}

function small(byte: number): number {
  return byte >= 65 && byte <= 90 ? byte + 32 : byte;
}
