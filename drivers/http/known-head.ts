// The head of the last HTTP reply, and what it said. Most servers send the same head until their Date changes, and comparing
// it takes a quarter of the steps of reading it.
import { ViewedSource } from '../wire/byte-writer.js';

const headBytesMax = 1024;

export class KnownHead {
  /** Bytes of the head, with its empty line; 0 while there is none. */
  length = 0;
  status = 0;
  isLast = false;
  isHtml = false;
  isChunked = false;
  location = '';
  keepAliveSeconds = 0;
  contentLength = 0;
  /** The last word overlaps the one before it, where the length is no multiple of four. */
  readonly #words = new Int32Array(headBytesMax / 4);
  readonly #source = new ViewedSource();

  /** Keeps `bytes[0..length)`, unless that is too long. The caller sets the fields. */
  keep(bytes: Buffer, length: number): void {
    this.length = length > headBytesMax ? 0 : length;
    const { view } = this.#source.of(bytes);
    for (let at = 0; at < this.length; at += 4)
      this.#words[at >> 2] = view.getInt32(Math.min(at, length - 4), true);
  }

  /** Whether `bytes[0..length)` begin with this head. */
  begins(bytes: Buffer, length: number): boolean {
    const end = this.length;
    if (end === 0 || end > length) return false;
    const { view } = this.#source.of(bytes);
    for (let at = 0; at < end; at += 4)
      if (this.#words[at >> 2] !== view.getInt32(Math.min(at, end - 4), true)) return false;
    return true;
  }
}
