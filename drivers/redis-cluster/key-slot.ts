// The slot of a key in a Redis Cluster: CRC16 of the key modulo 16384, or of its hash tag, the part between the first `{` and the
// next `}`, so that keys with the same tag share a slot. See the Redis Cluster specification, "Key distribution model".
import { bytesOfText } from '../../bench/commands/raw-bytes.js';

export const slotCount = 16_384;

const openBrace = 0x7b;
const closeBrace = 0x7d;
/** CRC-16/XMODEM. */
const polynomial = 0x1021;

const table = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ polynomial : crc << 1;
  return crc & 0xffff;
});

/** The slot of the key `bytes[start..end)`. */
export function keySlot(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!;
    if (byte === openBrace) return taggedSlot(bytes, { start, open: at, end });
    crc = ((crc << 8) & 0xffff) ^ table[(crc >> 8) ^ byte]!;
  }
  return crc & (slotCount - 1);
}

/** The slot of a key with a first `{` at `open`. A tag that is empty or never ends is none. */
function taggedSlot(
  bytes: Uint8Array,
  { start, open, end }: { start: number; open: number; end: number },
): number {
  let close = open + 1;
  while (close < end && bytes[close] !== closeBrace) close++;
  const hasTag = close < end && close > open + 1;
  return hasTag
    ? crc16(bytes, open + 1, close) & (slotCount - 1)
    : crc16(bytes, start, end) & (slotCount - 1);
}

function crc16(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  for (let at = start; at < end; at++) crc = ((crc << 8) & 0xffff) ^ table[(crc >> 8) ^ bytes[at]!]!;
  return crc;
}

/** The slot of a text. */
export function slotOfText(key: string): number {
  const bytes = bytesOfText(key);
  return keySlot(bytes, 0, bytes.length);
}
