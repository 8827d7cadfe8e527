// A connection to a server that has frozen: the kernel still accepts connections, and nobody replies on them.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { TicketedContext } from '../../bench/driver.js';
import { ByteWriter } from './byte-writer.js';
import { WireConnection } from './connection.js';

/** An open connection, whose server replies to a greeting on the connections with these numbers only. */
async function openTo(greeted: readonly number[]) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    const number = sockets.push(socket);
    socket.on('error', () => {});
    socket.on('data', () => greeted.includes(number) && socket.write('hello'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const ended: number[] = [];
  const context = {
    workers: 2,
    options: { timeoutMs: 1000 },
    arrived: () => {},
    settled: () => {},
    failure: () => 2,
    complete: (ticket: number) => void ended.push(ticket),
  } as unknown as TicketedContext;
  const connection = new WireConnection({
    ...{ host: '127.0.0.1', port: (server.address() as AddressInfo).port, secure: undefined },
    context,
    writer: new ByteWriter(),
    protocol: (own) => ({
      server: 'a test server',
      begin: () => own.writer.raw(Buffer.from('hello')),
      read: () => own.opened(),
    }),
  });
  onTestFinished(async () => {
    await connection.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await connection.open();
  return { connection, sockets, ended };
}

const deadline = { timeout: 60_000 };

test('an operation that times out between two attempts to connect ends without waiting for the next', async () => {
  const { connection, sockets, ended } = await openTo([1]);
  // The pause before the next attempt lasts for the whole test.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  sockets[0]!.destroy();
  while (connection.ready) await turn();
  connection.wait(1);
  connection.abandon('an operation took longer than the timeout');
  await turn();
  expect(ended).toEqual([1]);
});

test('an attempt to connect again that gets no reply is given up, though no operation waits for it', async () => {
  const { connection, sockets } = await openTo([1, 3]);
  sockets[0]!.destroy();
  await vi.waitUntil(() => sockets.length === 3 && connection.ready, deadline);
  expect(sockets[1]!.readableEnded || sockets[1]!.destroyed).toBe(true);
});
