// The first bytes of every message: a mark, its size, the producer, its sequence number, and when the message was due on
// the run's clock. Offsets are in bytes.
export const stamp = { mark: 0, size: 2, producer: 4, sequence: 8, dueUs: 16, bytes: 24 } as const;

/** The letters `rk`. */
export const stampMark = 0x6b_72;

/** Fits a size into two bytes. The modulus is prime, so that a cut at a power of two is noticed. */
export function sizeCheck(sizeBytes: number): number {
  return sizeBytes % 65_521;
}
