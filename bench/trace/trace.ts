// A trace: the operations of a store's clients and their times, one entry per operation in the order of time. Entries
// are in typed arrays, as a trace may have millions, and in shared memory, so that load threads do not each need a
// copy.
import { RkvError } from '../../platform/rkv-error.js';

export interface Trace {
  /** Names of the operations; an entry has an index into them. */
  readonly operations: readonly string[];
  readonly count: number;
  /** Microseconds since the first entry, or since the start of the recorded run; never decreasing. */
  readonly offsetUs: Float64Array;
  readonly operation: Uint8Array;
  /** Entry k's key is `keys` from keyEnd[k-1] (0 for the first) to keyEnd[k]. */
  readonly keys: Uint8Array;
  readonly keyEnd: Uint32Array;
  /** Size of the value; 0 when none was written. */
  readonly valueBytes: Uint32Array;
}

/** A trace as part of a plan. */
export interface PlannedTrace {
  file: string;
  /** Digest of the file, in hexadecimal. */
  sha256: string;
  /** 1 is the original speed; 2 takes half of the time. */
  speed: number;
  entries: Trace;
}

export interface TraceEntry {
  /** Microseconds from any fixed time. */
  atUs: number;
  operation: string;
  key: Uint8Array;
  valueBytes: number;
}

/** A trace that cannot be read, or is too large; the message says where. */
export class TraceError extends RkvError {
  override readonly name = 'TraceError';
}

/** Maximum number of entries; each takes about 20 bytes and its key. */
export const traceEntriesMax = 20_000_000;

/** Maximum size of all keys together. */
const keyBytesMax = 1024 * 1024 * 1024;

/** Room of a new builder; it doubles. */
const entriesFirst = 1024;

/** Takes entries in the order of time. Throws TraceError for an entry out of order, or beyond the maximum. */
export class TraceBuilder {
  readonly #names: Map<string, number>;
  #count = 0;
  /** The time from which offsets count; undefined means that of the first entry. */
  #fromUs: number | undefined;
  #offsetUs = new Float64Array(entriesFirst);
  #operation = new Uint8Array(entriesFirst);
  #keyEnd = new Uint32Array(entriesFirst);
  #valueBytes = new Uint32Array(entriesFirst);
  #keys = Buffer.alloc(entriesFirst * 16);

  /** `operations` have the first indices, in this order; others follow in the order of their first entry. */
  constructor({ operations = [], fromUs }: { operations?: readonly string[]; fromUs?: number } = {}) {
    this.#names = new Map(operations.map((name, index) => [name, index]));
    this.#fromUs = fromUs;
  }

  add({ atUs, operation, key, valueBytes }: TraceEntry): void {
    const at = this.#count;
    this.#fromUs ??= atUs;
    const offsetUs = atUs - this.#fromUs;
    const before = at === 0 ? 0 : this.#offsetUs[at - 1]!;
    if (offsetUs < before) {
      throw new TraceError(
        `entry ${at + 1} is ${((before - offsetUs) / 1000).toFixed(3)} ms before the one above it`,
      );
    }
    if (at === traceEntriesMax) throw new TraceError(`a trace has at most ${traceEntriesMax} entries`);
    if (at === this.#offsetUs.length) this.#grow();
    const keyStart = at === 0 ? 0 : this.#keyEnd[at - 1]!;
    const keyEnd = keyStart + key.length;
    if (keyEnd > keyBytesMax) throw new TraceError(`the keys of a trace have at most ${keyBytesMax} bytes`);
    while (keyEnd > this.#keys.length) this.#keys = Buffer.concat([this.#keys], 2 * this.#keys.length);
    this.#keys.set(key, keyStart);
    this.#offsetUs[at] = offsetUs;
    this.#operation[at] = this.#indexOf(operation);
    this.#keyEnd[at] = keyEnd;
    this.#valueBytes[at] = valueBytes;
    this.#count++;
  }

  build(): Trace {
    if (this.#count === 0) throw new TraceError('it has no operations');
    return {
      operations: [...this.#names.keys()],
      count: this.#count,
      offsetUs: shared(Float64Array, this.#offsetUs.subarray(0, this.#count)),
      operation: shared(Uint8Array, this.#operation.subarray(0, this.#count)),
      keys: shared(Uint8Array, this.#keys.subarray(0, this.#keyEnd[this.#count - 1])),
      keyEnd: shared(Uint32Array, this.#keyEnd.subarray(0, this.#count)),
      valueBytes: shared(Uint32Array, this.#valueBytes.subarray(0, this.#count)),
    };
  }

  #indexOf(operation: string): number {
    let index = this.#names.get(operation);
    if (index === undefined) {
      index = this.#names.size;
      if (index > 255) throw new TraceError('a trace has at most 256 different operations');
      this.#names.set(operation, index);
    }
    return index;
  }

  #grow(): void {
    const length = 2 * this.#offsetUs.length;
    this.#offsetUs = grown(this.#offsetUs, new Float64Array(length));
    this.#operation = grown(this.#operation, new Uint8Array(length));
    this.#keyEnd = grown(this.#keyEnd, new Uint32Array(length));
    this.#valueBytes = grown(this.#valueBytes, new Uint32Array(length));
  }
}

/** A copy in memory that all threads share. */
function shared<T extends Float64Array | Uint8Array | Uint32Array>(
  Kind: new (buffer: SharedArrayBuffer) => T,
  from: T,
): T {
  const copy = new Kind(new SharedArrayBuffer(from.byteLength));
  copy.set(from);
  return copy;
}

function grown<T extends Float64Array | Uint8Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}

/** The start of entry k's key in `keys`. */
export function keyStart({ keyEnd }: Trace, k: number): number {
  return k === 0 ? 0 : keyEnd[k - 1]!;
}
