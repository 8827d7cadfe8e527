// One connection to a server that replies to requests in their order, shared by any number of tickets. Requests are sent once
// per batch, and replies belong to tickets by their order. A lost connection is opened again, with longer and longer pauses.
// What the bytes mean is left to the protocol, and what an operation means to the session.
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { TicketedContext } from '../../bench/driver.js';
import { withMachineLimit } from '../../platform/machine-limits.js';
import { SocketWriter } from '../../platform/socket-writer.js';
import type { ByteWriter } from './byte-writer.js';
import {
  clientCertificateHint,
  foreignMessage,
  placeOf,
  silenceMessage,
  tlsMessage,
  unreachableMessage,
} from './connect-errors.js';
import { type SecureOptions, serverNameOf } from './login.js';

const connectTimeoutMs = 5000;
/** A later attempt to connect may take as long as an operation, up to this. */
const attemptMsMax = 3_600_000;
/** The pause before an attempt to reconnect doubles from the first to the last of these. */
const reconnectMsFirst = 50;
const reconnectMsLast = 1000;
const readBufferBytes = 256 * 1024;
/** How long a connection that is no longer used waits for its server to close it. */
const lastCloseMs = 2000;
/** Stands for a request of the protocol's own among the tickets whose replies are awaited. */
export const noTicket = -1;

/** What a connection has to know of its protocol. */
export interface WireProtocol {
  /** The server in error messages: `a Redis server`. */
  readonly server: string;
  /**
   * The socket is connected: forgets what was half read, and writes what begins a connection. When the server has taken that,
   * the protocol calls `opened`; when it has refused, `refuse`.
   */
  begin(): void;
  /** Reads bytes[0..length), with `takeTicket` for each reply. Throws an error of one sentence if they are not of this protocol. */
  read(bytes: Buffer, length: number): void;
  /** Another possible cause when the server sends no reply while the connection opens. */
  readonly silenceHint?: string;
  /** Codes of operations that lost their connection, and of those that never had one, where these are others. */
  readonly lossCodes?: { readonly sent: string; readonly unsent: string };
  /** What to do about a refusal, as a further sentence. */
  hintFor?(refusal: string): string;
  /**
   * The server has closed the connection, in order (`isEnded`) or not. True: that is no failure. Requests without a reply are
   * written again on a new connection, which is opened when it is needed.
   */
  closed?(isEnded: boolean): boolean;
}

const usualLossCodes = { sent: 'connection_closed', unsent: 'not_connected' };
const noReply = 'no reply within';
const closedByServer = 'the connection was closed by the server';
/** All connections of a thread read into it, since what is kept of a reply is copied before the next read. */
let readBuffer: Buffer | undefined;

export interface WireOptions<Writer extends ByteWriter> {
  /** Or the path of a unix socket. */
  host: string;
  port: number;
  /** Undefined: the connection is not encrypted. */
  secure: SecureOptions | undefined;
  context: TicketedContext;
  writer: Writer;
  protocol(connection: WireConnection<Writer>): WireProtocol;
  /** Replies that may be awaited at the same time, where that is more than one for each ticket. */
  inFlightMax?: number;
  /** Opens the socket in place of `host`, `port` and `secure`, for example through a client that logs in. */
  dial?(): Promise<Socket>;
}

/** The server cannot be reached; it may be later. Other errors of `open` stay until a user changes something. */
export class UnreachableError extends Error {
  override readonly name = 'UnreachableError';
}

export class WireConnection<Writer extends ByteWriter = ByteWriter> {
  /** Requests can be written. Without a connection, tickets `wait` for the next attempt to connect. */
  ready = false;
  readonly writer: Writer;
  readonly #options: WireOptions<Writer>;
  readonly #context: TicketedContext;
  readonly #protocol: WireProtocol;
  /** Tickets whose replies are awaited, oldest first: a ring of a power of two. */
  readonly #inFlight: Int32Array;
  #head = 0;
  #count = 0;
  /** How many of them have requests that were sent: no other may have a reply. */
  #sentCount = 0;
  /** Tickets submitted while there is no connection. */
  #waiting: number[] = [];
  /** Writes the request of a ticket that has waited; the session sets it. */
  writeWaiting: (ticket: number) => void = () => {};
  /** Operations that failed before anything of them was written. */
  #unsent: { ticket: number; failure: number }[] = [];
  #socket: Socket | undefined;
  /** Of that socket, from the first write on. */
  #output: SocketWriter | undefined;
  /** The protocol has begun on the present socket, and nobody has given up on it. */
  #isInUse = false;
  /** The server has ended the connection in order. */
  #isEnded = false;
  /** There is no connection, because none was needed since the last one was closed. */
  #isResting = false;
  #closed = false;
  #reconnectMs = reconnectMsFirst;
  #reconnectTimer: NodeJS.Timeout | undefined;
  /** Gives up a later attempt to connect that gets no reply. */
  #attemptTimer: NodeJS.Timeout | undefined;
  /** A server has accepted a socket. */
  #isAccepted = false;
  /** The protocol has begun on one, so TLS, if any, has worked. */
  #hasBegun = false;
  #isRefused = false;
  /** The server has sent something that none of this protocol sends. */
  #isForeign = false;
  #opening: { resolve: () => void; reject: (error: Error) => void } | undefined;
  #failure = '';

