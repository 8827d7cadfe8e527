/**
 * Decides which operations a nearly full disk can still take.
 *
 * Every operation is written twice, first to the log and then to the table. A store that let its log fill the disk could
 * never run a checkpoint, and so could never free space again. The budget therefore rejects new values while the disk
 * still has space for everything that was accepted, plus a reserve that only deletes may use.
 */

/** How an operation changes the size of the table. */
export type Growth =
  /** Removes a record, or replaces it with a tombstone. */
  | 'shrinks'
  /** Adds a tombstone for a key that has no record. */
  | 'tombstone'
  | 'value';

export interface DiskBudgetOptions {
  readonly diskBytes: number;
  /** Returns the space left for the table: free space on the disk, plus free pages inside the table's file. */
  availableBytes(): number;
  /** Returns the size of the accepted operations that are not in the table yet. */
  pendingBytes(): number;
  onChange(isFull: boolean): void;
}

const mebibyte = 2 ** 20;
const reserveBytesMin = 4 * mebibyte;
const reserveBytesMax = 64 * mebibyte;
/** In the worst case a record takes twice its size in the table, because pages may be half empty. */
const tableFactor = 2;
/** The write that crosses the limit may take this much of the reserve, so that the store ends up reported as full. */
const overdraftBytes = mebibyte;
/** A full store accepts values again once this much is free. The gap keeps the health check from flapping. */
const resumeBytes = mebibyte / 4;
/** The disk is measured again after this many bytes, because other programs may be filling it too. */
const measureEveryBytes = 4 * mebibyte;
const checkpointBytesMin = mebibyte / 4;

export class DiskBudget {
  readonly reserveBytes: number;
  readonly #options: DiskBudgetOptions;
  #isFull = false;
  /** Estimated space left for new values. It is negative while the reserve is in use. */
  #marginBytes = 0;
  /** Operations may use this much before the disk is measured again. */
  #creditBytes = 0;

  constructor(options: DiskBudgetOptions) {
    this.#options = options;
    this.reserveBytes = Math.min(Math.max(options.diskBytes / 16, reserveBytesMin), reserveBytesMax);
  }

  /** Whether new values are rejected. */
  get isFull(): boolean {
    return this.#isFull;
  }

  /** The most that the log should collect between two checkpoints. It shrinks as the disk fills up. */
  get checkpointBytes(): number {
    return Math.max(this.#marginBytes / 4, checkpointBytesMin);
  }

  /** The fast path: charges an operation and returns true if there is clearly enough space for it. */
  tryCharge(bytes: number): boolean {
    const cost = costOf(bytes);
    if (cost > this.#creditBytes) return false;
    this.#creditBytes -= cost;
    return true;
  }

  /** Measures the disk, and returns whether it can take the operation. */
  admits(bytes: number, growth: Growth): boolean {
    this.measure();
    this.#creditBytes -= costOf(bytes);
    const marginAfter = this.#marginBytes - costOf(bytes);
    if (growth === 'shrinks') return true;
    if (growth === 'tombstone') return marginAfter >= -this.reserveBytes / 2;
    return !this.#isFull && marginAfter >= -overdraftBytes;
  }

  measure(): void {
    const { availableBytes, pendingBytes, onChange } = this.#options;
    this.#marginBytes = availableBytes() - tableFactor * pendingBytes() - this.reserveBytes;
    const wasFull = this.#isFull;
    this.#isFull = this.#marginBytes < (wasFull ? resumeBytes : 0);
    this.#creditBytes = this.#isFull ? 0 : Math.min(this.#marginBytes, measureEveryBytes);
    if (this.#isFull !== wasFull) onChange(this.#isFull);
  }
}

/** The disk space that an operation takes in the log and in the table together. */
function costOf(bytes: number): number {
  return (1 + tableFactor) * bytes;
}
