/** Describes TLS handshake failures for logs and error messages. */
import type { Socket } from 'node:net';

export const withoutTlsText = 'the other side does not use TLS';

/**
 * Extracts the reason from an OpenSSL error message, without codes and source locations. Returns undefined
 * for other messages.
 */
export function openSslCause(message: string): string | undefined {
  return /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1];
}

/** Explains in plain words why a handshake failed. */
export function tlsFailureText(error: Error): string {
  const cause = openSslCause(error.message);
  if (cause === undefined)
    return error.message === 'socket hang up'
      ? 'the other side closed the connection during the handshake; it may not trust the certificate of this node'
      : error.message;
  return /^(wrong version number|http request|packet length too long)$/.test(cause) ? withoutTlsText : cause;
}

/**
 * Call this for every new connection to a TLS server. Node.js can report the address of a closed socket only
 * if `remoteAddress` was read while the socket was open.
 */
export function rememberAddress(socket: Socket): void {
  void socket.remoteAddress;
}

/** Returns the remote address, even for a TLS socket that is already closed. */
export function addressOf(socket: Socket & { _parent?: Socket | null }): string {
  return socket.remoteAddress ?? socket._parent?.remoteAddress ?? '';
}
