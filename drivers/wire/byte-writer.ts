// Writes requests into a buffer that goes to the socket as it is, without a string or an object per request.
// Short keys and values are copied in whole words, a few bytes too many where the next ones overwrite them: a call of
// Buffer.copy makes an object, and a loop over bytes takes four times as long.
import type { ByteSlots } from '../../bench/driver.js';

/** Small, since a thread may have thousands of connections; a buffer doubles when it is full. */
const initialBytes = 512;
/** Longer ranges are worth a call of Buffer.copy. */
const copiedByWordsMax = 1024;
/** Room behind each request for the words that are copied too many. */
const spareBytes = 16;
const wordBytes = 4;
/** Fewer are faster byte by byte. */
const copiedByBytesMax = 16;
const percent = 0x25;
const hexDigits = '0123456789ABCDEF';
/** By byte: 1 for those that stand for themselves in any part of a URL. */
const unreserved = Uint8Array.from({ length: 256 }, (_, byte) =>
  /[A-Za-z0-9._~-]/.test(String.fromCharCode(byte)) ? 1 : 0,
);

export class ByteWriter {
  buffer: Buffer = Buffer.allocUnsafeSlow(initialBytes);
  view: DataView = viewOf(this.buffer);
  end = 0;

  /** The bytes written since the last call, or undefined when there are none. */
  take(): Buffer | undefined {
    if (this.end === 0) return undefined;
    const written = this.buffer.subarray(0, this.end);
    this.end = 0;
    return written;
  }

  /** The bytes last taken are still in use by the socket: write the next ones elsewhere. */
  renew(): void {
    this.#use(Buffer.allocUnsafeSlow(this.buffer.length));
  }

  /** Makes room for so many bytes; call it before writing through `view`. */
  reserve(bytes: number): void {
    const needed = this.end + bytes + spareBytes;
    if (needed <= this.buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(this.buffer.length * 2, needed));
    this.buffer.copy(larger, 0, 0, this.end);
    this.#use(larger);
  }

  /** Encoded bytes, as they are. */
  raw(bytes: Buffer): void {
    this.reserve(bytes.length);
    if (bytes.length > copiedByBytesMax) this.end += bytes.copy(this.buffer, this.end);
    else for (let at = 0; at < bytes.length; at++) this.buffer[this.end++] = bytes[at]!;
  }

  /** Bytes of a source as they stand in a path or a query: letters, digits and `-._~`, and %XX for all others. */
  percentEncoded(source: Buffer, start: number, end: number): void {
    this.reserve(3 * (end - start));
    for (let at = start; at < end; at++) {
      const byte = source[at]!;
      if (unreserved[byte] === 1) this.buffer[this.end++] = byte;
      else {
        this.buffer[this.end++] = percent;
        this.buffer[this.end++] = hexDigits.charCodeAt(byte >> 4);
        this.buffer[this.end++] = hexDigits.charCodeAt(byte & 15);
      }
    }
  }

  /** Bytes that were encoded once; they must fit into the room. */
  encoded(words: EncodedWords): void {
    const { view } = this;
    let to = this.end;
    // The length in bytes comes first.
    for (let at = 1; at < words.length; at++, to += wordBytes) view.setInt32(to, words[at]!, true);
    this.end += words[0]!;
  }

  /** `count` bytes of a source, from `start` on; they must fit into the room. */
  bytes(source: ViewedSource, start: number, count: number): void {
    const end = start + count;
    if (count > copiedByWordsMax || end + wordBytes > source.buffer.length) {
      this.end += source.buffer.copy(this.buffer, this.end, start, end);
      return;
    }
    const from = source.view;
    const view = this.view;
    let to = this.end;
    let at = start;
    for (const last = end - 4 * wordBytes; at <= last; at += 16, to += 16) {
      view.setInt32(to, from.getInt32(at, true), true);
      view.setInt32(to + 4, from.getInt32(at + 4, true), true);
      view.setInt32(to + 8, from.getInt32(at + 8, true), true);
      view.setInt32(to + 12, from.getInt32(at + 12, true), true);
    }
    for (; at < end; at += wordBytes, to += wordBytes) view.setInt32(to, from.getInt32(at, true), true);
    this.end += count;
  }

