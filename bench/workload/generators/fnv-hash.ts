// YCSB's integer hash: the absolute value of 64-bit FNV-1a over the integer's eight bytes, least significant
// first. It is computed in two 32-bit halves to avoid BigInt. The prime is 2^40 + 435, so all products are
// exact.

/** Holds the result of the last `fnvHash` call. Returning a pair would allocate for every key. */
export const fnvHalves = { high: 0, low: 0 };

/** Hashes an integer from 0 to 2^53 and stores the result in `fnvHalves`. */
export function fnvHash(value: number): void {
  let high = 0xcbf2_9ce4;
  let low = 0x8422_2325;
  let bytesLow = value >>> 0;
  let bytesHigh = Math.floor(value / 0x1_0000_0000);
  for (let i = 0; i < 8; i++) {
    low = (low ^ (bytesLow & 0xff)) >>> 0;
    bytesLow = ((bytesLow >>> 8) | (bytesHigh << 24)) >>> 0;
    bytesHigh >>>= 8;
    const product = low * 435;
    const carry = Math.floor(product / 0x1_0000_0000);
    // Multiplying by 2^40 moves the low half into the high half, shifted by eight more bits.
    high = (Math.imul(high, 435) + carry + (low << 8)) >>> 0;
    low = product >>> 0;
  }
  if (high >= 0x8000_0000) {
    // Negate in two's complement, as Java's Math.abs does.
    low = (~low + 1) >>> 0;
    high = (~high + (low === 0 ? 1 : 0)) >>> 0;
  }
  fnvHalves.high = high;
  fnvHalves.low = low;
}

/** The largest count that `fnvHashModulo` takes. */
export const moduloMax = 2 ** 36;

/** Returns the hash of `value` modulo `count`, which must be at most `moduloMax`. */
export function fnvHashModulo(value: number, count: number): number {
  fnvHash(value);
  const { high, low } = fnvHalves;
  const upper = ((high % count) * 0x1_0000 + (low >>> 16)) % count;
  return (upper * 0x1_0000 + (low & 0xffff)) % count;
}
