// A store with a known amount of CPU work per request, some of which it can defer. It speaks enough RESP for the
// `redis` driver, stores nothing and reports no statistics. The work is a count of steps and not a time, so a
// slower machine slows it down as it would a real store.
//
// Usage: node work-server.js --port PORT [--work STEPS] [--deferred SHARE] [--debt REQUESTS]
//
// Deferred work is done once no request has arrived for a moment, as a compaction would be. When more than
// --debt requests' worth is waiting, requests pay in full, so a long run sees the whole cost.
import { createServer } from 'node:net';
import { parseArgs } from 'node:util';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: { port: text('0'), work: text('20000'), deferred: text('0'), debt: text('20000') },
});
const work = Number(values.work);
const deferred = Math.round(work * Number(values.deferred));
const debtMax = deferred * Number(values.debt);

const idleMs = 2;
const stepsPerTurn = 100_000;

let state = 1;
let debt = 0;
let requestedMs = 0;

function spend(steps: number): void {
  let x = state;
  for (let step = 0; step < steps; step++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) ^ (x >>> 15);
  state = x;
}

function repay(): void {
  if (debt === 0 || performance.now() - requestedMs < idleMs) {
    setTimeout(repay, 1);
    return;
  }
  const steps = Math.min(debt, stepsPerTurn);
  debt -= steps;
  spend(steps);
  setImmediate(repay);
}

function serve(command: string): string {
  if (command === 'PING') return '+PONG\r\n';
  if (command !== 'GET' && command !== 'SET') return '-ERR unknown command\r\n';
  const postponed = Math.min(deferred, debtMax - debt);
  debt += postponed;
  spend(work - postponed);
  requestedMs = performance.now();
  return command === 'GET' ? '$5\r\nvalue\r\n' : '+OK\r\n';
}

/** Returns the name and the end of the command at `from`, or undefined if it is incomplete. */
function commandAt(input: string, from: number): { name: string; end: number } | undefined {
  let at = input.indexOf('\r\n', from) + 2;
  if (at < 2) return undefined;
  let name: string | undefined;
  for (let words = Number(input.slice(from + 1, at)); words > 0; words--) {
    const start = input.indexOf('\r\n', at) + 2;
    if (start < 2) return undefined;
    at = start + Number(input.slice(at + 1, start)) + 2;
    if (at > input.length) return undefined;
    name ??= input.slice(start, at - 2);
  }
  return { name: name?.toUpperCase() ?? '', end: at };
}

if (deferred > 0) repay();
// V8 compiles the loop before the first request.
for (let call = 0; call < 2000; call++) spend(1000);

const server = createServer({ noDelay: true }, (socket) => {
  let input = '';
  socket.setEncoding('latin1').on('data', (chunk) => {
    input += chunk;
    let replies = '';
    let at = 0;
    for (let command = commandAt(input, at); command !== undefined; command = commandAt(input, at)) {
      replies += serve(command.name);
      at = command.end;
    }
    input = input.slice(at);
    if (replies !== '') socket.write(replies);
  });
  socket.on('error', () => socket.destroy());
}).listen(Number(values.port), '127.0.0.1', () => console.log((server.address() as { port: number }).port));
