// The baseline for open loops: a minimal Node.js client that busy-polls, sends one fixed request at a constant
// rate on one pipelined connection, and measures from when each request was due. It generates and parses
// nothing. Usage: node bare-client.js PORT RATE WARM_UP_SECONDS SECONDS REQUEST
import { once } from 'node:events';
import { connect } from 'node:net';
import { SocketWriter } from '../../../platform/socket-writer.js';

/** The client prints this as JSON. Times are in milliseconds. */
export interface BareClientReport {
  mean: number;
  p50: number;
  p99: number;
}

const [port, rate, warmUpSeconds, seconds] = process.argv.slice(2, 6).map(Number) as [
  number,
  number,
  number,
  number,
];
const request = Buffer.from(process.argv[6]!);
const latenciesMs = new Float64Array(Math.round(rate * (warmUpSeconds + seconds)));
const onread = { buffer: Buffer.alloc(65_536), callback: onBytes };
const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
/** All replies have the length of the first, which is not measured. */
let replyBytes = 0;
let startedMs = 0;
let receivedBytes = 0;
let sent = 0;
let replies = 0;

await once(socket, 'connect');
const writer = new SocketWriter(socket);
writer.write(request, request.length);

function poll(): void {
  const due = Math.min(latenciesMs.length, ((performance.now() - startedMs) * rate) / 1000);
  for (; sent < due; sent++) writer.write(request, request.length);
  if (replies < latenciesMs.length) setImmediate(poll);
  else report();
}

function onBytes(bytes: number): boolean {
  const nowMs = performance.now();
  if (replyBytes === 0) {
    replyBytes = bytes;
    startedMs = nowMs + 10;
    poll();
    return true;
  }
  receivedBytes += bytes;
  for (; (replies + 1) * replyBytes <= receivedBytes; replies++)
    latenciesMs[replies] = nowMs - startedMs - (1000 * replies) / rate;
  return true;
}

function report(): void {
  const sorted = latenciesMs.subarray(Math.round(rate * warmUpSeconds)).sort();
  const at = (share: number): number => sorted[Math.floor(share * sorted.length)]!;
  const mean = sorted.reduce((sum, ms) => sum + ms, 0) / sorted.length;
  console.log(JSON.stringify({ mean, p50: at(0.5), p99: at(0.99) } satisfies BareClientReport));
  socket.destroy();
}
