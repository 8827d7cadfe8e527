// The commands of each memcached operation, and the result that each kind of reply counts as.
import { type TicketedContext, ticketMissing, ticketOk } from '../../bench/driver.js';
import { requestWord } from '../wire/request-builder.js';
import { type MemcachedCommand, memcachedCommand } from './command.js';
import { type BuiltInWriter, builtInWriter } from './command-writer.js';
import { reply, replyKinds } from './reply-reader.js';

export interface Operation {
  /** A faster way to write the text command of a built-in operation. */
  readonly writeText: BuiltInWriter | undefined;
  /** These commands are pipelined, and the last reply ends the operation. */
  readonly commands: readonly MemcachedCommand[];
  /** The result for each kind of reply, or `unexpected`. */
  readonly results: Int8Array;
}

export const unexpected = -1;

function resultsOf(results: Partial<Record<keyof typeof reply, number>>): Int8Array {
  const byKind = new Int8Array(replyKinds).fill(unexpected);
  for (const [name, result] of Object.entries(results)) byKind[reply[name as keyof typeof reply]] = result;
  return byKind;
}

const get = { words: [['get'], [0]], results: resultsOf({ values: ticketOk, none: ticketMissing }) };
const builtInOf = (
  ttlSeconds: number,
): Readonly<Record<string, { words: (string | number)[][]; results: Int8Array }>> => ({
  get,
  put: { words: [['set'], [0], ['0'], [String(ttlSeconds)], [1]], results: resultsOf({ stored: ticketOk }) },
  delete: { words: [['delete'], [0]], results: resultsOf({ deleted: ticketOk, notFound: ticketOk }) },
  get_own_puts: get,
});
/** A custom command counts as `missing` if it found no item to act on or changed nothing. */
const customResults = resultsOf({
  values: ticketOk,
  stored: ticketOk,
  deleted: ticketOk,
  done: ticketOk,
  none: ticketMissing,
  notFound: ticketMissing,
  unchanged: ticketMissing,
});

export const memcachedOperations: readonly string[] = Object.keys(builtInOf(0));

/**
 * Returns an entry for each operation of the load. The entry is undefined for a multi-step operation, because
 * only its steps are sent.
 */
export function operationsOf({
  operations,
  slots,
  keys,
  values,
  options,
}: TicketedContext): (Operation | undefined)[] {
  const ttlSeconds = (options.ttlMs ?? 0) / 1000;
  const builtIn = builtInOf(ttlSeconds);
  const commandOf = (words: readonly (readonly (string | number)[])[]): MemcachedCommand =>
    memcachedCommand(words.map((word) => requestWord(word, slots ?? [keys, values])));
  return operations.map(({ name, commands }) => {
    if (commands !== undefined)
      return { writeText: undefined, commands: commands.map(commandOf), results: customResults };
    if (!Object.hasOwn(builtIn, name)) return undefined;
    const { words, results } = builtIn[name]!;
    const writeText = builtInWriter(
      String(words[0]![0]),
      keys,
      name === 'put' ? values : undefined,
      ttlSeconds,
    );
    return { writeText, commands: [commandOf(words)], results };
  });
}
