// The connection of one consumer on a RESP server. What it asks for, and what the replies mean, is up to its `Reading`.
import type { Socket } from 'node:net';
import type { Consumer, Inbox } from '../../../bench/config/driver.js';
import { withMachineLimit } from '../../../platform/machine-limits.js';
import { placeOf, unreachableMessage } from '../../wire/connect-errors.js';
import { openSocket } from '../../wire/open-socket.js';
import type { NodeEndpoint } from '../cluster/slot-map.js';
import type { ServerAccess } from '../resp/ask-server.js';
import { handshakeOf, isRefusal, loginHint } from '../resp/handshake.js';
import { type Frame, RespFrameReader } from './frame-reader.js';

export interface TopicServer extends NodeEndpoint, ServerAccess {
  readonly database: number;
}

/** The dialog on one connection. */
export interface Reading {
  /** The consumer is subscribed once this command has been answered. */
  readonly opening: Buffer;
  /** Both return the commands to send next. `read` throws if the subscription has ended. */
  first?(): Buffer;
  read(frame: Frame): Buffer | undefined;
  /** The likely cause if the server closes the connection. */
  readonly closeHint?: string;
}

interface RespConsumerOptions {
  readonly inbox: Inbox;
  readonly timeoutMs: number;
  locate(): Promise<TopicServer>;
  reading(): Reading;
}

export class RespConsumer implements Consumer {
  readonly #options: RespConsumerOptions;
  #socket: Socket | undefined;
  #isClosed = false;

  constructor(options: RespConsumerOptions) {
    this.#options = options;
  }

  async subscribe(): Promise<void> {
    const server = await this.#options.locate();
    if (!this.#isClosed) await new Promise<void>((resolve, reject) => this.#open(server, resolve, reject));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  #open(server: TopicServer, resolve: () => void, reject: (error: Error) => void): void {
    const { inbox, timeoutMs } = this.#options;
    const reading = this.#options.reading();
    const opening = [...handshakeOf(server.login, server.database), reading.opening];
    let unanswered = opening.length;
    let problem: string | undefined;
    const fail = (reason: string): void => {
      problem ??= reason;
      socket.destroy();
    };
    const reader = new RespFrameReader((frame) => {
      const { error } = frame;
      // The consumer group exists if another consumer of this run was first.
      if (error !== undefined && isRefusal(error) && !error.startsWith('BUSYGROUP'))
        throw new Error(`${placeOf(server)} replied ${error}${loginHint(error)}`);
      let next: Buffer | undefined;
      if (unanswered === 0) next = reading.read(frame);
      else if (--unanswered === 0) {
        clearTimeout(timer);
        next = reading.first?.();
        resolve();
      }
      if (next !== undefined) socket.write(next);
    });
    const socket = openSocket(server, (bytes, length) => {
      try {
        reader.push(bytes, length);
      } catch (error) {
        fail((error as Error).message);
      }
    });
    const timer = setTimeout(fail, timeoutMs, `${placeOf(server)} did not reply within ${timeoutMs} ms`);
    socket.on('error', ({ message }) => {
      if (unanswered > 0) fail(unreachableMessage(server, withMachineLimit(message)));
    });
    socket.once('close', () => {
      clearTimeout(timer);
      const closed = `${placeOf(server)} closed the connection`;
      if (unanswered > 0) reject(new Error(problem ?? closed));
      else if (!this.#isClosed) inbox.disconnected(problem ?? `${closed}${reading.closeHint ?? ''}`);
    });
    socket.write(Buffer.concat(opening));
    this.#socket = socket;
  }
}
