// Writes the built-in commands of RESP: a name and a key, with a value or without. Commands of users are requests with parts
// (written-command.ts).
import type { ByteSlots } from '../../bench/driver.js';
import { ByteWriter, TextHead, ViewedSource } from '../wire/byte-writer.js';

/** CR LF, in the order of bytes. */
const lineEnd = 0x0a0d;

/** The head of `name` with `parts` arguments, itself included, up to the first byte of its first argument. */
export function headOfCommand(name: string, parts: number): TextHead {
  return new TextHead(`*${parts}\r\n$${name.length}\r\n${name}\r\n$`, '\r\n');
}

// All connections of a thread share these three, so that they stay in the processor's cache.
const keySource = new ViewedSource();
const valueSource = new ViewedSource();
/** The length line of a value, with the line end before it. */
const valueHead = new TextHead('\r\n$', '\r\n');

export class CommandWriter extends ByteWriter {
  /** A command with the key of slot `ticket` as its only argument. */
  keyCommand(head: TextHead, keys: ByteSlots, ticket: number): void {
    const start = keys.start[ticket]!;
    const bytes = keys.end[ticket]! - start;
    this.reserve(head.bytesMax + bytes);
    this.encoded(head.words(bytes));
    this.bytes(keySource.of(keys.buffers[ticket]!), start, bytes);
    this.view.setUint16(this.end, lineEnd, true);
    this.end += 2;
  }

  /** A command with the key and the value of slot `ticket` as its arguments. */
  keyValueCommand(head: TextHead, keys: ByteSlots, values: ByteSlots, ticket: number): void {
    const keyStart = keys.start[ticket]!;
    const keyBytes = keys.end[ticket]! - keyStart;
    const valueStart = values.start[ticket]!;
    const valueBytes = values.end[ticket]! - valueStart;
    this.reserve(head.bytesMax + keyBytes + valueHead.bytesMax + valueBytes);
    this.encoded(head.words(keyBytes));
    this.bytes(keySource.of(keys.buffers[ticket]!), keyStart, keyBytes);
    this.encoded(valueHead.words(valueBytes));
    this.bytes(valueSource.of(values.buffers[ticket]!), valueStart, valueBytes);
    this.view.setUint16(this.end, lineEnd, true);
    this.end += 2;
  }
}
