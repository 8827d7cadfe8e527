/** Accepts clients, with or without TLS, and passes their bytes to the node. Limits how many may be connected. */
import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { addressOf, rememberAddress, tlsFailureText } from '../../platform/tls-failure.js';
import type { LogEvent } from '../environment.js';
import type { RkvNode } from '../node/index.js';
import { type ServerTls, tlsVersionMin } from '../security/server-tls.js';
import { RateLimitedLog } from './log.js';
import { readBytes, SocketPort } from './sockets.js';

interface ClientListenerOptions {
  /** Maximum number of clients; another one gets an error and is disconnected. Each costs a few kilobytes. */
  connectionsMax: number;
  /** Undefined until the node has begun: clients get an error until then, and are disconnected. */
  node(): RkvNode | undefined;
  /** Undefined: no encryption. */
  tls: ServerTls | undefined;
  log(event: LogEvent): void;
}

const tlsHandshakeTimeoutMs = 10_000;
/** Concurrent TLS handshakes; another connection is closed. */
const tlsHandshakesMax = 1024;

export class ClientListener {
  readonly server: Server;
  readonly #options: ClientListenerOptions;
  readonly #sockets = new Set<Socket>();
  readonly #log: RateLimitedLog;
  /** Whether a client has ever connected. */
  hasServed = false;
  /** Clients that were refused because there were too many. */
  rejected = 0;
  /** Clients whose TLS handshake failed, or whose certificate was refused. */
  handshakesRefused = 0;
  /** During their TLS handshake. */
  readonly #inHandshake = new Set<Socket>();

  constructor(options: ClientListenerOptions) {
    this.#options = options;
    this.#log = new RateLimitedLog(options.log);
    const { tls } = options;
    this.server =
      tls === undefined
        ? createServer({ noDelay: true, pauseOnConnect: true }, (socket) => this.#accept(socket))
        : this.#createTls(tls);
  }

  /** Accepts no more clients; those that are connected stay. */
  refuse(): void {
    this.server.close();
  }

  /** Accepts no more clients, and disconnects all. */
  close(): void {
    this.server.close();
    for (const socket of [...this.#sockets, ...this.#inHandshake]) socket.destroy();
  }

  #createTls({ cert, key, ca, clientAuth }: ServerTls): Server {
    const server = createTlsServer(
      {
        cert,
        key,
        ca,
        requestCert: clientAuth,
        // Node.js would close the connection without a word about the cause: the listener checks it.
        rejectUnauthorized: false,
        minVersion: tlsVersionMin,
        handshakeTimeout: tlsHandshakeTimeoutMs,
        noDelay: true,
      },
      (socket) => {
        if (clientAuth && !socket.authorized) this.#refuseHandshake(socket, certificateMistake(socket));
        else this.#accept(socket);
      },
    );
    server.on('tlsClientError', (error, socket) => this.#refuseHandshake(socket, tlsFailureText(error)));
    server.on('connection', (socket: Socket) => {
      if (this.#inHandshake.size >= tlsHandshakesMax) {
        socket.destroy();
        return;
      }
      rememberAddress(socket);
      this.#inHandshake.add(socket);
      socket.once('close', () => this.#inHandshake.delete(socket));
    });
    server.on('secureConnection', (socket) => this.#inHandshake.delete(socket));
    return server;
  }

  #refuseHandshake(socket: TLSSocket, reason: string): void {
    this.handshakesRefused++;
    this.#log.log({ level: 'warn', event: 'client-refused', from: addressOf(socket), reason });
    socket.on('error', () => {});
    socket.destroy();
  }

  #accept(accepted: Socket): void {
    const { connectionsMax } = this.#options;
    const node = this.#options.node();
    if (node === undefined || this.#sockets.size >= connectionsMax) {
      this.#reject(accepted, node === undefined);
      return;
    }
    const socket = readBytes(accepted, (bytes, length) => node.clientBytes(client, bytes, 0, length));
    // Broken connections are ordinary; 'close' follows.
    socket.on('error', () => {});
    this.#sockets.add(socket);
    this.hasServed = true;
    const client = node.openClient(new SocketPort(socket, () => node.clientDrained(client)));
    socket.once('close', () => {
      this.#sockets.delete(socket);
      node.clientClosed(client);
    });
  }

  #reject(socket: Socket, isEarly: boolean): void {
    socket.on('error', () => {});
    // Node.js notices the end of a connection only while reading.
    socket.resume();
    if (isEarly) {
      socket.end('-LOADING this node has not joined its cluster yet\r\n');
      return;
    }
    const { connectionsMax } = this.#options;
    this.rejected++;
    this.#log.log({ level: 'warn', event: 'client-refused', connectionsMax });
    socket.end('-ERR max number of clients reached\r\n');
  }
}

/** Why the certificate of a client is not accepted. */
function certificateMistake({ authorizationError }: TLSSocket): string {
  const cause = String(authorizationError);
  return cause === 'UNABLE_TO_GET_ISSUER_CERT'
    ? 'the client sent no certificate'
    : `certificate refused: ${cause}`;
}