  #use(buffer: Buffer): void {
    this.buffer = buffer;
    this.view = viewOf(buffer);
  }
}

/** A buffer that bytes are copied from, and its view: keys come from one buffer and values from one pool mostly. */
export class ViewedSource {
  buffer: Buffer = Buffer.alloc(0);
  view: DataView = viewOf(this.buffer);

  of(buffer: Buffer): this {
    if (buffer !== this.buffer) {
      this.buffer = buffer;
      this.view = viewOf(buffer);
    }
    return this;
  }
}

function viewOf(buffer: Buffer): DataView {
  return new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
}

/** How many bytes there are, and then these as words, lowest byte first. */
export type EncodedWords = Int32Array;

/** Heads of longer arguments are encoded each time: they are rare, and the argument costs more. */
const keptLengthsMax = 4096;
/** An argument has at most this many digits in its length. */
const lengthDigitsMax = 10;

/**
 * The bytes before an argument in a protocol of text: a constant text with the argument's length in it. They are encoded
 * once for each length and kept as words, so that writing them is a few stores.
 */
export class TextHead {
  /** No head is longer, its spare bytes included. */
  readonly bytesMax: number;
  readonly #before: string;
  readonly #after: string;
  readonly #hasLength: boolean;
  /** With room for the usual keys: reading past its end would discard the compiled code. */
  readonly #kept = Array.from({ length: 64 }, (): EncodedWords | undefined => undefined);

  /** The texts before and behind the length of the argument, a character for each byte; or both without a length. */
  constructor(before: string, after: string, hasLength = true) {
    this.#hasLength = hasLength;
    this.#before = before;
    this.#after = after;
    this.bytesMax = before.length + lengthDigitsMax + after.length + wordBytes;
  }

  /** The head before an argument of `argumentBytes`. */
  words(argumentBytes: number): EncodedWords {
    const length = this.#hasLength ? argumentBytes : 0;
    return this.#kept[length] ?? this.#encode(length);
  }

  #encode(argumentBytes: number): EncodedWords {
    const text = Buffer.from(
      `${this.#before}${this.#hasLength ? argumentBytes : ''}${this.#after}`,
      'latin1',
    );
    const padded = Buffer.alloc(Math.ceil(text.length / wordBytes) * wordBytes);
    text.copy(padded);
    const words = new Int32Array(1 + padded.length / wordBytes);
    words[0] = text.length;
    for (let at = 1; at < words.length; at++) words[at] = padded.readInt32LE((at - 1) * wordBytes);
    if (argumentBytes < keptLengthsMax) {
      // Without holes, so that looking one up stays a plain load.
      while (this.#kept.length <= argumentBytes) this.#kept.push(undefined);
      this.#kept[argumentBytes] = words;
    }
    return words;
  }
}

/** Something drawn, and all that stands before it since the last one. */
export interface DrawnPart {
  /** Has the length of the argument in it, where it is the first drawn part of that; then `measured` are all of them. */
  readonly head: TextHead;
  readonly measured: readonly ByteSlots[];
  /** Bytes of the argument that are not drawn. */
  readonly fixedBytes: number;
  readonly slots: ByteSlots;
  readonly source: ViewedSource;
  /** It is written as `percentEncoded` writes it. */
  readonly isPercentEncoded?: boolean;
}

/** A request in a protocol of text, with places for what is drawn. */
export interface TextRequest {
  readonly parts: readonly DrawnPart[];
  /** Behind the last of them. */
  readonly tail: Buffer;
}

/** Writes a request with what was drawn for `ticket`. */
export function writeRequest(writer: ByteWriter, { parts, tail }: TextRequest, ticket: number): void {
  for (const { head, measured, fixedBytes, slots, source, isPercentEncoded } of parts) {
    let argumentBytes = fixedBytes;
    for (const { start, end } of measured) argumentBytes += end[ticket]! - start[ticket]!;
    const start = slots.start[ticket]!;
    const bytes = slots.end[ticket]! - start;
    writer.reserve(head.bytesMax + bytes);
    writer.encoded(head.words(argumentBytes));
    if (isPercentEncoded === true) writer.percentEncoded(slots.buffers[ticket]!, start, start + bytes);
    else writer.bytes(source.of(slots.buffers[ticket]!), start, bytes);
  }
  writer.raw(tail);
}
