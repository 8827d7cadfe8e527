// Splits the bytes of a consumer's connection into RESP2 replies. A reply is flattened to the positions of its bulk
// strings, so that reading a message allocates nothing.
import { ReplyProtocolError } from '../resp/reply-reader.js';

/** One reply. It is valid only during the call that receives it. */
export interface Frame {
  bytes: Buffer;
  /** The number of bulk strings, at any depth, and the start and end of each. */
  strings: number;
  readonly bounds: number[];
  isArray: boolean;
  error: string | undefined;
}

const [bulk, array, error, simple, integer, minus, zero, cr] = Buffer.from('$*-+:-0\r');
const frameBytesMax = 1024 * 1024 * 1024;
const incomplete = -1;

export class RespFrameReader {
  readonly #onFrame: (frame: Frame) => void;
  readonly #frame: Frame = {
    bytes: Buffer.alloc(0),
    strings: 0,
    bounds: [],
    isArray: false,
    error: undefined,
  };
  /** The beginning of a reply whose rest has not arrived. */
  #kept: Buffer = Buffer.alloc(0);
  #keptBytes = 0;

  constructor(onFrame: (frame: Frame) => void) {
    this.#onFrame = onFrame;
  }

  /** Throws `ReplyProtocolError` if the bytes are not RESP2. */
  push(chunk: Buffer, length: number): void {
    const isContinued = this.#keptBytes > 0;
    if (isContinued) this.#keep(chunk, 0, length);
    const bytes = isContinued ? this.#kept : chunk;
    const end = isContinued ? this.#keptBytes : length;
    let at = 0;
    for (let next = this.#scan(bytes, at, end); next !== incomplete; next = this.#scan(bytes, at, end)) {
      at = next;
      this.#onFrame(this.#frame);
    }
    if (isContinued && at === 0) return;
    this.#keptBytes = 0;
    if (at < end) this.#keep(bytes, at, end);
  }

  #keep(bytes: Buffer, start: number, end: number): void {
    const needed = this.#keptBytes + end - start;
    if (needed > frameBytesMax) throw new ReplyProtocolError('a reply is longer than 1 GiB');
    if (needed > this.#kept.length) {
      const larger = Buffer.allocUnsafe(2 * needed);
      this.#kept.copy(larger, 0, 0, this.#keptBytes);
      this.#kept = larger;
    }
    this.#keptBytes += bytes.copy(this.#kept, this.#keptBytes, start, end);
  }

  /** Returns the end of the reply that begins at `start`. */
  #scan(bytes: Buffer, start: number, end: number): number {
    const frame = this.#frame;
    frame.bytes = bytes;
    frame.strings = 0;
    frame.isArray = bytes[start] === array;
    frame.error = undefined;
    let at = start;
    for (let left = 1; left > 0; left--) {
      let lineEnd = at;
      while (lineEnd < end && bytes[lineEnd] !== cr) lineEnd++;
      if (lineEnd + 2 > end) return incomplete;
      const type = bytes[at];
      const length = type === bulk || type === array ? lengthOf(bytes, at + 1, lineEnd) : -1;
      if (type === error) frame.error = bytes.toString('utf8', at + 1, lineEnd);
      else if (type !== bulk && type !== array && type !== simple && type !== integer)
        throw new ReplyProtocolError('a reply is not RESP');
      at = lineEnd + 2;
      if (length < 0) continue;
      if (type === array) left += length;
      else {
        frame.bounds[2 * frame.strings] = at;
        frame.bounds[2 * frame.strings++ + 1] = at + length;
        at += length + 2;
      }
    }
    return at > end ? incomplete : at;
  }
}

function lengthOf(bytes: Buffer, start: number, end: number): number {
  if (bytes[start] === minus) return -1;
  let length = 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at]! - zero!;
    if (digit < 0 || digit > 9) throw new ReplyProtocolError('a reply has no valid length');
    length = 10 * length + digit;
  }
  return length;
}
