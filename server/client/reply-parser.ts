/**
 * Parses replies into values for the CLI and other low-volume callers. It allocates an object per value, so
 * the load generator uses its own parser. It supports RESP2 and the RESP3 types that rkv sends. Maps become
 * flat arrays of alternating keys and values, and sets and push messages become arrays.
 */

/** An error reply from the server. The first word of its message is the error code. */
export class ErrorReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * A parsed reply. Bulk strings are Buffers. Simple strings, and integers too large for a number, are strings.
 */
export type Reply = string | number | Buffer | null | ErrorReply | Reply[];

const carriageReturn = 13;
const bufferBytesMin = 64 * 1024;

/** An array whose elements have not all arrived yet. */
interface OpenArray {
  readonly replies: Reply[];
  readonly count: number;
}

/** An incremental parser that reads each byte once, however many chunks a reply spans. */
export class ReplyParser {
  /** Replies are views into this buffer, so parsed bytes are never overwritten. */
  #buffer: Buffer = Buffer.alloc(0);
  #at = 0;
  #end = 0;
  /** Parsing cannot continue until this many bytes are available from `#at`. */
  #needed = 0;
  /** Ordered from outermost to innermost. */
  readonly #open: OpenArray[] = [];

  push(chunk: Buffer): void {
    const rest = this.#end - this.#at;
    if (this.#end + chunk.length > this.#buffer.length) {
      const bytes = Math.max(2 * (rest + chunk.length), this.#needed, bufferBytesMin);
      const larger = Buffer.allocUnsafeSlow(bytes);
      this.#buffer.copy(larger, 0, this.#at, this.#end);
      [this.#buffer, this.#at, this.#end] = [larger, 0, rest];
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  /** Returns the next complete reply, or undefined if more bytes are needed. Throws on invalid input. */
  next(): Reply | undefined {
    while (this.#end - this.#at >= this.#needed) {
      let reply = this.#readOne();
      if (reply === undefined) return undefined;
      for (let last = this.#open.at(-1); last !== undefined; last = this.#open.at(-1)) {
        if (reply !== last) last.replies.push(reply as Reply);
        if (last.replies.length < last.count) break;
        this.#open.pop();
        reply = last.replies;
      }
      if (this.#open.length === 0) return reply as Reply;
    }
    return undefined;
  }

  /**
   * Reads one value or the header of an array. Returns undefined, and consumes nothing, if it is incomplete.
   */
  #readOne(): Reply | OpenArray | undefined {
    // A line contains no carriage return except at its end.
    const lineEnd = this.#buffer.subarray(0, this.#end).indexOf(carriageReturn, this.#at);
    if (lineEnd < 0 || lineEnd + 1 >= this.#end) return undefined;
    const line = this.#buffer.toString('utf8', this.#at, lineEnd);
    const rest = line.slice(1);
    const isBulk = (line[0] === '$' && rest !== '-1') || line[0] === '=';
    const nextAt = lineEnd + 2 + (isBulk ? Number(rest) + 2 : 0);
    if (nextAt > this.#end) {
      this.#needed = nextAt - this.#at;
      return undefined;
    }
    this.#at = nextAt;
    this.#needed = 0;
    return isBulk ? this.#buffer.subarray(lineEnd + 2, nextAt - 2) : this.#lineReply(line[0], rest);
  }

  #lineReply(type: string | undefined, rest: string): Reply | OpenArray {
    switch (type) {
      case '+':
        return rest;
      case '-':
        return new ErrorReply(rest);
      case ':':
        return Number.isSafeInteger(Number(rest)) ? Number(rest) : rest;
      case '$':
      case '_':
        return null;
      case '*':
      case '~':
      case '>':
      case '%': {
        if (rest === '-1') return null;
        const opened: OpenArray = { replies: [], count: Number(rest) * (type === '%' ? 2 : 1) };
        this.#open.push(opened);
        return opened;
      }
      default:
        throw new Error(
          `The server's reply is not valid Redis protocol: ${JSON.stringify(`${type}${rest}`.slice(0, 40))}.`,
        );
    }
  }
}
