// A histogram as HdrHistogram's logs hold it: its compressed encoding, version 2, in Base64. The encoder of
// hdr-histogram-js visits every counter, which takes the store's processor for milliseconds in each window; this one
// visits those in use.
import { deflateSync, inflateSync } from 'node:zlib';
import type { LatencyHistogram } from '../statistics/index.js';

const plainCookie = 0x1c84_9313;
const compressedCookie = 0x1c84_9314;
const headBytes = 40;
const significantDigits = 3;
/** A gap and a count. */
const counterBytesMax = 3 + 8;
/** A small window and hash table: with the defaults, zlib clears 256 KiB for some hundred bytes. */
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
  // The lowest and the highest value, each in 64 bits, and the ratio for histograms of fractions.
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
 * Calls `visit` for each counter in use, in growing order, without building a histogram. Throws an Error if the text is
 * not a histogram as rkv writes it: of three digits, from 1 on.
 */
export function visitCounters(encoded: string, visit: (index: number, count: number) => void): void {
  const plain = inflateSync(Buffer.from(encoded, 'base64').subarray(8), { chunkSize: 4096 });
  const isOwn =
    plain.readUInt32BE(0) === plainCookie &&
    plain.readUInt32BE(12) === significantDigits &&
    plain.readUInt32BE(20) === 1;
  if (!isOwn) throw new Error('histograms.hlog has a histogram that rkv has not written');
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

/** The highest value that a counter stands for. The first 2048 are exact; then each 1024 are twice as wide. */
export function highestOfCounter(index: number): number {
  return index < 2048 ? index : ((index % 1024) + 1025) * (1 << ((index >> 10) - 1)) - 1;
}

/** Seven bits a byte, the lowest first; returns the end. */
function writeVarint(bytes: Buffer, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = 128 + (rest % 128);
  bytes[at] = rest;
  return at + 1;
}
