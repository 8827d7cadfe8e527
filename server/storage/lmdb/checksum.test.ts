import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { checksum } from './checksum.js';

test('the checksum equals the CRC-32 of node:zlib at every length and alignment', () => {
  const bytes = Buffer.from(Array.from({ length: 400 }, (_, i) => (i * 167 + (i >> 3)) & 255));
  for (let start = 0; start < 9; start++) {
    const ends = Array.from({ length: bytes.length - start + 1 }, (_, length) => start + length);
    expect(ends.map((end) => checksum(bytes, start, end))).toEqual(
      ends.map((end) => crc32(bytes.subarray(start, end)) | 0),
    );
  }
});
