// An HTTP/1.1 connection with one request in flight. A server may close it after a reply or while it is idle: that is not
// a failure, and the next request reconnects. A request that is in flight when it closes fails.
import type { TicketedContext } from '../../bench/driver.js';
import { ByteWriter } from '../wire/byte-writer.js';
import { noTicket, WireConnection, type WireProtocol } from '../wire/connection.js';
import type { SocketAddress } from '../wire/open-socket.js';
import { ReplyReader } from './reply-reader.js';

/** Like `ReplyListener`, with the ticket that the reply belongs to. */
export interface ReplyHandlers {
  onHead(ticket: number, reader: ReplyReader): number;
  onBody(ticket: number, body: Buffer, reader: ReplyReader): void;
  onReply(ticket: number, reader: ReplyReader): void;
}

export class HttpConnection implements WireProtocol {
  readonly server = 'an HTTP server';
  readonly wire: WireConnection;
  readonly #reader: ReplyReader;
  /** Whether the current socket has carried a reply. A server that closes sockets without one is retried with a backoff. */
  #hasReplied = false;
  #idleSeconds = 0;

  constructor(address: SocketAddress, context: TicketedContext, replies: ReplyHandlers) {
    const wire = new WireConnection({
      ...address,
      context,
      writer: new ByteWriter(),
      protocol: () => this,
      inFlightMax: 1,
    });
    const reader: ReplyReader = new ReplyReader({
      // Some servers send 408 on an idle connection before they close it.
      onHead: () => (wire.nextTicket === noTicket ? 0 : replies.onHead(wire.nextTicket, reader)),
      onBody: (source, start, end) => replies.onBody(wire.nextTicket, source.subarray(start, end), reader),
      onReply: () => {
        const isIdleNotice = reader.isLast && wire.nextTicket === noTicket && reader.status === 408;
        const ticket = isIdleNotice ? noTicket : wire.takeTicket();
        this.#hasReplied = true;
        this.#idleSeconds = 0;
        if (reader.isLast) wire.leave();
        if (ticket !== noTicket) replies.onReply(ticket, reader);
      },
    });
    this.wire = wire;
    this.#reader = reader;
  }

  begin(): void {
    this.#reader.reset();
    this.#hasReplied = false;
    this.wire.opened();
  }

  read(bytes: Buffer, length: number): void {
    this.#reader.push(bytes, length);
  }

  closed(isEnded: boolean): boolean {
    return (isEnded && this.#reader.end()) || (this.#hasReplied && this.#reader.isBetweenReplies);
  }

  /** Call it every second. Leaves an idle connection before the server's Keep-Alive timeout can race with a request. */
  tick(): void {
    const { keepAliveSeconds } = this.#reader;
    const isIdle = this.#hasReplied && this.wire.ready && this.wire.nextTicket === noTicket;
    this.#idleSeconds = isIdle ? this.#idleSeconds + 1 : 0;
    if (keepAliveSeconds > 0 && this.#idleSeconds >= Math.max(1, keepAliveSeconds - 1)) {
      this.#idleSeconds = 0;
      this.wire.leave();
    }
  }
}
