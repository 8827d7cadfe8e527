// A connection to a memcached server, in the text protocol, or in the binary one where the server has no other: as with SASL (-S).
// What it begins with is in handshake.ts.
import { ByteWriter } from '../wire/byte-writer.js';
import { WireConnection, type WireOptions, type WireProtocol } from '../wire/connection.js';
import type { Login } from '../wire/login.js';
import { BinaryReplyReader } from './binary-reply-reader.js';
import { binaryHandshake, type Handshake, textHandshake } from './handshake.js';
import { type ReplyListener, ReplyReader } from './reply-reader.js';

/** Writes the requests of a connection, in its protocol. */
class MemcachedWriter extends ByteWriter {
  speaksBinary = false;
}

export type MemcachedConnection = WireConnection<MemcachedWriter>;

/** A command of the beginning, among the tickets whose replies are awaited. */
const ownCommand = -1;
/** Below it stand the tickets of commands that others of their operation follow: -2 is ticket 0, -3 is ticket 1. */
const firstPart = -2;

/** What is known of a server; its connections share it. */
export interface ServerTraits {
  /** It has hung up on a greeting in text, and further connections are binary. Undefined until one was answered or not. */
  speaksBinary: boolean | undefined;
  /** The largest item with its key, from the server's flag -I; infinite where a proxy does not tell. */
  itemBytesMax: number | undefined;
}

interface MemcachedOptions
  extends Pick<WireOptions<MemcachedWriter>, 'host' | 'port' | 'secure' | 'context'> {
  /** Used only where the server wants one: others would store it. */
  login: Login | undefined;
  server: ServerTraits;
  /** Commands that an operation may consist of. */
  commandsMax: number;
  /** The load uses `ms`. A server without meta commands would run its value as commands, so the handshake checks for them. */
  needsMeta: boolean;
  replies: ReplyHandlers;
}

export interface ReplyHandlers {
  /** A reply for `ticket` of a kind in reply-reader.ts; `text` is what `ReplyReader.text` says. */
  onReply(ticket: number, kind: number, text: string): void;
  /** The same for a command that others of the operation follow. */
  onPart(ticket: number, kind: number, text: string): void;
  /** A value in the reply for `ticket`, or a line of statistics, before `onReply`. */
  onValue: ((ticket: number, source: Buffer, start: number, end: number) => void) | undefined;
}

export function memcachedConnection(options: MemcachedOptions): MemcachedConnection {
  const { host, port, secure, context, commandsMax } = options;
  return new WireConnection({
    host,
    port,
    secure,
    context,
    writer: new MemcachedWriter(),
    protocol: (connection) => new MemcachedProtocol(connection, options),
    inFlightMax: context.workers * commandsMax + 1,
  });
}

/** Notes that `ticket` awaits the reply to the command just written, which others of its operation follow. */
export function expectPart(connection: MemcachedConnection, ticket: number): void {
  connection.expect(firstPart - ticket);
}

type HandshakeStep = 'greeting' | 'login' | 'settings' | 'meta';

const noMetaCommands = 'it does not support meta commands such as ms; use set, or memcached 1.6 or later';
const metaNoOp = Buffer.from('mn\r\n');

class MemcachedProtocol implements WireProtocol {
  readonly server = 'memcached';
  readonly lossCodes = { sent: 'connection_lost', unsent: 'disconnected' };
  readonly #connection: MemcachedConnection;
  readonly #options: MemcachedOptions;
  readonly #listener: ReplyListener;
  #reader: ReplyReader | BinaryReplyReader;
  #handshake: Handshake = textHandshake;
  /** Which reply of the beginning is awaited. */
  #step: HandshakeStep | 'none' = 'greeting';

