/**
 * The keys for which a client has conditional updates in flight. An update takes a detour through the key's
 * coordinator, so a later plain command of the same pipeline would overtake it, and has to wait instead.
 */
import type { ByteRange } from '../byte-range.js';
import { hashKey } from '../storage/key-table.js';

export class PendingUpdates {
  /** The number of updates by hash of the key. A collision only makes a command wait needlessly. */
  readonly #counts = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  /** Returns the number to pass to `end`. */
  begin(key: ByteRange): number {
    const hash = hashOf(key);
    this.#counts.set(hash, (this.#counts.get(hash) ?? 0) + 1);
    return hash;
  }

  end(hash: number): void {
    const count = this.#counts.get(hash)!;
    if (count === 1) this.#counts.delete(hash);
    else this.#counts.set(hash, count - 1);
  }

  has(key: ByteRange): boolean {
    return this.#counts.has(hashOf(key));
  }
}

/** Returns a small integer, which a map stores without allocating. */
function hashOf({ bytes, start, end }: ByteRange): number {
  return hashKey(bytes, start, end, 0, 0) >> 2;
}
