// A minimal Node.js client that sleeps, sends one fixed GET and waits for the reply. It shows how much of a
// result is due to the machine and to Node.js. Usage: node bare-client.js PORT RATE SECONDS
import { once } from 'node:events';
import { connect } from 'node:net';
import { SocketWriter } from '../../../platform/socket-writer.js';

/** The client prints this as JSON. */
export interface BareClientReport {
  cpuUsPerOp: number;
  /** Mean round-trip time. */
  meanMs: number;
}

const [port, rate, seconds] = process.argv.slice(2).map(Number) as [number, number, number];
const request = Buffer.from('*2\r\n$3\r\nGET\r\n$4\r\nnone\r\n');
const never = new Int32Array(new SharedArrayBuffer(4));
const onread = { buffer: Buffer.alloc(1024), callback: onReply };
const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
await once(socket, 'connect');

const writer = new SocketWriter(socket);
const cpuAtStart = process.cpuUsage();
const startedMs = performance.now();
let replies = 0;
let sentMs = 0;
let waitedMs = 0;
send();

function send(): void {
  Atomics.wait(never, 0, 0, startedMs + (1000 * replies) / rate - performance.now());
  sentMs = performance.now();
  writer.write(request, request.length);
}

function onReply(): boolean {
  waitedMs += performance.now() - sentMs;
  if (++replies < rate * seconds) send();
  else {
    const { user, system } = process.cpuUsage(cpuAtStart);
    const report: BareClientReport = { cpuUsPerOp: (user + system) / replies, meanMs: waitedMs / replies };
    console.log(JSON.stringify(report));
    socket.destroy();
  }
  return true;
}
