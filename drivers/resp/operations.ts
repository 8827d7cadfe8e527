// What the operations of a load mean on a RESP server: writes the commands of each, and turns their replies into an outcome.
// Which connection an operation takes is left to the session.
import { type TicketedContext, ticketMissing, ticketOk } from '../../bench/driver.js';
import { type TextHead, type TextRequest, writeRequest } from '../wire/byte-writer.js';
import { headOfCommand } from './command-writer.js';
import { expectNothing, expectPart, type ReplyHandlers, type RespConnection } from './connection.js';
import { checkConnectionCommands } from './connection-commands.js';
import { commandOf } from './handshake.js';
import { replyNull, replyZero } from './reply-reader.js';
import { writtenCommand } from './written-command.js';

export interface RespOperationsOptions {
  /** The driver's name, for error messages. */
  driver: string;
  context: TicketedContext;
  /** The server supports the argument VERSION of RKV.GET and RKV.DEL, whose replies name deletes. */
  hasVersions?: boolean;
  /** Whether an error reply with this code and text leaves open if the operation took effect. */
  isIndefinite(code: string, text: string): boolean;
  /**
   * All replies of an operation are there, and some are errors. True: the session sends commands again, and the operation goes
   * on; otherwise it has failed.
   */
  onRefusals?(ticket: number, refusals: readonly Refusal[]): boolean;
  /** All replies of an operation are there, and none is an error. True: the session sends it to another server as well. */
  onSuccess?: ((ticket: number) => boolean) | undefined;
}

/** An error reply to the command of this number, from 0, of an operation. */
export interface Refusal {
  readonly command: number;
  readonly text: string;
}

interface SendAgain {
  /** Only these commands of the operation, in their order; all by default. */
  readonly only?: readonly number[] | undefined;
  /** A node of a Redis Cluster takes them though their slot is still on its way there. */
  readonly isAsking?: boolean;
}

export interface RespOperations {
  /** By ticket: the operation in flight, which the session sets. */
  readonly operationOf: Int32Array;
  /** The most commands that an operation has. */
  readonly commandsMax: number;
  readonly replies: ReplyHandlers;
  /** By operation: whether a reply without a value means that the key is missing. */
  readonly isRead: readonly boolean[];
  write(target: RespConnection, ticket: number, operation: number): void;
  /** Sends commands that had no effect once more. */
  writeAgain(target: RespConnection, ticket: number, how: SendAgain): void;
}

/** How an operation is sent. */
interface Command {
  readonly head: TextHead;
  /** The arguments are key and value; otherwise the key alone. */
  readonly hasValue: boolean;
  /** An encoded argument behind the key. */
  readonly option: Buffer | undefined;
  /** A reply without a value means that the key is missing. */
  readonly isRead: boolean;
  /** In place of all that: commands of the user, sent together. */
  readonly written?: readonly TextRequest[];
}

const get = { head: headOfCommand('GET', 2), hasValue: false, option: undefined, isRead: true };
const commands: Readonly<Record<string, Command>> = {
  get,
  put: { head: headOfCommand('SET', 3), hasValue: true, option: undefined, isRead: false },
  delete: { head: headOfCommand('DEL', 2), hasValue: false, option: undefined, isRead: false },
  get_own_puts: get,
};

const option = Buffer.from('$7\r\nVERSION\r\n');
const versionedGet = { head: headOfCommand('RKV.GET', 3), hasValue: false, option, isRead: true };
/** Their replies are [value, version]. */
const versionedCommands: Readonly<Record<string, Command>> = {
  ...commands,
  get: versionedGet,
  delete: { head: headOfCommand('RKV.DEL', 3), hasValue: false, option, isRead: false },
  get_own_puts: versionedGet,
};

/** What a load may consist of without commands of its own. */
export const operationNames: readonly string[] = Object.keys(commands);

