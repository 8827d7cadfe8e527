/**
 * Writes RESP replies into one growing buffer, which its owner sends without a copy. Uses RESP2 until the client selects
 * RESP3; they differ in nulls, maps, sets and texts for people.
 */
import assert from 'node:assert/strict';

const bytesInitial = 4 * 1024;
/** A buffer that grew beyond this for one large reply is released afterwards. */
const bytesKept = 256 * 1024;
/** Room for a type byte, a number of up to 16 digits and a sign, and a line end. */
const headerBytes = 20;
/** Below this length, a loop over bytes is faster than `Buffer.copy`. */
const loopBytesMax = 48;

const CR = 13;
const LF = 10;
const ZERO = 48;
const STAR = 42;
const DOLLAR = 36;
const PERCENT = 37;
const COLON = 58;
const EQUALS = 61;
const GREATER = 62;
const TILDE = 126;
const PLUS = 43;
const MINUS = 45;

export class ReplyWriter {
  /** 2 or 3, as the client selects with HELLO. */
  protocol = 2;
  #buffer: Buffer = nothing;
  #end = 0;

  /** Bytes written since the last release. */
  get length(): number {
    return this.#end;
  }

  /** A view of the replies, or undefined if there are none. Call `release` before writing again. */
  take(): Buffer | undefined {
    return this.#end === 0 ? undefined : this.#buffer.subarray(0, this.#end);
  }

  /** Begins again after `take`, in a new buffer if the last one is still in use. */
  release(bufferIsFree: boolean): void {
    this.#end = 0;
    if (!bufferIsFree || this.#buffer.length > bytesKept) this.#buffer = nothing;
  }

  ok(): void {
    this.#reserve(5);
    const { length } = okReply;
    for (let i = 0; i < length; i++) this.#buffer[this.#end++] = okReply[i]!;
  }

  /** A status line; the text must not contain line ends. */
  status(text: string): void {
    this.#line(PLUS, text);
  }

  /**
   * An error line, for example `ERR syntax error`; line ends in it become blanks, as in Redis. Written in Latin-1, so
   * that a client gets back the same bytes that it sent. Texts with other letters are written in UTF-8: Latin-1 would
   * keep only a part of each letter, which may be a line end.
   */
  error(text: string): void {
    const line = /[\r\n]/.test(text) ? text.replace(/[\r\n]/g, ' ') : text;
    this.#line(MINUS, line, /[\u0100-\uffff]/.test(line) ? 'utf8' : 'latin1');
  }

  integer(value: number): void {
    assert(Number.isSafeInteger(value));
    this.#reserve(headerBytes);
    this.#header(COLON, value);
  }

  /** An integer of 64 bits, in decimal: numbers hold 53 bits exactly. */
  integerText(text: string): void {
    this.#line(COLON, text);
  }

  null(): void {
    this.#reserve(5);
    const reply = this.protocol === 3 ? null3Reply : null2Reply;
    const { length } = reply;
    for (let i = 0; i < length; i++) this.#buffer[this.#end++] = reply[i]!;
  }

  /** A bulk string of `source[start..end)`. */
  bulk(source: Buffer, start: number, end: number): void {
    const count = end - start;
    this.#reserve(headerBytes + count + 2);
    this.#header(DOLLAR, count);
    this.#copy(source, start, end);
    this.#buffer[this.#end++] = CR;
    this.#buffer[this.#end++] = LF;
  }

  /** A null in place of an array, which RESP2 writes differently. */
  nullArray(): void {
    if (this.protocol === 3) this.null();
    else this.#line(STAR, '-1');
  }

  /** A text for people, in UTF-8: a verbatim string in RESP3, a bulk string in RESP2. */
  verbatim(text: string): void {
    if (this.protocol !== 3) {
      this.text(text);
      return;
    }
    const bytes = Buffer.from(`txt:${text}`);
    this.#reserve(headerBytes + bytes.length + 2);
    this.#header(EQUALS, bytes.length);
    this.#copy(bytes, 0, bytes.length);
    this.#buffer[this.#end++] = CR;
    this.#buffer[this.#end++] = LF;
  }

  /** A bulk string of a text in UTF-8. */
  text(text: string): void {
    const bytes = Buffer.from(text);
    this.bulk(bytes, 0, bytes.length);
  }

  /** Begins an array; the next `count` replies are its elements. */
  array(count: number): void {
    this.#reserve(headerBytes);
    this.#header(STAR, count);
  }

  /** Begins a map of `count` pairs of replies; a flat array in RESP2. */
  map(count: number): void {
    this.#reserve(headerBytes);
    if (this.protocol === 3) this.#header(PERCENT, count);
    else this.#header(STAR, 2 * count);
  }

  /** Begins a set of `count` replies; an array in RESP2. */
  set(count: number): void {
    this.#reserve(headerBytes);
    this.#header(this.protocol === 3 ? TILDE : STAR, count);
  }

  /** Begins a message that is no reply; the next `count` replies are its parts. Only in RESP3. */
  push(count: number): void {
    assert(this.protocol === 3, 'push messages need RESP3');
    this.#reserve(headerBytes);
    this.#header(GREATER, count);
  }

  /** Replies that are encoded already. */
  raw(bytes: Buffer, start: number, end: number): void {
    this.#reserve(end - start);
    this.#copy(bytes, start, end);
  }

  #line(type: number, text: string, encoding: 'utf8' | 'latin1' = 'utf8'): void {
    // Never more than three bytes of UTF-8 for one UTF-16 unit.
    this.#reserve(text.length * 3 + 3);
    this.#buffer[this.#end++] = type;
    this.#end += this.#buffer.write(text, this.#end, encoding);
    this.#buffer[this.#end++] = CR;
    this.#buffer[this.#end++] = LF;
  }

  #header(type: number, value: number): void {
    const buffer = this.#buffer;
    let end = this.#end;
    buffer[end++] = type;
    if (value >= 0 && value < 10) {
      buffer[end++] = ZERO + value;
    } else {
      let rest = value;
      if (rest < 0) {
        buffer[end++] = MINUS;
        rest = -rest;
      }
      let digits = 1;
      for (let bound = 10; rest >= bound; bound *= 10) digits++;
      for (let at = end + digits - 1; at >= end; at--) {
        const tenth = Math.floor(rest / 10);
        buffer[at] = ZERO + (rest - tenth * 10);
        rest = tenth;
      }
      end += digits;
    }
    buffer[end++] = CR;
    buffer[end++] = LF;
    this.#end = end;
  }

  #copy(source: Buffer, start: number, end: number): void {
    if (end - start < loopBytesMax) {
      const buffer = this.#buffer;
      let to = this.#end;
      for (let from = start; from < end; from++) buffer[to++] = source[from]!;
      this.#end = to;
    } else {
      this.#end += source.copy(this.#buffer, this.#end, start, end);
    }
  }

  #reserve(bytes: number): void {
    const needed = this.#end + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#buffer.length * 2, bytesInitial));
    this.#buffer.copy(larger, 0, 0, this.#end);
    this.#buffer = larger;
  }
}

const nothing = Buffer.alloc(0);
const okReply = Buffer.from('+OK\r\n');
const null2Reply = Buffer.from('$-1\r\n');
const null3Reply = Buffer.from('_\r\n');
