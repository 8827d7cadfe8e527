// Decodes the batches of operations that the load threads of a verified run send.
import { keyLengthBytes, type OperationsReport, operationNumbers } from '../load/load-plan.js';
import type { HistoryOperation } from '../verify/index.js';

/** `name` is the key, if keys are tracked by their bytes. It shares memory with the whole report. */
export function forEachRecord(
  { records, keys }: OperationsReport,
  use: (operation: HistoryOperation, name: Buffer | undefined) => void,
): void {
  const names = keys === null ? undefined : Buffer.from(keys.buffer, keys.byteOffset, keys.length);
  let nameEnd = 0;
  for (let at = 0; at < records.length; at += operationNumbers) {
    const nameStart = nameEnd + keyLengthBytes;
    if (names !== undefined) nameEnd = nameStart + names.readUInt32BE(nameEnd);
    const operation = {
      kind: records[at]!,
      worker: records[at + 1]!,
      key: records[at + 2]!,
      value: records[at + 3]!,
      expected: records[at + 6]!,
      callUs: records[at + 4]!,
      returnUs: records[at + 5]!,
    };
    use(operation, names?.subarray(nameStart, nameEnd));
  }
}
