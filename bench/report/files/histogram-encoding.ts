// Encodes histograms in HdrHistogram's compressed V2 format, in Base64. The encoder in hdr-histogram-js
// visits every counter, which takes milliseconds per window. This one visits only the non-empty counters.
import { deflateSync, inflateSync } from 'node:zlib';
import type { LatencyHistogram } from '../../statistics/index.js';

const plainCookie = 0x1c84_9313;
const compressedCookie = 0x1c84_9314;
const headBytes = 40;
const significantDigits = 3;
/** The maximum encoded size of one run of empty counters plus one count. */
const counterBytesMax = 3 + 8;
/**
 * Small zlib buffers. With its default settings, zlib would clear 256 KiB of memory to compress a few hundred
 * bytes.
 */
const smallInput = { windowBits: 11, memLevel: 4, chunkSize: 2048 };

export function encodeHistogram(histogram: LatencyHistogram): string {
  const { indexes, counts } = histogram.counters();
  const plain = Buffer.alloc(headBytes + indexes.length * counterBytesMax);
  let end = headBytes;
  let next = 0;
  // Numbers are ZigZag encoded: a count n as 2n, and a gap of n empty counters, which is -n, as 2n - 1.
  for (let i = 0; i < indexes.length; i++) {
    const index = indexes[i]!;
    if (index > next) end = writeVarint(plain, end, index === next + 1 ? 0 : 2 * (index - next) - 1);
    end = writeVarint(plain, end, 2 * counts[index]!);
    next = index + 1;
  }
  plain.writeUInt32BE(plainCookie, 0);
  plain.writeUInt32BE(end - headBytes, 4);
  plain.writeUInt32BE(significantDigits, 12);
  // Write the lowest and highest trackable value (64 bits each), and the integer-to-double conversion ratio.
  plain.writeUInt32BE(1, 20);
  plain.writeUInt32BE(histogram.coveredUs, 28);
  plain.writeDoubleBE(1, 32);
  const compressed = deflateSync(plain.subarray(0, end), smallInput);
  const head = Buffer.alloc(8);
  head.writeUInt32BE(compressedCookie, 0);
  head.writeUInt32BE(compressed.length, 4);
  return Buffer.concat([head, compressed]).toString('base64');
}

/**
 * Calls `visit` for each non-empty counter in ascending order, without building a histogram. Throws unless
 * the histogram has rkv's layout (three significant digits, lowest value 1).
 */
export function visitCounters(encoded: string, visit: (index: number, count: number) => void): void {
  const plain = inflateSync(Buffer.from(encoded, 'base64').subarray(8), { chunkSize: 4096 });
  const isOwn =
    plain.readUInt32BE(0) === plainCookie &&
    plain.readUInt32BE(12) === significantDigits &&
    plain.readUInt32BE(20) === 1;
  if (!isOwn) throw new Error('histograms.hlog contains a histogram that rkv did not write');
  const end = Math.min(plain.length, headBytes + plain.readUInt32BE(4));
  for (let at = headBytes, index = 0; at < end; ) {
    let byte = plain[at++]!;
    const isGap = (byte & 1) === 1;
    let half = (byte & 127) >> 1;
    for (let scale = 64; byte >= 128 && at < end; scale *= 128) {
      byte = plain[at++]!;
      half += (byte & 127) * scale;
    }
    if (isGap) index += half;
    else if (half > 0) visit(index, half);
    index++;
  }
}

/**
 * Returns the highest value that falls into the counter at `index`. The first 2048 counters hold one value
 * each. After that, the range of a counter doubles every 1024 counters.
 */
export function highestOfCounter(index: number): number {
  return index < 2048 ? index : ((index % 1024) + 1025) * (1 << ((index >> 10) - 1)) - 1;
}

/** Writes a LEB128 integer and returns its end offset. */
function writeVarint(bytes: Buffer, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = 128 + (rest % 128);
  bytes[at] = rest;
  return at + 1;
}
