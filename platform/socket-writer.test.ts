import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SocketWriter } from './socket-writer.js';

/** Starts a loopback server and returns a way to connect to it. */
async function listening() {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return async (whileConnecting: (socket: Socket) => void = () => {}) => {
    const near = connect(port, '127.0.0.1');
    whileConnecting(near);
    const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')]);
    onTestFinished(() => {
      near.destroy();
      far.destroy();
    });
    return { near, far: far as Socket, writer: new SocketWriter(near) };
  };
}

test.skipIf(process.platform === 'win32')(
  'writes the first bytes of a buffer without the stream',
  async () => {
    const { near, far, writer } = await (await listening())();
    const write = vi.spyOn(near, 'write');
    expect(writer.write(Buffer.from('hello, world'), 5)).toBe(true);
    expect(write).not.toHaveBeenCalled();
    near.end();
    expect(String(await buffer(far))).toBe('hello');
  },
);

test.each([100, 70_001, 9_000_000])(
  'keeps the order of writes of %i bytes to a slow reader',
  { tags: 'slow' },
  async (size) => {
    const { near, far, writer } = await (await listening())();
    const sent: Buffer[] = [];
    const write = (length: number): boolean => {
      const bytes = Buffer.alloc(length, `${sent.length} is this write;`);
      sent.push(Buffer.from(bytes));
      const isFree = writer.write(bytes, length);
      if (isFree) bytes.fill(0);
      return isFree;
    };
    while (write(size));
    const received: Buffer[] = [];
    // The kernel buffer has space again while older bytes are still queued in the stream.
    far.on('data', (chunk: Buffer) => {
      if (received.push(chunk) < 200) write(10);
      else near.end();
    });
    await once(far.resume(), 'end');
    expect(Buffer.concat(received).equals(Buffer.concat(sent))).toBe(true);
  },
);

test('does not write to its file descriptor after that was reused', async () => {
  const pair = await listening();
  const old = await pair();
  old.near.destroy();
  const next = await pair();
  old.writer.write(Buffer.from('stray'), 5);
  next.near.end('own');
  expect(String(await buffer(next.far))).toBe('own');
});

test('writes to a socket that is still connecting', async () => {
  const pair = await listening();
  const { near, far } = await pair((socket) => new SocketWriter(socket).write(Buffer.from('early'), 5));
  near.end();
  expect(String(await buffer(far))).toBe('early');
});

test('reports a connection reset as a socket error', async () => {
  const { near, far, writer } = await (await listening())();
  const failed = once(near, 'error');
  far.resetAndDestroy();
  writer.write(Buffer.from('late'), 4);
  expect((await failed)[0].code).toMatch(/ECONNRESET|EPIPE/);
});
