/** The CRC-32 of a range of bytes, which protects each record on disk. */
import { crc32 } from 'node:zlib';

/** A call to node:zlib costs as much as this many bytes in JavaScript, and allocates a view of the range. */
const inJavaScriptBytesMax = 256;
const polynomial = 0xedb88320;

/** Entry `256 * n + byte` is the remainder of that byte followed by `n` zero bytes ("slicing by 8"). */
const remainders = new Int32Array(8 * 256);
for (let entry = 0; entry < remainders.length; entry++) {
  let remainder = entry < 256 ? entry : remainders[entry - 256]!;
  for (let bit = 0; bit < 8; bit++) remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  remainders[entry] = remainder;
}

/** Returns the CRC-32 of `bytes[start..end)` as a signed number, which V8 can store without allocating. */
export function checksum(bytes: Buffer, start: number, end: number): number {
  if (end - start > inJavaScriptBytesMax) return crc32(bytes.subarray(start, end)) | 0;
  const table = remainders;
  let crc = -1;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    crc =
      table[7 * 256 + ((crc ^ bytes[at]!) & 255)]! ^
      table[6 * 256 + (((crc >>> 8) ^ bytes[at + 1]!) & 255)]! ^
      table[5 * 256 + (((crc >>> 16) ^ bytes[at + 2]!) & 255)]! ^
      table[4 * 256 + ((crc >>> 24) ^ bytes[at + 3]!)]! ^
      table[3 * 256 + bytes[at + 4]!]! ^
      table[2 * 256 + bytes[at + 5]!]! ^
      table[256 + bytes[at + 6]!]! ^
      table[bytes[at + 7]!]!;
  }
  for (; at < end; at++) crc = table[(crc ^ bytes[at]!) & 255]! ^ (crc >>> 8);
  return ~crc;
}
