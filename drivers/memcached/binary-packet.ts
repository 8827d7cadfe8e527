// The packet format of memcached's binary protocol: a 24-byte header, then fixed fields ("extras"), a key and
// a value. Requests and replies have the same layout, but only replies use the status field.

export const headerBytes = 24;
export const requestMagic = 0x80;
export const replyMagic = 0x81;

/** The offsets of the header fields. */
export const field = { opcode: 1, keyBytes: 2, extrasBytes: 4, status: 6, bodyBytes: 8, cas: 16 } as const;

/** Opcodes that end in `Quietly` get no reply on a miss. */
export const opcode = {
  get: 0x00,
  set: 0x01,
  add: 0x02,
  replace: 0x03,
  delete: 0x04,
  increment: 0x05,
  decrement: 0x06,
  flush: 0x08,
  getQuietly: 0x09,
  noop: 0x0a,
  version: 0x0b,
  append: 0x0e,
  prepend: 0x0f,
  statistics: 0x10,
  touch: 0x1c,
  getAndTouch: 0x1d,
  getAndTouchQuietly: 0x1e,
  listMechanisms: 0x20,
  logIn: 0x21,
} as const;

interface PacketFields {
  readonly opcode: number;
  readonly status?: number;
  readonly extras?: Uint8Array;
  readonly key?: Uint8Array;
  readonly value?: Uint8Array;
}

const none = new Uint8Array();

/** Builds a complete packet. It allocates, so it is not for the hot path. */
export function packetOf(
  magic: number,
  { opcode: code, status = 0, extras = none, key = none, value = none }: PacketFields,
): Buffer {
  const header = Buffer.alloc(headerBytes);
  header[0] = magic;
  header[field.opcode] = code;
  header.writeUInt16BE(key.length, field.keyBytes);
  header[field.extrasBytes] = extras.length;
  header.writeUInt16BE(status, field.status);
  header.writeUInt32BE(extras.length + key.length + value.length, field.bodyBytes);
  return Buffer.concat([header, extras, key, value]);
}
