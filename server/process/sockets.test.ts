import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { Writable } from 'node:stream';
import { expect, test } from 'vitest';
import { readBytes, SocketPort } from './sockets.js';

/** Runs with a server that records each connection's input in `heard` and its socket in `sockets`. */
async function withServer(
  run: (server: { port: number; heard: string[]; buffers: Set<Buffer>; sockets: Socket[] }) => Promise<void>,
): Promise<void> {
  const heard: string[] = [];
  const buffers = new Set<Buffer>();
  const sockets: Socket[] = [];
  const server = createServer({ pauseOnConnect: true }, (accepted) => {
    const number = heard.push('') - 1;
    sockets.push(
      readBytes(accepted, (bytes, length) => {
        buffers.add(bytes);
        heard[number] += bytes.toString('latin1', 0, length);
      }),
    );
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    await run({ port: (server.address() as AddressInfo).port, heard, buffers, sockets });
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

test('connections share a buffer, but are answered and closed independently', () =>
  withServer(async ({ port, heard, buffers, sockets }) => {
    const [one, other] = [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')];
    one.write('first');
    await expect.poll(() => heard).toContain('first');
    other.write('second');
    await expect.poll(() => heard).toContain('second');
    expect(buffers.size).toBe(1);

    const asked = sockets[heard.indexOf('first')]!;
    expect(asked.remotePort).toBe(one.localPort);
    asked.write('answer');
    expect(String((await once(one, 'data'))[0])).toBe('answer');
    const closed = once(asked, 'close');
    one.end();
    await closed;
    expect(sockets.map(({ destroyed }) => destroyed)).toEqual(sockets.map((socket) => socket === asked));
    other.destroy();
  }));

test('a paused connection is not read, and resumes where it stopped', { tags: 'slow' }, () =>
  withServer(async ({ port, heard, sockets }) => {
    const client = connect(port, '127.0.0.1');
    client.write('a');
    await expect.poll(() => heard).toEqual(['a']);
    sockets[0]!.pause();
    const many = 'b'.repeat(32 * 1024 * 1024);
    let isTaken = false;
    client.write(many, () => {
      isTaken = true;
    });
    // More than the buffers in between can hold. An echo on another connection shows that time has passed.
    const other = connect(port, '127.0.0.1');
    other.write('c');
    await expect.poll(() => heard[1]).toBe('c');
    expect([heard[0], isTaken]).toEqual(['a', false]);
    sockets[0]!.resume();
    await expect.poll(() => heard[0]!.length, { timeout: 60_000 }).toBe(1 + many.length);
    client.destroy();
    other.destroy();
  }),
);

test('a socket without a handle is read like any other', async () => {
  const socket = new Socket();
  const heard: string[] = [];
  expect(readBytes(socket, (bytes, length) => heard.push(bytes.toString('latin1', 0, length)))).toBe(socket);
  socket.emit('data', Buffer.from('all'));
  expect(heard).toEqual(['all']);
  socket.destroy();
});

test('a port reports when it has drained, even if more was written while it waited', () => {
  const sending: (() => void)[] = [];
  const slow = new Writable({ write: (_chunk, _encoding, sent) => void sending.push(sent) });
  const told: number[] = [];
  const port = new SocketPort(slow as Socket, () => told.push(port.queuedBytes));
  for (const text of ['one', 'two']) expect(port.write(Buffer.from(text))).toBe(false);
  while (sending.length > 0) sending.shift()!();
  expect(told).toEqual([0]);
});
