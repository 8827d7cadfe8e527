/**
 * A range of bytes within a larger buffer. Keys and values are passed from the socket to the storage as
 * ranges to avoid copying. The code that created a range reuses it for the next key or value, so copy
 * anything you need to keep.
 */
export interface ByteRange {
  bytes: Buffer;
  start: number;
  end: number;
}

/** Creates an empty range for the caller to fill in. */
export function emptyRange(): ByteRange {
  return { bytes: nothing, start: 0, end: 0 };
}

/** Returns a range that covers the whole buffer. */
export function rangeOf(bytes: Buffer): ByteRange {
  return { bytes, start: 0, end: bytes.length };
}

const nothing = Buffer.alloc(0);

/** Byte and word views of the same memory. */
export interface WordMemory {
  readonly bytes: Buffer;
  readonly words: Int32Array;
}
