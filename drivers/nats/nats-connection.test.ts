import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { nkeySeedOf, untilGreeted } from './nats-connection.js';

/** Returns the result of checking a server that handles connections as given. */
async function lookAt(greet: (socket: Socket) => void): Promise<string> {
  const server = createServer(greet).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const outcome = await untilGreeted(host, 100).then(
    () => 'is NATS',
    ({ message }: Error) => message,
  );
  server.close();
  await once(server, 'close');
  return outcome;
}

test('distinguishes a NATS server from other listeners', async () => {
  expect(await lookAt((socket) => socket.write('INFO {"server_id":"x"}\r\n'))).toBe('is NATS');
  expect(await lookAt((socket) => socket.write('SSH-2.0\r\n'))).toBe('it is not a NATS server');
  expect(await lookAt((socket) => socket.end())).toMatch(/was closed/);
  // Redis, for example, waits silently for commands.
  expect(await lookAt(() => {})).toMatch(/no greeting within 0\.1 s/);
});

test('finds the seed in every file format that NATS tools write', () => {
  const seed = `SUA${'M2'.repeat(27)}A`;
  const publicKey = `U${'B'.repeat(55)}`;
  for (const text of [
    seed,
    `${seed}\n${publicKey}\n`,
    `-----BEGIN USER NKEY SEED-----\r\n${seed}\r\n------END USER NKEY SEED------\r\n`,
  ])
    expect(nkeySeedOf(text)).toBe(seed);
  expect(nkeySeedOf(publicKey)).toBeUndefined();
});
