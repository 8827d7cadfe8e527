// Commands of memcached's text protocol, as the driver has them and as users write them: `set {key} 0 60 {value}`. A value is the
// last word, and its length, which the protocol wants before it, is written by the driver.
import type { TextRequest } from '../wire/byte-writer.js';
import {
  bytesOf,
  isAllowed,
  type MeasuredWord,
  measured,
  RequestBuilder,
  type RequestWord,
  textOf,
} from '../wire/request-builder.js';

export interface MemcachedCommand {
  readonly words: readonly RequestWord[];
  readonly request: TextRequest;
  /** Words with drawn parts, which must be words when they are sent; a value may have any bytes. */
  readonly drawnWords: readonly MeasuredWord[];
  /** What the command stores. */
  readonly item: { readonly key: MeasuredWord; readonly value: MeasuredWord } | undefined;
}

/** Of keys, and so of any word. */
export const wordBytesMax = 250;
/** By byte: 1 for those that may be in a key. */
const wordBytes = Uint8Array.from({ length: 256 }, (_, byte) => (byte > 32 && byte !== 127 ? 1 : 0));

/** Commands with a value: how they are written, and which word the length of the value stands before. */
const storing: Readonly<Record<string, { example: string; words?: number; lengthAt: number }>> = {
  set: { example: 'set {key} 0 60 {value}', words: 5, lengthAt: 4 },
  add: { example: 'add {key} 0 60 {value}', words: 5, lengthAt: 4 },
  replace: { example: 'replace {key} 0 60 {value}', words: 5, lengthAt: 4 },
  append: { example: 'append {key} 0 0 {value}', words: 5, lengthAt: 4 },
  prepend: { example: 'prepend {key} 0 0 {value}', words: 5, lengthAt: 4 },
  cas: { example: 'cas {key} 0 60 1 {value}', words: 6, lengthAt: 4 },
  ms: { example: 'ms {key} T60 {value}', lengthAt: 2 },
};

const others = 'get gets gat gats touch delete incr decr mg md ma me mn flush_all stats version'.split(' ');

/** The command of a user. Throws an error of one sentence where the protocol has no such command. */
export function memcachedCommand(words: readonly RequestWord[]): MemcachedCommand {
  const name = textOf(words[0]!) ?? '';
  const stores = Object.hasOwn(storing, name) ? storing[name] : undefined;
  const line = stores === undefined ? words : words.slice(0, -1);
  if (stores === undefined && !others.includes(name)) {
    const known = [...Object.keys(storing), ...others].join(', ');
    throw new Error(`memcached has no command "${name}" that a load can consist of; it has ${known}`);
  }
  const texts = line.map(textOf);
  const wrong = texts.find((text) => text !== undefined && !isWord(text));
  if (wrong !== undefined)
    throw new Error(
      `"${wrong}" in the command ${name} is no word of memcached: these have 1 to ${wordBytesMax} bytes without spaces`,
    );
  if (texts.at(-1) === 'noreply' || (/^m[gsdan]$/.test(name) && texts.includes('q', 1)))
    throw new Error(
      `the command ${name} asks for no reply, which is what rkv waits for and measures; leave out ${texts.at(-1) === 'noreply' ? 'noreply' : 'the flag q'}`,
    );
  if (stores === undefined) return { words, ...build(line, undefined, 0) };
  if (words.length < 3 || (stores.words !== undefined && words.length !== stores.words))
    throw new Error(
      `the command ${name} is written as ${stores.example}: its last word is the value, whose length rkv adds itself`,
    );
  return { words, ...build(line, words.at(-1), stores.lengthAt) };
}

function isWord(text: string): boolean {
  return isKey(Buffer.from(text), 0, Buffer.byteLength(text));
}

/** Whether `count` bytes from `start` on may be a key, and so any word. */
export function isKey(bytes: Buffer, start: number, count: number): boolean {
  if (count === 0 || count > wordBytesMax) return false;
  for (let at = start; at < start + count; at++) if (wordBytes[bytes[at]!] === 0) return false;
  return true;
}

function build(
  line: readonly RequestWord[],
  value: RequestWord | undefined,
  lengthAt: number,
): Omit<MemcachedCommand, 'words'> {
  const builder = new RequestBuilder();
  for (const [index, word] of line.entries()) {
    if (value !== undefined && index === lengthAt) builder.text(' ').length(value);
    builder.text(index === 0 ? '' : ' ').word(word);
  }
  if (value !== undefined) {
    if (lengthAt >= line.length) builder.text(' ').length(value);
    builder.text('\r\n').word(value);
  }
  return {
    request: builder.text('\r\n').build(),
    drawnWords: line.map(measured).filter(({ drawn }) => drawn.length > 0),
    item: value && { key: measured(line[1]!), value: measured(value) },
  };
}

/** Whether all drawn words of `ticket` are words: none is empty, too long, or has a space or a line end in it. */
export function hasWords({ drawnWords }: MemcachedCommand, ticket: number): boolean {
  for (const word of drawnWords) {
    const bytes = bytesOf(word, ticket);
    if (bytes === 0 || bytes > wordBytesMax || !isAllowed(word, wordBytes, ticket)) return false;
  }
  return true;
}
