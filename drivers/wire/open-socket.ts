// Opens the TCP, Unix or TLS socket of a wire connection.
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type SecureOptions, serverNameOf } from './login.js';
import { routeTo } from './routes.js';

export interface SocketAddress {
  /** A host name, an IP address or the path of a Unix socket. */
  host: string;
  port: number;
  /** TLS settings, or undefined for a plaintext connection. */
  secure: SecureOptions | undefined;
}

const readBufferBytes = 256 * 1024;
/** All plaintext sockets of a thread share this buffer, so reading allocates nothing. */
let readBuffer: Buffer | undefined;

/** Starts connecting. The bytes passed to `onBytes` are valid only during the call. */
export function openSocket(
  { host, port, secure }: SocketAddress,
  onBytes: (bytes: Buffer, length: number) => void,
): Socket {
  const route = routeTo({ host, port });
  if (secure !== undefined) {
    const { ca, cert, key } = secure;
    return connectTls({ ...route, ca, cert, key, minVersion: 'TLSv1.2', ...serverNameOf(host, secure) })
      .setNoDelay(true)
      .on('data', (chunk: Buffer) => onBytes(chunk, chunk.length));
  }
  const callback = (length: number, bytes: Uint8Array): boolean => {
    onBytes(bytes as Buffer, length);
    return true;
  };
  const address = host.startsWith('/') ? { path: host } : { ...route, noDelay: true };
  readBuffer ??= Buffer.allocUnsafeSlow(readBufferBytes);
  return connect({ ...address, onread: { buffer: readBuffer, callback } });
}
