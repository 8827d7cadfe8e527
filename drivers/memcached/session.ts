// The workers of a load thread on memcached servers: writes the commands of each operation, and turns replies into outcomes.
import { type TicketedContext, type TicketedSession, ticketMissing, ticketOk } from '../../bench/driver.js';
import { writeRequest } from '../wire/byte-writer.js';
import type { Login, SecureOptions } from '../wire/login.js';
import { bytesOf, requestWord } from '../wire/request-builder.js';
import { connectionCount, openWireSession } from '../wire/session.js';
import { type BinaryCommand, binaryCommand, hasNumbers, writeBinaryCommand } from './binary-command.js';
import { hasWords, type MemcachedCommand, memcachedCommand, wordBytesMax } from './command.js';
import { type BuiltInWriter, builtInWriter } from './command-writer.js';
import {
  expectPart,
  type MemcachedConnection,
  memcachedConnection,
  type ReplyHandlers,
  type ServerTraits,
} from './connection.js';
import { reply, replyKinds } from './reply-reader.js';

interface MemcachedSessionOptions {
  context: TicketedContext;
  login: Login | undefined;
  secure: SecureOptions | undefined;
}

interface Operation {
  /** Of a built-in operation: writes the same bytes as its command in the text protocol, only faster. */
  readonly writeText: BuiltInWriter | undefined;
  /** Sent together; the reply to the last one ends the operation. */
  readonly commands: readonly MemcachedCommand[];
  /** The result by the kind of the reply; negative for one that the command cannot have. */
  readonly results: Int8Array;
}

const unexpected = -1;

function resultsOf(results: Partial<Record<keyof typeof reply, number>>): Int8Array {
  const byKind = new Int8Array(replyKinds).fill(unexpected);
  for (const [name, result] of Object.entries(results)) byKind[reply[name as keyof typeof reply]] = result;
  return byKind;
}

const get = { words: [['get'], [0]], results: resultsOf({ values: ticketOk, none: ticketMissing }) };
const builtIn: Readonly<Record<string, { words: (string | number)[][]; results: Int8Array }>> = {
  get,
  put: { words: [['set'], [0], ['0'], ['0'], [1]], results: resultsOf({ stored: ticketOk }) },
  delete: { words: [['delete'], [0]], results: resultsOf({ deleted: ticketOk, notFound: ticketOk }) },
  get_own_puts: get,
};
/** Of commands of users: a command that found nothing to do has not failed. */
const anyResults = resultsOf({
  values: ticketOk,
  stored: ticketOk,
  deleted: ticketOk,
  done: ticketOk,
  none: ticketMissing,
  notFound: ticketMissing,
  unchanged: ticketMissing,
});

export const memcachedOperations: readonly string[] = Object.keys(builtIn);

/** Opens all connections. Rejects with an error of one sentence when one of them fails, or a command is wrong. */
export async function openMemcachedSession(options: MemcachedSessionOptions): Promise<TicketedSession> {
  const { context, login, secure } = options;
  const { endpoints } = context.options;
  const operations = operationsOf(context);
  const operationOf = new Int32Array(context.workers);
  const servers = endpoints.map((): ServerTraits => ({ speaksBinary: undefined, itemBytesMax: undefined }));
  /** The failure of a command before the last one of its operation, by ticket. */
  const parts = new Map<number, number>();
  const replies = replyHandlers(context, operations, operationOf, parts);
  const count = connectionCount(context);
  const serverOf = Array.from(
    { length: context.workers },
    (_, ticket) => servers[(ticket % count) % endpoints.length]!,
  );
  const commandsMax = Math.max(1, ...operations.map((operation) => operation?.commands.length ?? 1));
  /** By operation; empty where no server needs them. */
  const binaryCommands: BinaryCommand[][] = [];
  const session = await openWireSession({
    context,
    connections: Array.from({ length: count }, (_, index) => {
      const endpoint = index % endpoints.length;
      const { host, port } = endpoints[endpoint]!;
      const own = { login, server: servers[endpoint]!, replies, commandsMax };
      return memcachedConnection({ host, port, secure, context, ...own });
    }),
    operationOf,
    // Worker i has endpoint i modulo their number, as in basho_bench.
    route: (ticket) => ticket % count,
    write: commandWriter({ context, operations, binaryCommands, parts, serverOf }),
  });
  if (!servers.some(({ speaksBinary }) => speaksBinary)) return session;
  try {
    for (const operation of operations)
      binaryCommands.push((operation?.commands ?? []).map(({ words }) => binaryCommand(words)));
  } catch (error) {
    await session.close();
    throw error;
  }
  return session;
}

