// Writes the built-in operations of the text protocol without the loops over parts that commands of users need (command.ts).
import type { ByteSlots } from '../../bench/driver.js';
import { type ByteWriter, TextHead, ViewedSource } from '../wire/byte-writer.js';
import { isKey } from './command.js';

/** Writes the request for `ticket`. False, and nothing written: its key is none, or key and value exceed `bytesMax`. */
export type BuiltInWriter = (writer: ByteWriter, ticket: number, bytesMax: number) => boolean;

/** CR LF, in the order of bytes. */
const lineEnd = 0x0a0d;
const keySource = new ViewedSource();
const valueSource = new ViewedSource();
/** Flags, expiry and length of a value. */
const valueHead = new TextHead(' 0 0 ', '\r\n');

/** For a command with a key, and with a value if there are `values`. */
export function builtInWriter(name: string, keys: ByteSlots, values?: ByteSlots): BuiltInWriter {
  const head = new TextHead(`${name} `, '', false).words(0);
  const fixedBytes = name.length + 1 + valueHead.bytesMax;
  return (writer, ticket, bytesMax) => {
    const key = keys.buffers[ticket]!;
    const keyStart = keys.start[ticket]!;
    const keyBytes = keys.end[ticket]! - keyStart;
    const valueBytes = values === undefined ? 0 : values.end[ticket]! - values.start[ticket]!;
    if (keyBytes + valueBytes > bytesMax || !isKey(key, keyStart, keyBytes)) return false;
    writer.reserve(fixedBytes + keyBytes + valueBytes);
    writer.encoded(head);
    writer.bytes(keySource.of(key), keyStart, keyBytes);
    if (values !== undefined) {
      writer.encoded(valueHead.words(valueBytes));
      writer.bytes(valueSource.of(values.buffers[ticket]!), values.start[ticket]!, valueBytes);
    }
    writer.view.setUint16(writer.end, lineEnd, true);
    writer.end += 2;
    return true;
  };
}
