// The first bytes of every message: a mark, the producer, its sequence number, and when the message was due on the run's
// clock. Offsets are in bytes.
export const stamp = { mark: 0, producer: 4, sequence: 8, dueUs: 16, bytes: 24 } as const;

/** The letters `rkvm`. */
export const stampMark = 0x6d_76_6b_72;
