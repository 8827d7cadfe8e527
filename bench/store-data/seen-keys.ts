// Reads what an unmeasured load has seen of its keys from the records of a verified run: the name of one that was there, and how
// many of those that were there it has deleted.
import { keyLengthBytes, type OperationsReport, operationNumbers } from '../load/load-plan.js';
import { kindMistake } from '../load/operation-recorder.js';
import { isEarlierValue, kindDelete, kindRead } from '../verify/index.js';

export class SeenKeys {
  /** Whether a read has found a value. */
  hasFound = false;
  /** The first key with a value; undefined while there is none, and where the driver hands over no values. */
  first: Buffer | undefined;
  /** Deletes of keys that were there when the same worker read them just before. */
  deleted = 0;
  /** Workers whose last read found nothing. */
  readonly #foundNothing = new Set<number>();

  /** Of a load whose keys are recorded as bytes. */
  add({ records, keys, unseenReads }: OperationsReport): void {
    if (unseenReads > 0) this.hasFound = true;
    const names = Buffer.from(keys!.buffer, keys!.byteOffset, keys!.length);
    let nameAt = 0;
    for (let at = 0; at < records.length; at += operationNumbers) {
      const nameFrom = nameAt + keyLengthBytes;
      nameAt = nameFrom + names.readUInt32BE(nameAt);
      const kind = records[at]!;
      const worker = records[at + 1]!;
      if (kind === kindDelete) this.#addDelete(worker, records[at + 5]!);
      else if (kind === kindRead && !isValue(records[at + 3]!)) this.#foundNothing.add(worker);
      else if (kind === kindRead || kind === kindMistake) {
        this.hasFound = true;
        this.first ??= Buffer.from(names.subarray(nameFrom, nameAt));
        this.#foundNothing.delete(worker);
      }
    }
  }

  /** One without a reply returns at infinity. It may have had no effect, and is done again. */
  #addDelete(worker: number, returnUs: number): void {
    if (Number.isFinite(returnUs) && !this.#foundNothing.has(worker)) this.deleted++;
    this.#foundNothing.delete(worker);
  }
}

/** Of this load, or from before it. */
function isValue(id: number): boolean {
  return id >= 0 || isEarlierValue(id);
}
