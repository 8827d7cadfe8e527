// Reads replies in memcached's text protocol from a stream of chunks without building them: what a load generator needs is the
// kind of a reply. Values are skipped in place, or handed over in place. Nothing is allocated per reply.
// The first word of a line says what follows: behind VALUE and VA come as many bytes as the line says; VALUE, STAT and
// the like go on until END; every other line is a reply of its own.

/** The kinds of replies. */
export const reply = {
  /** One or more values. */
  values: 0,
  stored: 1,
  deleted: 2,
  /** END without a value: none of the keys is there. */
  none: 3,
  notFound: 4,
  /** The store is as it was, because a condition was not met: NOT_STORED, EXISTS. */
  unchanged: 5,
  /** Any other success. */
  done: 6,
  /** The server has refused the command. */
  refused: 7,
  /** An error that leaves open whether the command took effect, or a line that is not known. */
  failed: 8,
} as const;
export const replyKinds = Object.keys(reply).length;

/** What a line may be but a reply of its own. */
const value = 16;
const metaValue = 17;
const listed = 18;
const end = 19;

/** The most frequent ones first. */
const words: readonly (readonly [string, number])[] = [
  ['STORED', reply.stored],
  ['VALUE', value],
  ['END', end],
  ['DELETED', reply.deleted],
  ['NOT_FOUND', reply.notFound],
  ['NOT_STORED', reply.unchanged],
  ['EXISTS', reply.unchanged],
  ['TOUCHED', reply.done],
  ['OK', reply.done],
  ['RESET', reply.done],
  ['VERSION', reply.done],
  ['ERROR', reply.refused],
  ['CLIENT_ERROR', reply.refused],
  ['SERVER_ERROR', reply.failed],
  ['HD', reply.done],
  ['MN', reply.done],
  ['ME', reply.done],
  ['EN', reply.notFound],
  ['NF', reply.notFound],
  ['NS', reply.unchanged],
  ['EX', reply.unchanged],
  ['VA', metaValue],
  ['STAT', listed],
  ['ITEM', listed],
  ['PREFIX', listed],
];

interface Word {
  readonly bytes: Buffer;
  readonly text: string;
  readonly kind: number;
}

/** By first byte. */
const wordsOf = Array.from({ length: 256 }, (_, byte) =>
  words
    .filter(([text]) => text.charCodeAt(0) === byte)
    .map(([text, kind]): Word => ({ bytes: Buffer.from(text), text, kind })),
);

/** The known word that `buffer[start..wordEnd)` is. */
function wordAt(buffer: Buffer, start: number, wordEnd: number): Word | undefined {
  const candidates = wordsOf[buffer[start]!]!;
  for (let index = 0; index < candidates.length; index++) {
    const word = candidates[index]!;
    if (word.bytes.length === wordEnd - start && isAt(word.bytes, buffer, start)) return word;
  }
  return undefined;
}

/** A line longer than this is another protocol. */
const lineBytesMax = 64 * 1024;
const LF = 10;
const CR = 13;
const space = 32;

export class ReplyProtocolError extends Error {
  override readonly name = 'ReplyProtocolError';
}

export interface ReplyListener {
  /** A reply of one of the kinds above is complete. */
  onReply(kind: number): void;
  /** A value, before the `onReply` of its reply; the bytes are valid within the call. */
  onValue?: ((source: Buffer, start: number, end: number) => void) | undefined;
  /** A line of statistics. */
  onStatistic?: ((source: Buffer, start: number, end: number) => void) | undefined;
}

export class ReplyReader {
  /** The line of the last reply if it was an error, and otherwise its first word. */
  text = '';
  readonly #listener: ReplyListener;
  /** Bytes of a value (with its CR LF) still to come. */
  #valueBytes = 0;
  /** The reply ends with this value, and not with END. */
  #isLast = false;
  #hasValues = false;
  #hasLines = false;
  /** The beginning of a line that continues in the next chunk. */
  #carried: Buffer = Buffer.alloc(0);
  /** The beginning of a value that does, for `onValue`; with room for all of it. */
  #gathered: Buffer = Buffer.alloc(0);
  #gatheredBytes = 0;

  constructor(listener: ReplyListener) {
    this.#listener = listener;
  }

  /** Forgets a half-read reply; for a new connection. */
  reset(): void {
    this.#valueBytes = 0;
    this.#isLast = false;
    this.#hasValues = false;
    this.#hasLines = false;
    this.#carried = Buffer.alloc(0);
    this.#gatheredBytes = 0;
  }

  /** Reads chunk[0..length). Throws ReplyProtocolError where the bytes are not of this protocol. */
  push(chunk: Buffer, length: number): void {
    let at = this.#carried.length > 0 ? this.#endCarried(chunk, length) : 0;
    while (at < length) {
      if (this.#valueBytes > 0) {
        at += this.#takeValue(chunk, at, length);
        continue;
      }
      // Lines are so short that looking for their end byte by byte is the fastest.
      let lineFeed = at;
      while (lineFeed < length && chunk[lineFeed] !== LF) lineFeed++;
      if (lineFeed === length) {
        this.#carry(Buffer.from(chunk.subarray(at, length)));
        return;
      }
      this.#line(chunk, at, lineFeed - 1);
      at = lineFeed + 1;
    }
  }

