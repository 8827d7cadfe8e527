/** Why a TLS handshake failed, and with whom, in words for logs and messages. */
import type { Socket } from 'node:net';

export const withoutTlsText = 'the other side does not use TLS';

/** The cause, without the codes and source lines that OpenSSL puts around it; undefined for a message of others. */
export function openSslCause(message: string): string | undefined {
  return /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1];
}

/** Why a handshake failed, for the logs and messages of a server and its clients. */
export function tlsFailureText(error: Error): string {
  const cause = openSslCause(error.message);
  if (cause === undefined)
    return error.message === 'socket hang up'
      ? 'the other side ended the handshake; it may not trust the certificate of this node'
      : error.message;
  return /^(wrong version number|http request|packet length too long)$/.test(cause) ? withoutTlsText : cause;
}

/** Call it for each new connection of a TLS server: Node.js knows the address of a closed one only if it was read before. */
export function rememberAddress(socket: Socket): void {
  void socket.remoteAddress;
}

/** The address of the other side, also of a TLS socket that is closed already. */
export function addressOf(socket: Socket & { _parent?: Socket | null }): string {
  return socket.remoteAddress ?? socket._parent?.remoteAddress ?? '';
}
