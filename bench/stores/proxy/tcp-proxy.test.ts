// Tests the proxy between real sockets. Times are checked only against lower bounds, except where the
// alternative would take many times longer.
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { testSeed as seed } from '../../../platform/testing/property-runs.js';
import { Xoshiro128 } from '../../statistics/random/index.js';
import { until } from '../../testing/run-rkv.js';
import { freePort } from '../../testing/stores.js';
import { heldBytesMax } from './proxy-link.js';
import { TcpProxy } from './tcp-proxy.js';

const host = '127.0.0.1';
const echo = (socket: Socket): unknown => socket.pipe(socket);
const delay = (latencyMs: number, jitterMs = 0) => ({ kind: 'delay', latencyMs, jitterMs }) as const;

async function serve(port: number, onConnection: (socket: Socket) => unknown): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    socket.on('error', () => {});
    onConnection(socket);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(port, host), 'listening');
  return server;
}

async function proxyTo(port: number): Promise<TcpProxy> {
  const proxy = await TcpProxy.start({
    target: { host, port },
    seed: [seed, 0, 0],
    onFailure: (error) => expect.unreachable(error.message),
  });
  onTestFinished(() => proxy.close());
  return proxy;
}

async function proxied(onConnection: (socket: Socket) => unknown): Promise<TcpProxy> {
  const port = await freePort();
  await serve(port, onConnection);
  return proxyTo(port);
}

/** `ended` resolves with `FIN` or the code of the error. */
function clientOf(proxy: TcpProxy) {
  const socket = connect({ ...proxy.address, allowHalfOpen: true, noDelay: true });
  onTestFinished(() => void socket.destroy());
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  const ask = async (text: string): Promise<void> => {
    socket.write(text);
    await once(socket, 'data');
  };
  return { socket, ask, received: () => Buffer.concat(chunks), ended: endOf(socket) };
}

function endOf(socket: Socket): Promise<string | undefined> {
  return new Promise((resolve) => {
    socket.on('end', () => resolve('FIN'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code));
  });
}

test(`bytes arrive intact and in order while delays start and end (seed ${seed})`, {
  tags: 'slow',
}, async () => {
  const proxy = await proxied(echo);
  const converse = async (stream: number): Promise<void> => {
    const random = new Xoshiro128([seed, stream, 0]);
    const client = clientOf(proxy);
    const sent: Buffer[] = [];
    let endDelay: (() => boolean) | undefined;
    for (let i = 0; i < 300; i++) {
      if (random.next() % 20 === 0) {
        endDelay?.();
        const latencyMs = random.next() % 30;
        endDelay = random.next() % 2 === 0 ? proxy.disturb(delay(latencyMs, latencyMs)) : undefined;
      }
      const words = Uint32Array.from({ length: 2 ** (random.next() % 15) }, () => random.next());
      sent.push(Buffer.from(words.buffer, random.next() % 4));
      client.socket.write(sent.at(-1)!);
      if (random.next() % 2 === 0) await nextTurn();
    }
    client.socket.end();
    endDelay?.();
    expect(await client.ended).toBe('FIN');
    expect(client.received().equals(Buffer.concat(sent))).toBe(true);
  };
  await Promise.all([0, 1, 2, 3].map(converse));
});

test('no round trip is faster than the latency minus the jitter, and the jitter reaches above the latency', {
  tags: 'slow',
}, async () => {
  const proxy = await proxied(echo);
  const client = clientOf(proxy);
  proxy.disturb(delay(10, 8));
  const timesMs: number[] = [];
  for (let i = 0; i < 60; i++) {
    const startMs = performance.now();
    await client.ask('x');
    timesMs.push(performance.now() - startMs);
  }
  expect(Math.min(...timesMs)).toBeGreaterThanOrEqual(2);
  expect(Math.max(...timesMs)).toBeGreaterThan(16);
});

