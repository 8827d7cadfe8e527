/**
 * A Bloom filter of one partition's key names, which lets an insert skip the search of the table. All bits of
 * a name are in one word, so a lookup costs one cache miss, whereas a search of the table costs about ten.
 *
 * The filter is not stored. It learns new names from puts, and the names that the table had at startup from
 * the first complete scan, such as the one that builds the Merkle tree. Until then it rules out nothing.
 */

/**
 * The filters of all partitions share this many words (8 MiB). About 0.5% of lookups are false positives with
 * 3 million names, 7% with 10 million and 50% with 30 million. Removed names count until the next start.
 */
const wordCount = 2 ** 21;

export function newFilterWords(): Int32Array {
  return new Int32Array(wordCount);
}

export class KeyFilter {
  readonly #words: Int32Array;
  /** Gives a name different words in different partitions, because a node may hold several replicas of a key. */
  readonly #salt: number;
  #isComplete: boolean;
  /** Scans have added all of the table's names up to this one. */
  #scannedTo: string | undefined;

  /** The length of `words` must be a power of two. */
  constructor(words: Int32Array, position: number, isTableEmpty: boolean) {
    this.#words = words;
    this.#salt = Math.imul(position, goldenRatio);
    this.#isComplete = isTableEmpty;
  }

  add(hash: number): void {
    this.#words[this.#wordOf(hash)]! |= bitsOf(hash);
  }

  /** Returns false only if the partition has no record for the name with this hash. */
  mayHave(hash: number): boolean {
    return !this.#isComplete || (~this.#words[this.#wordOf(hash)]! & bitsOf(hash)) === 0;
  }

  /** Whether a scan that starts after this name, or at the beginning, extends the scanned names without a gap. */
  learnsFrom(after: string | undefined): boolean {
    if (this.#isComplete) return false;
    return after === undefined || (this.#scannedTo !== undefined && after <= this.#scannedTo);
  }

  /** Adds the next table entry of a scan that `learnsFrom` has accepted. */
  addScanned(name: string, hash: number): void {
    this.add(hash);
    if (this.#scannedTo === undefined || name > this.#scannedTo) this.#scannedTo = name;
  }

  /** Records that a scan that `learnsFrom` has accepted reached the end of the table. */
  endScan(): void {
    this.#isComplete = true;
  }

  #wordOf(hash: number): number {
    return (hash ^ this.#salt) & (this.#words.length - 1);
  }
}

/** Multiplying by 2^32 divided by the golden ratio mixes all bits of a number into the high bits. */
const goldenRatio = 0x9e3779b9 | 0;

/**
 * Chooses up to four bits of a word. They depend on the high half of the hash, because the names in one word
 * share the low bits. A shift uses only the low five bits of its count.
 */
function bitsOf(hash: number): number {
  const mixed = Math.imul(hash >>> 16, goldenRatio);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12));
}
