/**
 * Text of files that people bring, as editors, shells and spreadsheets save it: UTF-8 with a byte-order mark or without,
 * and UTF-16. Any other code page is refused with the place, since its letters can only be guessed. The message never
 * shows the text, which may be a password. Files are read by the callers.
 */
import { isUtf8 } from 'node:buffer';

/** The message continues a sentence that begins with the file's name: "is not text in UTF-8: ...". */
export class TextEncodingError extends Error {
  override readonly name = 'TextEncodingError';
  /** From 1; undefined if the whole file is in another encoding. */
  readonly line: number | undefined;

  constructor(message: string, line?: number) {
    super(message);
    this.line = line;
  }
}

/** The text without its byte-order mark; line ends stay as they are. Throws TextEncodingError. */
export function decodeText(bytes: Buffer): string {
  const utf8 = withoutMark(bytes, utf16WithoutMark(bytes));
  if (!isUtf8(utf8)) throw foreignByte(utf8);
  return utf8.toString('utf8');
}

/**
 * The bytes of a file whose content may be anything, such as keys or a certificate: only a byte-order mark says that it is
 * text, which becomes UTF-8 without the mark. Throws TextEncodingError if the text behind the mark is broken.
 */
export function decodeMarked(bytes: Buffer): Buffer {
  return withoutMark(bytes, undefined);
}

/** A secret alone in a file, without the line ends behind it. Throws TextEncodingError. */
export function decodeSecret(bytes: Buffer): string {
  return decodeText(bytes).replace(/[\r\n]+$/, '');
}

type Utf16 = 'utf-16le' | 'utf-16be';

const marks: readonly (readonly [mark: Buffer, encoding: 'utf-8' | 'utf-32' | Utf16])[] = [
  [Buffer.from([0xef, 0xbb, 0xbf]), 'utf-8'],
  // It begins like that of UTF-16, and so comes first.
  [Buffer.from([0xff, 0xfe, 0, 0]), 'utf-32'],
  [Buffer.from([0, 0, 0xfe, 0xff]), 'utf-32'],
  [Buffer.from([0xff, 0xfe]), 'utf-16le'],
  [Buffer.from([0xfe, 0xff]), 'utf-16be'],
];

/** UTF-8 from whatever the mark names, or else from `otherwise`; unchanged if neither is there. */
function withoutMark(bytes: Buffer, otherwise: Utf16 | undefined): Buffer {
  const [mark, encoding] = marks.find(([start]) => bytes.subarray(0, start.length).equals(start)) ?? [];
  const content = bytes.subarray(mark?.length ?? 0);
  if (encoding === 'utf-8') return content;
  if (encoding === 'utf-32') throw new TextEncodingError('is text in UTF-32; save it as UTF-8');
  const utf16 = encoding ?? otherwise;
  if (utf16 === undefined) return content;
  try {
    return Buffer.from(new TextDecoder(utf16, { fatal: true, ignoreBOM: true }).decode(content));
  } catch {
    throw new TextEncodingError('begins as text in UTF-16, and a part of it is not; save it as UTF-8');
  }
}

/** Bytes that are enough to recognize UTF-16 by. */
const sampleBytes = 4096;

/**
 * Some tools write UTF-16 without a mark. Text has no zero bytes in UTF-8, while in UTF-16 every other byte of ASCII is
 * zero.
 */
function utf16WithoutMark(bytes: Buffer): Utf16 | undefined {
  const sample = bytes.subarray(0, sampleBytes);
  const zeros = [0, 0];
  for (let at = sample.indexOf(0); at >= 0; at = sample.indexOf(0, at + 1)) zeros[at % 2]!++;
  const [even = 0, odd = 0] = zeros;
  const isLikely = bytes.length % 2 === 0 && even + odd > 0 && even + odd >= sample.length / 4;
  if (!isLikely || (even > 0 && odd > 0)) return undefined;
  return odd > 0 ? 'utf-16le' : 'utf-16be';
}

/** Names the first byte that UTF-8 does not have there. */
function foreignByte(bytes: Buffer): TextEncodingError {
  const newline = 0x0a;
  for (let line = 1, start = 0; ; line++) {
    const found = bytes.indexOf(newline, start);
    const text = bytes.subarray(start, found < 0 ? bytes.length : found);
    if (!isUtf8(text)) {
      const byte = text[firstForeign(text)]!.toString(16).toUpperCase();
      return new TextEncodingError(
        `is not text in UTF-8: line ${line} has the byte ${byte}, perhaps a letter of Windows-1252 or another code page; save the file as UTF-8`,
        line,
      );
    }
    start = found + 1;
  }
}

function firstForeign(line: Buffer): number {
  for (let at = 0; ; ) {
    const sizes = line[at]! < 0x80 ? [1] : [2, 3, 4];
    const size = sizes.find((bytes) => isUtf8(line.subarray(at, at + bytes)) && at + bytes <= line.length);
    if (size === undefined) return at;
    at += size;
  }
}
