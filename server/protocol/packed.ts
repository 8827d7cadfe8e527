/** MessagePack, as services use it between nodes, on disk and for typed replies. */
import { Packr } from 'msgpackr';

const packr = new Packr({
  useRecords: false,
  mapsAsObjects: true,
  variableMapSize: true,
  copyBuffers: true,
});

export function pack(value: unknown): Buffer {
  return packr.pack(value);
}

/** The result does not point into `bytes`. Throws if they are not exactly one value. */
export function unpack(bytes: Buffer): unknown {
  return packr.unpack(bytes);
}
