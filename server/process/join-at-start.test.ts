import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import type { JoinOffer } from '../environment.js';
import { joinOfferFetcher } from './join-at-start.js';

it.each<[string, (socket: Socket) => void, JoinOffer]>([
  [
    'is not rkv',
    (socket) => socket.write("-ERR unknown command 'RKV.STATE', with args beginning with: 'ab' \r\n"),
    { kind: 'refused', why: 'it is not an rkv server' },
  ],
  [
    'requires TLS',
    (socket) => socket.destroy(),
    { kind: 'failed', why: expect.stringContaining('start this node with --tls-cert') },
  ],
])('a joining node gets the reason when the target server %s', async (_, answer, offer) => {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', () => answer(socket));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const fetchJoinOffer = joinOfferFetcher({ secret: undefined, tls: undefined });
  const told = await new Promise((done) =>
    fetchJoinOffer({ host: '127.0.0.1', port, login: undefined }, done),
  );
  server.close();
  expect(told).toEqual(offer);
});
