// Lets the text of a command carry bytes that are not valid UTF-8. Such a byte is stored as the lone surrogate U+DC00 + byte,
// which no real text contains (Python calls this "surrogateescape"). Commands thus remain strings, and survive JSON.
import { isUtf8 } from 'node:buffer';

const firstSurrogate = 0xdc00;
const escapedByte = /([\udc00-\udcff])/u;

/** Returns the character that stands for one raw byte. */
export function escapeByte(byte: number): string {
  return String.fromCharCode(firstSurrogate + byte);
}

/** Encodes command text as UTF-8, restoring raw bytes. */
export function bytesOfText(text: string): Buffer {
  const pieces = text.split(escapedByte);
  return Buffer.concat(
    pieces.map((piece, at) => (at % 2 === 0 ? Buffer.from(piece) : Buffer.of(piece.charCodeAt(0) & 0xff))),
  );
}

/** Decodes any bytes into command text. It is the inverse of `bytesOfText`. */
export function textOfBytes(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString('latin1').replace(/[\x80-\xff]/g, (byte) => escapeByte(byte.charCodeAt(0)));
}
