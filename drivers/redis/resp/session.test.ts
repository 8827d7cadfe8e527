import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { TicketedContext } from '../../../bench/config/driver.js';
import { openRespSession } from './session.js';

test('an operation without a command fails with an error that names it, and is never sent as a GET', async () => {
  const received: string[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      received.push(String(bytes));
      socket.write('+PONG\r\n');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  onTestFinished(() => void server.close());

  const session = await openRespSession({
    driver: 'redis',
    context: contextOf({ name: 'incr', kind: 'get' }),
    login: undefined,
    secure: undefined,
    endpoints: [{ host: '127.0.0.1', port }],
    route: () => 0,
    isDefinite: () => true,
  });
  expect(() => session.submit(0, 0)).toThrow('driver redis does not implement operation "incr"');
  session.flush();
  await session.close();
  expect(received).toEqual(['*1\r\n$4\r\nPING\r\n']);
});

function contextOf(operation: TicketedContext['operations'][number]): TicketedContext {
  const slots = () => ({ buffers: [Buffer.from('k')], start: Int32Array.of(0), end: Int32Array.of(1) });
  return {
    options: {
      endpoints: [],
      connections: 'shared',
      timeoutMs: 5000,
      concurrentWorkers: 1,
      settings: {},
    },
    workers: 1,
    operations: [operation],
    keys: slots(),
    values: slots(),
    keyIntegers: Float64Array.of(-1),
    failure: () => 0,
    complete: () => {},
    arrived: () => {},
    settled: () => {},
  };
}
