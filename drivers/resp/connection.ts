// A connection that speaks RESP: a reply is a value, a null or an error, and may belong to one of several commands of an
// operation. What an operation means is left to the session.
import { WireConnection, type WireOptions, type WireProtocol } from '../wire/connection.js';
import type { Login } from '../wire/login.js';
import { CommandWriter } from './command-writer.js';
import { handshakeOf, isRefusal, loginHint } from './handshake.js';
import { ReplyReader, replyError } from './reply-reader.js';

export type RespConnection = WireConnection<CommandWriter>;

/** A command of the handshake, among the tickets whose replies are awaited. */
const handshakeCommand = -1;
/** A command whose reply says nothing about an operation. */
const silentCommand = -2;
/** Below it stand the tickets of commands that others of their operation follow: -3 is ticket 0, -4 is ticket 1. */
const firstPart = -3;

interface RespOptions extends Pick<WireOptions<CommandWriter>, 'host' | 'port' | 'secure' | 'context'> {
  /** Undefined: the connection does not authenticate. */
  login: Login | undefined;
  /** Number of the server's database (default 0). */
  database?: number | undefined;
  /** Further commands that begin a connection, encoded. */
  greeting?: readonly Buffer[];
  /** Commands that an operation may consist of (default 1). */
  commandsMax?: number;
  replies: ReplyHandlers;
}

export interface ReplyHandlers {
  /** A reply for `ticket`: replyValue, replyNull or replyZero. */
  onReply(ticket: number, reply: number): void;
  /** A bulk string in the reply for `ticket`, before `onReply`; `left` as in `OnValue`. */
  onValue?: ((ticket: number, source: Buffer, start: number, end: number, left: number) => void) | undefined;
  /** An error reply for `ticket`: replyError or replyNestedError. The text starts with the error code. */
  onErrorReply(ticket: number, reply: number, text: string): void;
  /** A reply to a pipelined command that is not the last one of its request. */
  onPart(ticket: number, reply: number, error: string | undefined): void;
}

export function respConnection(options: RespOptions): RespConnection {
  const { host, port, secure, context, commandsMax = 1, greeting = [] } = options;
  const handshake = [...handshakeOf(options.login, options.database), ...greeting];
  return new WireConnection({
    host,
    port,
    secure,
    context,
    writer: new CommandWriter(),
    protocol: (connection) => new RespProtocol(connection, handshake, options.replies),
    // Each ticket may also await the reply to a DISCARD or UNWATCH.
    inFlightMax: context.workers * (commandsMax + 1) + handshake.length,
  });
}

/** Notes that `ticket` awaits the reply to the command just written, which others of its operation follow. */
export function expectPart(connection: RespConnection, ticket: number): void {
  connection.expect(firstPart - ticket);
}

/** Notes that nobody needs the reply to the command just written. */
export function expectNothing(connection: RespConnection): void {
  connection.expect(silentCommand);
}

class RespProtocol implements WireProtocol {
  readonly server = 'a Redis server';
  readonly hintFor = loginHint;
  readonly #connection: RespConnection;
  readonly #handshake: readonly Buffer[];
  readonly #replies: ReplyHandlers;
  readonly #reader: ReplyReader;
  /** Replies to the handshake that are still to come. */
  #handshakeLeft = 0;

  constructor(connection: RespConnection, handshake: readonly Buffer[], replies: ReplyHandlers) {
    this.#connection = connection;
    this.#handshake = handshake;
    this.#replies = replies;
    const { onValue } = replies;
    this.#reader = new ReplyReader(
      (reply) => this.#onReply(reply),
      onValue &&
        ((source, start, end, left) => {
          const ticket = connection.nextTicket;
          if (ticket >= 0) onValue(ticket, source, start, end, left);
        }),
    );
  }

  begin(): void {
    this.#reader.reset();
    for (const command of this.#handshake) {
      this.#connection.writer.raw(command);
      this.#connection.expect(handshakeCommand);
    }
    this.#handshakeLeft = this.#handshake.length;
  }

  read(bytes: Buffer, length: number): void {
    this.#reader.push(bytes, length);
  }

  #onReply(reply: number): void {
    const ticket = this.#connection.takeTicket();
    if (ticket >= 0) {
      if (reply >= replyError) this.#replies.onErrorReply(ticket, reply, this.#reader.errorText);
      else this.#replies.onReply(ticket, reply);
    } else if (ticket <= firstPart) {
      const error = reply >= replyError ? this.#reader.errorText : undefined;
      this.#replies.onPart(firstPart - ticket, reply, error);
    } else if (ticket === silentCommand) return;
    else if (reply === replyError && isRefusal(this.#reader.errorText))
      this.#connection.refuse(this.#reader.errorText);
    else if (--this.#handshakeLeft === 0) this.#connection.opened();
  }
}
