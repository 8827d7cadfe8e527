/** Writes to a socket with one system call and little else, for the server and for drivers. */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';

/**
 * `socket.write` makes several objects and schedules a callback each time. This writes to the socket's file descriptor
 * instead. The stream gets what the kernel does not take at once, and everything with TLS or on Windows.
 *
 * Such writes do not count in `socket.bytesWritten`, and do not restart `socket.setTimeout`.
 */
export class SocketWriter {
  readonly #socket: Socket;
  /** Negative where there is none to write to. */
  readonly #descriptor: number;

  /** Make it when the socket is connected: until then its descriptor may change, and the stream is used for good. */
  constructor(socket: Socket) {
    this.#socket = socket;
    const { _handle: handle } = socket as { _handle?: { fd?: number } | null };
    this.#descriptor = socket instanceof TLSSocket || socket.connecting ? -1 : (handle?.fd ?? -1);
  }

  /**
   * Writes `bytes[0..length)`. False: some of them wait in the stream, so the caller must not change them. A failure is an
   * `error` event of the socket. Bytes for a socket that has ended are dropped.
   */
  write(bytes: Buffer, length: number): boolean {
    const socket = this.#socket;
    // The descriptor of a destroyed socket may belong to another file by now.
    if (socket.destroyed || socket.writableEnded) return true;
    let written = 0;
    if (this.#descriptor >= 0 && socket.writableLength === 0) {
      try {
        written = writeSync(this.#descriptor, bytes, 0, length);
      } catch (error) {
        if (!isFull(error)) {
          socket.destroy(error as Error);
          return true;
        }
      }
      if (written === length) return true;
    }
    socket.write(bytes.subarray(written, length));
    return socket.writableLength === 0;
  }
}

function isFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EAGAIN' || code === 'ENOBUFS';
}