/** By operation; undefined for one that is never sent itself, because it has steps. */
function operationsOf({ operations, slots, keys, values }: TicketedContext): (Operation | undefined)[] {
  const drawn = slots ?? [keys, values];
  const commandOf = (words: readonly (readonly (string | number)[])[]): MemcachedCommand =>
    memcachedCommand(words.map((word) => requestWord(word, drawn)));
  return operations.map(({ name, commands }) => {
    if (commands !== undefined)
      return { writeText: undefined, commands: commands.map(commandOf), results: anyResults };
    if (!Object.hasOwn(builtIn, name)) return undefined;
    const { words, results } = builtIn[name]!;
    const writeText = builtInWriter(String(words[0]![0]), keys, name === 'put' ? values : undefined);
    return { writeText, commands: [commandOf(words)], results };
  });
}

function replyHandlers(
  context: TicketedContext,
  operations: readonly (Operation | undefined)[],
  operationOf: Int32Array,
  parts: Map<number, number>,
): ReplyHandlers {
  const resultOf = (ticket: number, kind: number, text: string): number => {
    const { commands, results } = operations[operationOf[ticket]!]!;
    const result = results[kind]!;
    if (result !== unexpected) return result;
    const [code = 'error'] = text.split(' ', 1);
    // Of several commands, the others may have taken effect.
    return context.failure(code, kind === reply.refused && commands.length === 1, text);
  };
  return {
    onValue: context.observe,
    onPart(ticket, kind, text) {
      const result = resultOf(ticket, kind, text);
      if (result > ticketMissing && !parts.has(ticket)) parts.set(ticket, result);
    },
    onReply(ticket, kind, text) {
      let result = resultOf(ticket, kind, text);
      if (parts.size > 0 && parts.has(ticket)) {
        result = parts.get(ticket)!;
        parts.delete(ticket);
      }
      context.complete(ticket, result);
    },
  };
}

/** Memory that an item takes beside its key and value, as the server counts it. */
const itemBytes = 59;

interface CommandWriterOptions {
  context: TicketedContext;
  operations: readonly (Operation | undefined)[];
  binaryCommands: readonly (readonly BinaryCommand[])[];
  parts: Map<number, number>;
  /** By ticket. */
  serverOf: readonly ServerTraits[];
}

/** Writes the commands of an operation, or fails it when the server would not take them as they are meant. */
function commandWriter(
  options: CommandWriterOptions,
): (connection: MemcachedConnection, ticket: number, operation: number) => void {
  const { context, operations, binaryCommands, parts, serverOf } = options;
  const refusalOf = refusalFinder(context);
  return (connection, ticket, index) => {
    const operation = operations[index];
    if (operation === undefined) {
      const { name } = context.operations[index]!;
      throw new Error(`driver memcached does not implement operation "${name}"`);
    }
    const { commands, writeText } = operation;
    const { writer } = connection;
    const server = serverOf[ticket]!;
    // A connection may have been lost between two replies.
    if (parts.size > 0) parts.delete(ticket);
    const bytesMax = (server.itemBytesMax ?? Number.POSITIVE_INFINITY) - itemBytes;
    if (!writer.speaksBinary && writeText?.(writer, ticket, bytesMax) === true) {
      connection.expect(ticket);
      return;
    }
    const binary = writer.speaksBinary ? binaryCommands[index] : undefined;
    for (let at = 0; at < commands.length; at++) {
      const refusal = refusalOf(commands[at]!, binary?.[at], server, ticket);
      if (refusal === undefined) continue;
      connection.fail(ticket, refusal);
      return;
    }
    const last = commands.length - 1;
    for (let at = 0; at <= last; at++) {
      if (at < last) expectPart(connection, ticket);
      else connection.expect(ticket);
      if (binary === undefined) writeRequest(writer, commands[at]!.request, ticket);
      else writeBinaryCommand(writer, binary[at]!, ticket);
    }
  };
}

type RefusalFinder = (
  command: MemcachedCommand,
  binary: BinaryCommand | undefined,
  server: ServerTraits,
  ticket: number,
) => number | undefined;

/** Finds the failure of a command that is not sent with what was drawn for it. */
function refusalFinder(context: TicketedContext): RefusalFinder {
  return (command, binary, { itemBytesMax = Number.POSITIVE_INFINITY }, ticket) => {
    if (!hasWords(command, ticket)) {
      const message = `memcached takes keys of 1 to ${wordBytesMax} bytes without spaces or control characters`;
      return context.failure('bad_key', true, message);
    }
    if (binary !== undefined && !hasNumbers(binary, ticket))
      return context.failure(
        'CLIENT_ERROR',
        true,
        'what was drawn for a number is none that memcached takes',
      );
    if (command.item === undefined) return undefined;
    const valueBytes = bytesOf(command.item.value, ticket);
    if (itemBytes + bytesOf(command.item.key, ticket) + valueBytes <= itemBytesMax) return undefined;
    const message = `a value of ${valueBytes} bytes is too large for this server, which takes items of ${itemBytesMax} bytes with their keys; start it with a larger -I`;
    return context.failure('too_large', true, message);
  };
}
