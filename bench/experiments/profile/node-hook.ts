// Runs inside a store that uses Node.js, and lets rkv start and stop V8's profiler there. Unlike `--inspect`, it opens
// no port. The store's first line is its process ID, and its second is the answer to `start`.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { isMainThread } from 'node:worker_threads';
import { V8Sampler } from '../../load/v8-sampler.js';

export function serveProfiler(path: string): void {
  if (!isMainThread) return;
  const socket = connect(path).unref();
  const answer = (value: unknown): boolean => socket.write(`${JSON.stringify(value)}\n`);
  let sampler: V8Sampler | undefined;
  answer(process.pid);
  createInterface(socket.on('error', () => {}))
    .on('error', () => {})
    .on('line', (line) => {
      if (line === 'from' || line === 'to') return sampler?.mark(line);
      if (line === 'stop') return answer([...(sampler?.stop('process') ?? [])]);
      const { periodUs, userFiles } = JSON.parse(line.slice('start '.length));
      sampler = new V8Sampler(periodUs, userFiles);
      return answer(true);
    });
}