  constructor(connection: MemcachedConnection, options: MemcachedOptions) {
    this.#connection = connection;
    this.#options = options;
    const { onValue } = options.replies;
    const handOver =
      onValue &&
      ((source: Buffer, start: number, end: number): void => {
        const ticket = connection.nextTicket;
        if (ticket >= 0) onValue(ticket, source, start, end);
      });
    this.#listener = {
      onReply: (kind) => this.#onReply(kind),
      onValue: handOver,
      onStatistic: (source, start, end) => {
        if (this.#step === 'settings') this.#onSetting(source.toString('latin1', start, end));
        else handOver?.(source, start, end);
      },
    };
    this.#reader = new ReplyReader(this.#listener);
  }

  begin(): void {
    const { writer } = this.#connection;
    if (this.#options.server.speaksBinary === true && !writer.speaksBinary) {
      writer.speaksBinary = true;
      this.#reader = new BinaryReplyReader(this.#listener);
      this.#handshake = binaryHandshake;
    }
    this.#reader.reset();
    this.#ask('greeting', this.#handshake.greeting);
  }

  read(bytes: Buffer, length: number): void {
    this.#reader.push(bytes, length);
  }

  closed(): boolean {
    const { server } = this.#options;
    if (this.#step === 'greeting' && !this.#connection.writer.speaksBinary && server.speaksBinary !== false) {
      server.speaksBinary = true;
      return true;
    }
    if (this.#step === 'meta') this.#connection.refuse(noMetaCommands);
    // Some proxies end the connection when they are asked for settings.
    if (this.#step !== 'settings') return false;
    server.itemBytesMax ??= Number.POSITIVE_INFINITY;
    return true;
  }

  hintFor(refusal: string): string {
    if (!/auth/i.test(refusal)) return '';
    return /unauthenticated/i.test(refusal)
      ? '. It requires credentials; set --user and --password-file'
      : '. Check --user and --password-file';
  }

  #ask(step: HandshakeStep, request: Buffer): void {
    this.#step = step;
    this.#connection.writer.raw(request);
    this.#connection.expect(ownCommand);
    // What a reply asks for is not flushed by the load loop.
    if (step !== 'greeting') this.#connection.flush();
  }

  #onReply(kind: number): void {
    const ticket = this.#connection.takeTicket();
    const { text } = this.#reader;
    if (ticket >= 0) this.#options.replies.onReply(ticket, kind, text);
    else if (ticket <= firstPart) this.#options.replies.onPart(firstPart - ticket, kind, text);
    else this.#onOwnReply(kind, text);
  }

  #onOwnReply(kind: number, text: string): void {
    const { server } = this.#options;
    const { wantsLogin, loggedIn, settings } = this.#handshake;
    if (this.#step === 'greeting') {
      const isWanted = wantsLogin(kind, text);
      server.speaksBinary ??= false;
      if (isWanted) {
        this.#logIn(text);
        return;
      }
    }
    if (this.#step === 'login' && kind !== loggedIn) this.#connection.refuse(text);
    else if (this.#step === 'meta' && text !== 'MN') this.#connection.refuse(noMetaCommands);
    else if (this.#step !== 'settings' && server.itemBytesMax === undefined) this.#ask('settings', settings);
    else {
      server.itemBytesMax ??= Number.POSITIVE_INFINITY;
      if (this.#step !== 'meta' && this.#options.needsMeta && !this.#connection.writer.speaksBinary) {
        this.#ask('meta', metaNoOp);
        return;
      }
      this.#step = 'none';
      this.#connection.opened();
    }
  }

  #logIn(offered: string): void {
    const { login } = this.#options;
    const request = login === undefined ? 'unauthenticated' : this.#handshake.logIn(login, offered);
    if (typeof request === 'string') this.#connection.refuse(request);
    else this.#ask('login', request);
  }

  #onSetting(line: string): void {
    const [, bytes] = /^STAT item_size_max (\d+)$/.exec(line) ?? [];
    if (bytes !== undefined) this.#options.server.itemBytesMax = Number(bytes);
  }
}
