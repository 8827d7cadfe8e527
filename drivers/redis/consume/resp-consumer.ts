// The connection of one consumer on a RESP server. What it asks for, and what the replies mean, is up to its `Reading`.
import type { Socket } from 'node:net';
import type { Consumer, Inbox } from '../../../bench/config/driver.js';
import { withMachineLimit } from '../../../platform/machine-limits.js';
import { placeOf, unreachableMessage } from '../../wire/connect-errors.js';
import { openSocket } from '../../wire/open-socket.js';
import type { NodeEndpoint } from '../cluster/slot-map.js';
import { handshakeOf, isRefusal, loginHint } from '../resp/handshake.js';
import { type Frame, RespFrameReader } from './frame-reader.js';
import type { TopicServer, TopicServers } from './topic-servers.js';

/** A consumer that has received nothing for this long checks whether its server is still a master. */
const silenceMs = 500;
/** Another consumer has created the group, or a command that only tests a permission was allowed. */
const expectedErrors = /^(BUSYGROUP|ERR timeout is negative)/;

/** The dialog on one connection. */
export interface Reading {
  /** The consumer is subscribed once these have been answered. They need every permission that reading does. */
  readonly opening: readonly Buffer[];
  /** Both return the commands to send next. `read` throws if the subscription has ended. */
  first?(): Buffer;
  read(frame: Frame): Buffer | undefined;
  /** The likely cause if the server closes the connection. */
  readonly closeHint?: string;
}

interface RespConsumerOptions {
  readonly inbox: Inbox;
  readonly timeoutMs: number;
  readonly servers: TopicServers;
  /** Set if the consumer must stay on these nodes of a cluster, instead of following its topic's master. */
  readonly nodes?: readonly NodeEndpoint[] | undefined;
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
    const { servers, inbox, nodes } = this.#options;
    const { serverOf, isCluster, masters } = await servers.find();
    const master = serverOf(inbox.topic);
    if (nodes === undefined || !isCluster) return this.#subscribeAt(master, masters !== undefined);
    // Only the nodes of one shard accept a subscription to a sharded channel.
    let refusal = '';
    for (const turn of nodes.keys()) {
      const { host, port } = nodes[(inbox.workerId - 1 + turn) % nodes.length]!;
      try {
        return await this.#subscribeAt({ ...master, host, port }, false);
      } catch (error) {
        refusal = (error as Error).message;
      }
    }
    throw new Error(
      refusal.includes('MOVED')
        ? `${refusal}; give the consumers the endpoint of a node in every shard`
        : refusal,
    );
  }

  async #subscribeAt(server: TopicServer, canFailOver: boolean): Promise<void> {
    if (this.#isClosed) return;
    await new Promise<void>((resolve, reject) => this.#open(server, canFailOver, resolve, reject));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
    this.#options.servers.close();
  }

  /** A master that hangs keeps its connections open, so only the other servers can say that it was replaced. */
  #watchMaster(socket: Socket, place: string, onReplaced: (reason: string) => void): void {
    let bytesRead = 0;
    const timer = setInterval(async () => {
      const isSilent = socket.bytesRead === bytesRead;
      bytesRead = socket.bytesRead;
      if (!isSilent) return;
      const layout = await this.#options.servers.find(silenceMs / 2).catch(() => undefined);
      if (layout?.masters?.includes(place) === false) onReplaced(`${place} is no longer a master`);
    }, silenceMs);
    socket.once('close', () => clearInterval(timer));
  }

  #open(
    server: TopicServer,
    canFailOver: boolean,
    resolve: () => void,
    reject: (error: Error) => void,
  ): void {
    const { inbox, timeoutMs } = this.#options;
    const reading = this.#options.reading();
    const opening = [...handshakeOf(server.login, server.database), ...reading.opening];
    let unanswered = opening.length;
    let problem: string | undefined;
    const fail = (reason: string): void => {
      problem ??= reason;
      socket.destroy();
    };
    const reader = new RespFrameReader((frame) => {
      const { error } = frame;
      if (error !== undefined && isRefusal(error) && !expectedErrors.test(error))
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
    if (canFailOver) this.#watchMaster(socket, placeOf(server), fail);
    socket.write(Buffer.concat(opening));
    this.#socket = socket;
  }
}
