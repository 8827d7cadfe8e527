// A store with known response times: one queue for all connections and a fixed service time. It speaks enough
// RESP for the `redis` driver. Usage: node queue-server.js PORT SERVICE_MS
import { createServer, type Socket } from 'node:net';
import { replyEnd } from './requests.js';

const [port, serviceMs] = process.argv.slice(2).map(Number) as [number, number];

/**
 * A sleep overshoots by less than this. The server ends its sleep this much early and busy-waits for the
 * remaining time.
 */
const lateMsMax = 0.2;

const never = new Int32Array(new SharedArrayBuffer(4));
/** The time at which the last request finished. */
let freeMs = 0;
/**
 * True from the end of a request until the sockets have been polled again. Data read during that time arrived
 * while the server was busy.
 */
let isBehind = false;
let services = 0;
/** The server polls for this long after a request, because the time to wake a core is no part of the model. */
const pollsForMs = 100;

createServer({ noDelay: true }, (socket) => {
  let text = '';
  socket.setEncoding('latin1').on('data', (chunk) => {
    text += chunk;
    for (let end = commandEnd(text); end > 0; end = commandEnd(text)) {
      serve(socket);
      text = text.slice(end);
    }
  });
  socket.on('error', () => socket.destroy());
}).listen(port, '127.0.0.1');

/** Blocks the event loop on purpose, so that all requests wait in one queue. */
function serve(socket: Socket): void {
  const startMs = isBehind ? freeMs : performance.now();
  freeMs = startMs + serviceMs;
  const sleepMs = freeMs - performance.now() - lateMsMax;
  if (sleepMs > 0) Atomics.wait(never, 0, 0, sleepMs);
  while (performance.now() < freeMs);
  socket.write('+OK\r\n');
  isBehind = true;
  const service = ++services;
  const poll = (): void => {
    if (service !== services) return;
    isBehind = false;
    if (performance.now() < freeMs + pollsForMs) setImmediate(poll);
  };
  // The second setImmediate callback runs after the sockets have been polled.
  setImmediate(() => setImmediate(poll));
}

/** Returns the offset after the first command (an array of bulk strings), or 0 if it is incomplete. */
function commandEnd(text: string): number {
  let at = text.indexOf('\r\n') + 2;
  if (at < 2) return 0;
  for (let words = Number(text.slice(1, at)); words > 0; words--) {
    at = replyEnd(text, at);
    if (at === 0) return 0;
  }
  return at;
}