  /** Reads the line that began in earlier chunks; gives where the next one begins. */
  #endCarried(chunk: Buffer, length: number): number {
    const lineFeed = chunk.subarray(0, length).indexOf(LF);
    const taken = lineFeed < 0 ? length : lineFeed + 1;
    const line = Buffer.concat([this.#carried, chunk.subarray(0, taken)]);
    if (lineFeed < 0) this.#carry(line);
    else {
      this.#carried = Buffer.alloc(0);
      this.#line(line, 0, line.length - 2);
    }
    return taken;
  }

  #carry(line: Buffer): void {
    if (line.length > lineBytesMax) throw new ReplyProtocolError('a reply line is longer than 64 KiB');
    this.#carried = line;
  }

  /** A line without its CR LF. */
  #line(buffer: Buffer, start: number, lineEnd: number): void {
    if (buffer[lineEnd] !== CR || lineEnd <= start) throw notMemcached(buffer, start, lineEnd);
    let wordEnd = start;
    while (wordEnd < lineEnd && buffer[wordEnd] !== space) wordEnd++;
    const word = wordAt(buffer, start, wordEnd);
    if (word === undefined) {
      const isNumber = isDigits(buffer, start, wordEnd);
      this.text = isNumber ? 'a number' : buffer.toString('latin1', start, lineEnd);
      this.#end(isNumber ? reply.done : reply.failed);
      return;
    }
    this.text = word.text;
    switch (word.kind) {
      case value:
        this.#beginValue(
          buffer,
          afterWord(buffer, afterWord(buffer, wordEnd + 1, lineEnd), lineEnd),
          lineEnd,
        );
        return;
      case metaValue:
        this.#isLast = true;
        this.#beginValue(buffer, wordEnd + 1, lineEnd);
        return;
      case listed:
        this.#hasLines = true;
        this.#listener.onStatistic?.(buffer, start, lineEnd);
        return;
      case end:
        this.#end(this.#hasValues ? reply.values : this.#hasLines ? reply.done : reply.none);
        return;
      default:
        if (word.kind >= reply.refused) this.text = buffer.toString('latin1', start, lineEnd);
        this.#end(word.kind);
    }
  }

  /** A value follows whose size in bytes begins at `at`. */
  #beginValue(buffer: Buffer, at: number, lineEnd: number): void {
    let size = 0;
    let digit = at;
    for (; digit < lineEnd && buffer[digit] !== space; digit++) {
      const number = buffer[digit]! - 48;
      if (number < 0 || number > 9 || digit - at > 14)
        throw new ReplyProtocolError('a value has no valid size');
      size = size * 10 + number;
    }
    if (digit === at) throw new ReplyProtocolError('a value has no valid size');
    this.#valueBytes = size + 2;
  }

  /** Takes what is there of a value, and gives how many bytes that is. */
  #takeValue(chunk: Buffer, at: number, length: number): number {
    const count = Math.min(this.#valueBytes, length - at);
    const isWhole = count === this.#valueBytes;
    if (isWhole && chunk[at + count - 1] !== LF)
      throw new ReplyProtocolError('a value is longer than its size');
    if (this.#listener.onValue !== undefined) this.#handOver(this.#listener.onValue, chunk, at, count);
    this.#valueBytes -= count;
    if (isWhole) {
      this.#hasValues = true;
      if (this.#isLast) this.#end(reply.values);
    }
    return count;
  }

  /** Hands over a value with its last bytes, and keeps them until then. */
  #handOver(onValue: NonNullable<ReplyListener['onValue']>, chunk: Buffer, at: number, count: number): void {
    const isWhole = count === this.#valueBytes;
    if (isWhole && this.#gatheredBytes === 0) {
      onValue(chunk, at, at + count - 2);
      return;
    }
    const size = this.#gatheredBytes + this.#valueBytes;
    if (this.#gathered.length < size) {
      const larger = Buffer.allocUnsafeSlow(size);
      this.#gathered.copy(larger, 0, 0, this.#gatheredBytes);
      this.#gathered = larger;
    }
    this.#gatheredBytes += chunk.copy(this.#gathered, this.#gatheredBytes, at, at + count);
    if (!isWhole) return;
    this.#gatheredBytes = 0;
    onValue(this.#gathered, 0, size - 2);
  }

  #end(kind: number): void {
    this.#hasValues = false;
    this.#hasLines = false;
    this.#isLast = false;
    this.#listener.onReply(kind);
  }
}

function isAt(word: Buffer, buffer: Buffer, start: number): boolean {
  for (let at = 0; at < word.length; at++) if (buffer[start + at] !== word[at]) return false;
  return true;
}

/** The new number of incr and decr, which may have spaces behind it. */
function isDigits(buffer: Buffer, start: number, wordEnd: number): boolean {
  for (let at = start; at < wordEnd; at++) if (buffer[at]! < 48 || buffer[at]! > 57) return false;
  return true;
}

/** Behind the word at `at` and a space. */
function afterWord(buffer: Buffer, at: number, lineEnd: number): number {
  let next = at;
  // Any byte but these may be in a key.
  while (next < lineEnd && buffer[next] !== space) next++;
  return next + 1;
}

function notMemcached(buffer: Buffer, start: number, lineEnd: number): Error {
  const line = JSON.stringify(buffer.toString('latin1', start, Math.min(lineEnd, start + 60)));
  return new ReplyProtocolError(`the reply ${line} is not in the protocol of memcached`);
}
