// Encodes a custom command, such as `HSET user:{key} seen {value}`, as a RESP request template.

import type { ByteSlots } from '../../../bench/config/driver.js';
import type { StoreCommand } from '../../../bench/workload/custom-commands/command-template.js';
import type { TextRequest } from '../../wire/byte-writer.js';
import { RequestBuilder, requestWord } from '../../wire/request-builder.js';

export function writtenCommand(words: StoreCommand, slots: readonly ByteSlots[]): TextRequest {
  const builder = new RequestBuilder().text(`*${words.length}\r\n`);
  for (const parts of words) {
    const word = requestWord(parts, slots);
    builder.text('$').length(word).text('\r\n').word(word).text('\r\n');
  }
  return builder.build();
}