export function createRespOperations(options: RespOperationsOptions): RespOperations {
  const { context } = options;
  checkConnectionCommands(context);
  const hasVersions = options.hasVersions === true && context.observeDeletion !== undefined;
  const own = context.operations.map(({ name, commands: written }) =>
    written === undefined
      ? (hasVersions ? versionedCommands : commands)[name]
      : { ...get, written: written.map((words) => writtenCommand(words, context.slots!)) },
  );
  const commandsMax = Math.max(1, ...own.map((command) => command?.written?.length ?? 1));
  const sent: SentOperations = {
    commands: own,
    hasParts: commandsMax > 1,
    parts: new Int32Array(context.workers),
    refusals: new Map(),
    only: new Map(),
    operation: new Int32Array(context.workers),
    hasValue: new Uint8Array(context.workers),
  };
  return {
    operationOf: sent.operation,
    commandsMax,
    replies: replyHandlers(options, sent, hasVersions),
    isRead: sent.commands.map((command) => command?.isRead === true),
    write: commandWriter(options, sent),
    writeAgain: againWriter(options, sent),
  };
}

/** What is known of the operation in flight of each ticket. */
interface SentOperations {
  /** By operation; undefined for one that is never sent itself, because it has steps. */
  readonly commands: readonly (Command | undefined)[];
  /** Some operation has several commands. */
  readonly hasParts: boolean;
  /** By ticket: the operation, and whether a [value, version] had a value so far. */
  readonly operation: Int32Array;
  readonly hasValue: Uint8Array;
  /** By ticket: the replies so far to the commands of an operation with several. */
  readonly parts: Int32Array;
  /** By ticket: the errors among them. */
  readonly refusals: Map<number, Refusal[]>;
  /** By ticket: the commands that were sent, where those are not all of the operation. */
  readonly only: Map<number, readonly number[]>;
}

/** A session that knows the map of the cluster follows this error. */
const movedHint = ' (a cluster whose map the login may not read: it needs the right to CLUSTER SLOTS)';

function replyHandlers(
  options: RespOperationsOptions,
  sent: SentOperations,
  hasVersions: boolean,
): ReplyHandlers {
  const { context, isIndefinite, onRefusals } = options;
  const { refusals, only, parts } = sent;
  const refuse = (ticket: number, text: string): Refusal[] => {
    const at = sent.hasParts ? parts[ticket]! : 0;
    const all = [...(refusals.get(ticket) ?? []), { command: only.get(ticket)?.[at] ?? at, text }];
    refusals.set(ticket, all);
    return all;
  };
  const fail = (ticket: number, all: readonly Refusal[]): void => {
    refusals.delete(ticket);
    if (onRefusals?.(ticket, all) === true) return;
    const { text } = all[0]!;
    const code = /^[A-Z]+/.exec(text)?.[0] ?? 'error';
    // Of several commands, the others may have taken effect.
    const isOne = (sent.commands[sent.operation[ticket]!]?.written?.length ?? 1) === 1;
    const example = code === 'MOVED' ? `${text}${movedHint}` : text;
    context.complete(ticket, context.failure(code, isOne && !isIndefinite(code, text), example));
  };
  return {
    ...(hasVersions ? readVersionedReplies(context, sent) : readReplies(options, sent, fail)),
    onErrorReply: (ticket, text) => fail(ticket, refuse(ticket, text)),
    onPart(ticket, error) {
      if (error !== undefined) refuse(ticket, error);
      parts[ticket]!++;
    },
  };
}

type ValueHandlers = Pick<ReplyHandlers, 'onReply' | 'onValue'>;

