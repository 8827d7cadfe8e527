// Provides the LIMIT parameter of each `scan` as `ByteSlots`, with one entry per worker. The limit is derived
// from the generated value, which need not be a number.
import type { ByteSlots, TicketedContext } from '../../bench/config/driver.js';

/** This leaves room for the digits of any safe integer. */
const slotBytes = 20;

interface ScanLengths {
  readonly slots: ByteSlots;
  /** If the operation is a scan, stores its row limit in the entry of worker `ticket`. */
  readonly fill: (ticket: number, operation: number) => void;
}

export function scanLengths(
  { workers, operations, values }: TicketedContext,
  lengthOf: (value: Buffer) => number,
): ScanLengths {
  const buffer = Buffer.alloc(workers * slotBytes);
  const slots = {
    buffers: Array.from({ length: workers }, () => buffer),
    start: Int32Array.from({ length: workers }, (_, ticket) => ticket * slotBytes),
    end: new Int32Array(workers),
  };
  const isScan = operations.map(({ name, commands }) => name === 'scan' && commands === undefined);
  return {
    slots,
    fill(ticket, operation) {
      if (!isScan[operation]) return;
      const value = values.buffers[ticket]!.subarray(values.start[ticket], values.end[ticket]);
      const start = slots.start[ticket]!;
      slots.end[ticket] = start + buffer.write(String(lengthOf(value)), start, 'latin1');
    },
  };
}
