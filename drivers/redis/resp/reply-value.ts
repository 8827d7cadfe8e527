// Parses RESP replies into values, for the few queries that a driver makes outside the load. The load uses
// reply-reader.ts, which builds no values.
import { textOfBytes } from '../../../bench/workload/custom-commands/raw-bytes.js';
import { ReplyProtocolError } from './reply-reader.js';

/** A map is represented as a list of alternating keys and values. */
export type ReplyValue = string | number | null | ErrorReply | readonly ReplyValue[];

export class ErrorReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * The maximum size of a reply. For comparison, a slot map with 16384 ranges of three nodes each is about 4
 * MB.
 */
const unreadBytesMax = 64 * 1024 * 1024;
const depthMax = 32;
const incomplete = Symbol('incomplete');

export class ReplyValueReader {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;

  /**
   * Appends bytes and returns the replies that are now complete. Throws `ReplyProtocolError` if the bytes are
   * not RESP.
   */
  push(chunk: Buffer): ReplyValue[] {
    this.#bytes = Buffer.concat([this.#bytes, chunk]);
    const values: ReplyValue[] = [];
    for (;;) {
      this.#at = 0;
      const value = this.#bytes.length === 0 ? incomplete : this.#value(0);
      if (value === incomplete) break;
      values.push(value);
      this.#bytes = this.#bytes.subarray(this.#at);
    }
    if (this.#bytes.length > unreadBytesMax) throw new ReplyProtocolError('a reply is longer than 64 MiB');
    return values;
  }

  #value(depth: number): ReplyValue | typeof incomplete {
    const lineEnd = this.#bytes.indexOf('\r\n', this.#at);
    if (lineEnd < 0) return incomplete;
    const type = String.fromCharCode(this.#bytes[this.#at]!);
    const text = this.#bytes.toString('utf8', this.#at + 1, lineEnd);
    this.#at = lineEnd + 2;
    switch (type) {
      case '+':
      case '#':
      case ',':
      case '(':
        return text;
      case ':':
        return Number(text);
      case '-':
        return new ErrorReply(text);
      case '_':
        return null;
      case '$':
      case '=':
        return this.#string(lengthOf(text));
      case '*':
      case '~':
        return this.#list(lengthOf(text), depth);
      case '%':
        return this.#list(2 * lengthOf(text), depth);
      default:
        throw new ReplyProtocolError(`a reply begins with "${type}", which is not RESP`);
    }
  }

  #string(bytes: number): string | null | typeof incomplete {
    if (bytes < 0) return null;
    const start = this.#at;
    this.#at += bytes + 2;
    return this.#at > this.#bytes.length
      ? incomplete
      : textOfBytes(this.#bytes.subarray(start, start + bytes));
  }

  #list(length: number, depth: number): ReplyValue | typeof incomplete {
    if (length < 0) return null;
    if (depth >= depthMax) throw new ReplyProtocolError('a reply is nested too deeply');
    const values: ReplyValue[] = [];
    for (let i = 0; i < length; i++) {
      const value = this.#value(depth + 1);
      if (value === incomplete) return incomplete;
      values.push(value);
    }
    return values;
  }
}

function lengthOf(text: string): number {
  if (!/^-?\d{1,15}$/.test(text)) throw new ReplyProtocolError('a reply has no valid length');
  return Number(text);
}