function readReplies(
  { context, onSuccess }: RespOperationsOptions,
  { commands, operation, refusals }: SentOperations,
  fail: (ticket: number, all: readonly Refusal[]) => void,
): ValueHandlers {
  const ofZero = context.operations.map(({ outcomes }) => {
    if (outcomes?.zero === 'failed')
      return context.failure('zero', false, 'the reply was 0, which this run counts as failed');
    return outcomes?.zero === 'missing' ? ticketMissing : ticketOk;
  });
  return {
    onValue: context.observe,
    onReply(ticket, reply) {
      if (refusals.size > 0 && refusals.has(ticket)) {
        fail(ticket, refusals.get(ticket)!);
        return;
      }
      if (onSuccess?.(ticket) === true) return;
      const isMissing = reply === replyNull && commands[operation[ticket]!]!.isRead;
      if (reply === replyZero) context.complete(ticket, ofZero[operation[ticket]!]!);
      else context.complete(ticket, isMissing ? ticketMissing : ticketOk);
    },
  };
}

/** Reads replies of [value, version], where the version names the delete of a key without a value. */
function readVersionedReplies(context: TicketedContext, sent: SentOperations): ValueHandlers {
  const { commands, operation, hasValue } = sent;
  const { observe, observeDeletion } = context;
  return {
    onValue(ticket, source, start, end, left) {
      if (left === 2) {
        hasValue[ticket] = 1;
        observe?.(ticket, source, start, end);
      } else observeDeletion!(ticket, source, start, end);
    },
    onReply(ticket) {
      const isMissing = hasValue[ticket] === 0 && commands[operation[ticket]!]!.isRead;
      context.complete(ticket, isMissing ? ticketMissing : ticketOk);
    },
  };
}

/** Writes the command of an operation into the buffer of its connection. */
function commandWriter(
  { driver, context }: RespOperationsOptions,
  sent: SentOperations,
): RespOperations['write'] {
  const { keys, values } = context;
  const { commands, hasValue } = sent;
  return (target, ticket, operation) => {
    const command = commands[operation];
    if (command === undefined) {
      const { name } = context.operations[operation]!;
      throw new Error(`driver ${driver} does not implement operation "${name}"`);
    }
    hasValue[ticket] = 0;
    if (sent.hasParts) begin(sent, ticket);
    if (command.written !== undefined) {
      writeAll(target, command.written, ticket);
      return;
    }
    target.expect(ticket);
    if (command.hasValue) target.writer.keyValueCommand(command.head, keys, values, ticket);
    else target.writer.keyCommand(command.head, keys, ticket);
    if (command.option !== undefined) target.writer.raw(command.option);
  };
}

/** Forgets what is left of an operation before: a connection may have been lost between two replies. */
function begin({ parts, refusals, only }: SentOperations, ticket: number, which?: readonly number[]): void {
  parts[ticket] = 0;
  if (refusals.size > 0) refusals.delete(ticket);
  if (which !== undefined) only.set(ticket, which);
  else if (only.size > 0) only.delete(ticket);
}

/** The reply to the last command ends the operation. */
function writeAll(target: RespConnection, commands: readonly TextRequest[], ticket: number): void {
  const last = commands.length - 1;
  for (let index = 0; index < last; index++) {
    expectPart(target, ticket);
    writeRequest(target.writer, commands[index]!, ticket);
  }
  target.expect(ticket);
  writeRequest(target.writer, commands[last]!, ticket);
}

const asking = commandOf('ASKING');

function againWriter(options: RespOperationsOptions, sent: SentOperations): RespOperations['writeAgain'] {
  const write = commandWriter(options, sent);
  return (target, ticket, { only, isAsking = false }) => {
    const operation = sent.operation[ticket]!;
    const ask = (): void => {
      target.writer.raw(asking);
      expectNothing(target);
    };
    if (only === undefined) {
      // In front of a transaction it holds for all of it.
      if (isAsking) ask();
      write(target, ticket, operation);
      return;
    }
    const { written } = sent.commands[operation]!;
    begin(sent, ticket, only);
    only.forEach((index, i) => {
      if (isAsking) ask();
      if (i === only.length - 1) target.expect(ticket);
      else expectPart(target, ticket);
      writeRequest(target.writer, written![index]!, ticket);
    });
  };
}