test('pipelined requests are delayed side by side', { tags: 'slow', timeout: 30_000 }, async () => {
  const proxy = await proxied(echo);
  const client = clientOf(proxy);
  proxy.disturb(delay(500));
  const startMs = performance.now();
  for (let i = 0; i < 200; i++) {
    client.socket.write('x');
    // These turns let the request reach the server, and its reply the proxy, as a chunk of its own.
    for (let turn = 0; turn < 4; turn++) await nextTurn();
  }
  // One after the other, the replies would take 100 s.
  await until('all replies', () => client.received().length === 200, 20_000);
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(500);
});

test.each([
  ['replies are held back', (proxy: TcpProxy) => void proxy.disturb(delay(60_000))],
  ['the client does not read', (_: TcpProxy, client: Socket) => void client.pause()],
])('a store cannot send without limit while %s', async (_, block) => {
  const chunk = Buffer.alloc(heldBytesMax / 4);
  let sentBytes = 0;
  const proxy = await proxied((socket) =>
    socket.once('data', () => {
      const send = (error?: Error | null): void => {
        sentBytes += chunk.length;
        if (!error) socket.write(chunk, () => setImmediate(() => socket.destroyed || send()));
      };
      send();
    }),
  );
  const { socket } = clientOf(proxy);
  block(proxy, socket);
  socket.write('go');
  await until('the first bytes', () => sentBytes > chunk.length);
  // Without backpressure, every few turns would move another chunk.
  for (let turn = 0; turn < 2000; turn++) await nextTurn();
  // The kernel's socket buffers hold some megabytes too.
  expect(sentBytes).toBeLessThan(20 * heldBytesMax);
});

test('a half-close reaches the store, and its reply and FIN come back after the delay', async () => {
  const proxy = await proxied((socket) => socket.resume().on('end', () => socket.end('bye')));
  const client = clientOf(proxy);
  proxy.disturb(delay(50));
  const startMs = performance.now();
  client.socket.end('hello');
  expect(await client.ended).toBe('FIN');
  expect(client.received().toString()).toBe('bye');
  expect(performance.now() - startMs).toBeGreaterThanOrEqual(50);
});

test('an RST passes through in both directions', async () => {
  const ends: Promise<string | undefined>[] = [];
  const proxy = await proxied((socket) =>
    socket.on('data', (chunk) => {
      if (String(chunk) === 'reset') socket.resetAndDestroy();
      else ends.push(endOf(socket.on('error', () => {})));
    }),
  );
  const [first, second] = [clientOf(proxy), clientOf(proxy)];
  first.socket.write('reset');
  expect(await first.ended).toBe('ECONNRESET');
  second.socket.write('hello');
  await until('the request', () => ends.length === 1);
  second.socket.resetAndDestroy();
  expect(await ends[0]).toBe('ECONNRESET');
});

test('a reset sends an RST to both sides, and to new clients until it ends', async () => {
  const ends: Promise<string | undefined>[] = [];
  const proxy = await proxied((socket) => echo(socket.once('data', () => ends.push(endOf(socket)))));
  const client = clientOf(proxy);
  await client.ask('x');
  const end = proxy.disturb({ kind: 'reset' });
  expect(await Promise.all([client.ended, ...ends])).toEqual(['ECONNRESET', 'ECONNRESET']);
  expect(await clientOf(proxy).ended).toBe('ECONNRESET');
  expect(end()).toBe(true);
  await clientOf(proxy).ask('x');
});

test('a connection that only made its handshake is not load', async () => {
  const proxy = await proxied(echo);
  await clientOf(proxy).ask('HELLO');
  proxy.beginLoad();
  expect(proxy.disturb(delay(1))()).toBe(false);
  expect(proxy.disturb({ kind: 'reset' })()).toBe(false);
});

test('clients are refused while the store is down, and served when it is back', async () => {
  const port = await freePort();
  const proxy = await proxyTo(port);
  const attempt = (): Promise<string | undefined> => {
    const { socket, ended } = clientOf(proxy);
    socket.end();
    return ended;
  };
  const patience = { timeout: 20_000, interval: 10 };
  expect(await attempt()).toBe('ECONNREFUSED');
  const server = await serve(port, echo);
  await expect.poll(attempt, patience).toBe('FIN');
  server.close();
  await expect.poll(attempt, patience).toBe('ECONNREFUSED');
  await serve(port, echo);
  await expect.poll(attempt, patience).toBe('FIN');
});
