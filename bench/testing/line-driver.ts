// A custom driver for line-server.ts.
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import type { Driver } from '../config/driver.js';

export default {
  name: 'line',
  operations: ['get', 'put', 'delete'],
  async open(_, { endpoints }) {
    const socket = connect({ ...endpoints[0]!, noDelay: true }).on('error', () => {});
    await once(socket, 'connect');
    const lines = createInterface(socket)
      .on('error', () => {})
      [Symbol.asyncIterator]();
    return {
      async run(operation, drawKey, drawValue) {
        socket.write(
          `${operation} ${drawKey()} ${operation === 'put' ? drawValue().toString('base64') : ''}\n`,
        );
        const reply: string = (await lines.next()).value ?? '-connection closed';
        if (reply.startsWith('-'))
          return { kind: 'failed', code: 'error', message: reply.slice(1), definite: false };
        return reply === '?'
          ? { kind: 'missing' }
          : { kind: 'ok', value: Buffer.from(reply.slice(1), 'base64') };
      },
      close: () => void socket.destroy(),
    };
  },
} satisfies Driver;