  constructor(options: WireOptions<Writer>) {
    this.#options = options;
    this.#context = options.context;
    this.writer = options.writer;
    this.#protocol = options.protocol(this);
    let capacity = 2;
    while (capacity < (options.inFlightMax ?? options.context.workers + 1)) capacity *= 2;
    this.#inFlight = new Int32Array(capacity);
  }

  /** Connects and waits until the protocol can begin; rejects with an error of one sentence when that fails. */
  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.abandon(`${noReply} ${connectTimeoutMs} ms`), connectTimeoutMs);
      this.#opening = {
        resolve: () => {
          clearTimeout(timer);
          resolve();
        },
        reject: (error) => {
          clearTimeout(timer);
          reject(error);
        },
      };
      this.#connect();
    });
  }

  /** After `open` has failed: keeps trying to connect, as after the loss of a connection. */
  keepTrying(): void {
    if (!this.#closed) this.#reconnectTimer = setTimeout(() => this.#connect(), this.#reconnectMs);
  }

  /** Notes that `ticket` awaits the reply to the request just written. */
  expect(ticket: number): void {
    this.#inFlight[(this.#head + this.#count) & (this.#inFlight.length - 1)] = ticket;
    this.#count++;
  }

  /** The ticket that the next reply belongs to; `noTicket` when none is awaited. */
  get nextTicket(): number {
    return this.#count === 0 ? noTicket : this.#inFlight[this.#head]!;
  }

  /** The ticket of a reply that is complete. */
  takeTicket(): number {
    // Taken for the reply to the next request, it would answer a server that never stops for ever.
    if (this.#sentCount === 0) throw new Error('the server sends replies that nobody asked for');
    const ticket = this.#inFlight[this.#head]!;
    // An empty ring restarts at 0, so a connection with one request in flight always uses the same cache line.
    this.#head = --this.#count === 0 ? 0 : (this.#head + 1) & (this.#inFlight.length - 1);
    this.#sentCount--;
    return ticket;
  }

  /** The server has taken what begins a connection. */
  opened(): void {
    this.ready = true;
    clearTimeout(this.#attemptTimer);
    this.#reconnectMs = reconnectMsFirst;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const ticket of waiting) this.writeWaiting(ticket);
    this.flush();
  }

  /** It has refused: the first refusal says why, and those of what came behind it say less. */
  refuse(reason: string): void {
    if (!this.#isRefused) this.abandon(reason);
    this.#isRefused = true;
  }

  /** Keeps `ticket` until the next connection is there (then `writeWaiting` writes its request) or has failed. */
  wait(ticket: number): void {
    this.#waiting.push(ticket);
    if (this.#isResting) this.#connect();
  }

  /** Ends an operation of which nothing was written, and nothing will be, with a failure of the context. */
  fail(ticket: number, failure: number): void {
    // An operation must not end within the call that submits it.
    if (this.#unsent.length === 0) setImmediate(() => this.#failUnsent());
    this.#unsent.push({ ticket, failure });
  }

  /** Leaves the connection, which its server closes soon; the next operation opens another one. */
  leave(): void {
    const socket = this.#socket;
    this.ready = false;
    this.#socket = undefined;
    this.#isResting = true;
    // The side that closes first keeps the port for a minute, and there are not enough of them.
    socket?.setTimeout(lastCloseMs, () => socket.destroy());
  }

  flush(): void {
    const { buffer, end } = this.writer;
    this.writer.end = 0;
    if (end === 0 || this.#socket === undefined) return;
    this.#sentCount = this.#count;
    this.#output ??= new SocketWriter(this.#socket);
    // What the kernel did not take at once still refers to the buffer.
    if (!this.#output.write(buffer, end)) this.writer.renew();
  }

  /** Gives up on everything in flight, for example because one operation has timed out. */
  abandon(reason: string): void {
    this.#failure = reason;
    this.#isInUse = false;
    if (this.#socket !== undefined) this.#socket.destroy();
    // Waiting operations fail when their socket closes. Between two attempts to connect there is none, so they fail here.
    else if (this.#waiting.length > 0) {
      const { lossCodes = usualLossCodes } = this.#protocol;
      const failure = this.#context.failure(lossCodes.unsent, true, `${placeOf(this.#options)}: ${reason}`);
      for (const ticket of this.#waiting.splice(0)) this.fail(ticket, failure);
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.ready = false;
    clearTimeout(this.#reconnectTimer);
    clearTimeout(this.#attemptTimer);
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return;
    await new Promise<void>((resolve) => {
      socket.once('close', () => resolve());
      socket.destroy();
    });
  }

  #connect(): void {
    const { secure, dial } = this.#options;
    this.writer.take();
    this.#sentCount = 0;
    this.#isRefused = false;
    this.#isForeign = false;
    this.#isInUse = false;
    this.#isEnded = false;
    this.#isResting = false;
    this.#failure = closedByServer;
    if (this.#opening === undefined) this.#limitAttempt();
    if (dial !== undefined) {
      dial().then(
        (socket) => {
          this.#use(socket);
          socket.on('data', (chunk: Buffer) => this.#onBytes(socket, chunk, chunk.length));
          this.#begin();
        },
        (error: Error) => this.#onClose(error),
      );
      return;
    }
    const socket = secure === undefined ? this.#openPlain() : this.#openSecure(secure);
    this.#use(socket);
    socket.once('connect', () => {
      this.#isAccepted = true;
    });
    socket.once(secure === undefined ? 'connect' : 'secureConnect', () => this.#begin());
  }

  #limitAttempt(): void {
    const limitMs = Math.min(attemptMsMax, Math.max(connectTimeoutMs, this.#context.options.timeoutMs));
    this.#attemptTimer = setTimeout(() => this.abandon(`${noReply} ${limitMs} ms`), limitMs).unref();
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    this.#output = undefined;
    socket.on('error', (error) => {
      if (this.#socket === socket) this.#failure = error.message;
    });
    socket.once('end', () => {
      if (this.#socket === socket) this.#isEnded = true;
    });
    socket.once('close', () => {
      if (this.#socket === socket) this.#onClose();
    });
    if (this.#closed) socket.destroy();
  }

  #begin(): void {
    this.#isAccepted = true;
    this.#hasBegun = true;
    this.#isInUse = true;
    this.#protocol.begin();
    this.flush();
    this.#resolveOpening();
  }

  #resolveOpening(): void {
    if (!this.ready || this.#opening === undefined) return;
    this.#opening.resolve();
    this.#opening = undefined;
  }

  /** Reads all bytes into one buffer, so that none is allocated per read. */
  #openPlain(): Socket {
    const { host, port } = this.#options;
    const callback = (byteCount: number, buffer: Uint8Array): boolean => {
      this.#onBytes(socket, buffer as Buffer, byteCount);
      return true;
    };
    const address = host.startsWith('/') ? { path: host } : { host, port, noDelay: true };
    readBuffer ??= Buffer.allocUnsafeSlow(readBufferBytes);
    const socket = connect({ ...address, onread: { buffer: readBuffer, callback } });
    return socket;
  }

  #openSecure(secure: SecureOptions): Socket {
    const { host, port } = this.#options;
    const { ca, cert, key } = secure;
    const socket = connectTls({
      host,
      port,
      ca,
      cert,
      key,
      minVersion: 'TLSv1.2',
      ...serverNameOf(host, secure),
    });
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#onBytes(socket, chunk, chunk.length));
    return socket;
  }

  #onBytes(socket: Socket, buffer: Buffer, byteCount: number): void {
    if (socket !== this.#socket) return;
    const context = this.#context;
    context.arrived();
    try {
      this.#protocol.read(buffer, byteCount);
      this.#resolveOpening();
    } catch (error) {
      this.#isForeign = true;
      const other = otherServer(buffer);
      const isOther = other !== undefined && other !== this.#protocol.server;
      this.abandon(isOther ? `${other} answers there` : (error as Error).message);
    }
    context.settled();
  }

  #onClose(dialError?: Error): void {
    clearTimeout(this.#attemptTimer);
    this.ready = false;
    this.#socket = undefined;
    if (this.#isInUse && !this.#closed && this.#isNoFailure()) {
      if (this.#opening !== undefined || this.#waiting.length > 0) this.#connect();
      else this.#isResting = true;
      return;
    }
    if (dialError !== undefined) this.#failure = dialError.message;
    if (this.#opening !== undefined) {
      this.#opening.reject(dialError ?? this.#openError());
      this.#opening = undefined;
      return;
    }
    if (this.#closed) return;
    this.#reconnectTimer = setTimeout(() => this.#connect(), this.#reconnectMs);
    this.#reconnectMs = Math.min(2 * this.#reconnectMs, reconnectMsLast);
    this.#failAll();
  }

  /** Asks the protocol, and takes back the requests in flight if it says so. */
  #isNoFailure(): boolean {
    const context = this.#context;
    if (this.#protocol.closed === undefined) return false;
    context.arrived();
    const isNone = this.#protocol.closed(this.#isEnded);
    if (isNone) this.#waiting.push(...this.#takeInFlight());
    context.settled();
    return isNone;
  }

  #failUnsent(): void {
    const context = this.#context;
    const unsent = this.#unsent;
    this.#unsent = [];
    context.arrived();
    for (const { ticket, failure } of unsent) context.complete(ticket, failure);
    context.settled();
  }

  /** The tickets in flight, oldest first; their replies are no longer awaited. */
  #takeInFlight(): number[] {
    const tickets: number[] = [];
    for (; this.#count > 0; this.#count--) {
      const ticket = this.#inFlight[this.#head]!;
      this.#head = (this.#head + 1) & (this.#inFlight.length - 1);
      if (ticket >= 0) tickets.push(ticket);
    }
    return tickets;
  }

  /** Why `open` failed, and what to do. */
  #openError(): Error {
    const endpoint = this.#options;
    const { server, hintFor } = this.#protocol;
    const place = placeOf(endpoint);
    const reason = this.#failure;
    if (this.#isRefused)
      return new Error(`${place} refuses the connection: ${reason}${hintFor?.(reason) ?? ''}`);
    if (this.#isForeign) return new Error(foreignMessage(endpoint, server, reason));
    const isSilent = reason.startsWith(noReply);
    const isClosed = reason === closedByServer || /ECONNRESET|EPIPE|socket disconnected/.test(reason);
    if (this.#isAccepted && (isSilent || isClosed)) return this.#silenceError(isSilent);
    const ofTls = endpoint.secure && tlsMessage(endpoint, reason);
    if (ofTls !== undefined) return new Error(ofTls);
    return new UnreachableError(unreachableMessage(endpoint, reason));
  }

  /** The server has accepted the connection, and then said nothing, or closed it. It may be starting or stopping. */
  #silenceError(isSilent: boolean): Error {
    const { server, silenceHint } = this.#protocol;
    const hints = isSilent && silenceHint !== undefined ? [silenceHint] : [];
    if (this.#options.secure === undefined) {
      if (!isSilent) hints.unshift('if it wants TLS, add --tls');
    } else if (!this.#hasBegun) hints.unshift('if it has no TLS, leave out --tls');
    else if (!isSilent) hints.unshift(`if it checks its clients, ${clientCertificateHint}`);
    const does = isSilent
      ? `sends no reply within ${connectTimeoutMs / 1000} s`
      : 'closes it without a reply';
    return new UnreachableError(silenceMessage(this.#options, does, server, hints));
  }

  /** Fails all operations: those in flight may have taken effect, those that still waited were certainly not sent. */
  #failAll(): void {
    const context = this.#context;
    const lost = this.#takeInFlight();
    const waiting = this.#waiting;
    this.#waiting = [];
    const place = placeOf(this.#options);
    const example = this.#isForeign
      ? `${place} does not answer as ${this.#protocol.server} does: ${this.#failure}`
      : `${place}: ${withMachineLimit(this.#failure)}`;
    const { lossCodes = usualLossCodes } = this.#protocol;
    context.arrived();
    if (lost.length > 0) {
      const closed = context.failure(lossCodes.sent, false, example);
      for (const ticket of lost) context.complete(ticket, closed);
    }
    if (waiting.length > 0) {
      const refused = context.failure(lossCodes.unsent, true, example);
      for (const ticket of waiting) context.complete(ticket, refused);
    }
    context.settled();
  }
}

/** What answers there, if these first bytes of a reply say so. */
function otherServer(bytes: Buffer): string | undefined {
  if (bytes.toString('latin1', 0, 5) === 'HTTP/') return 'an HTTP server';
  // The frame SETTINGS on stream 0.
  if (bytes[0] === 0 && bytes.toString('hex', 3, 9) === '040000000000')
    return 'a server that speaks only HTTP/2';
  // An alert, as servers answer a request that is not encrypted.
  return bytes[0] === 0x15 && bytes[1] === 3 ? 'a server that wants TLS (--tls)' : undefined;
}
