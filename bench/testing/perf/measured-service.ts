// A counter with one replica for service-figures.ts. It also reports how its server's process is doing.
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { defineService } from '../../../server/index.js';

const delays = monitorEventLoopDelay({ resolution: 5 });

export interface ProcessReport {
  readonly keys: number;
  readonly longestDelayMs: number;
  readonly peakBytes: number;
}

export default defineService({
  name: 'count',
  init: () => new Map<string, number>(),
  commands: {
    add(counts, key, [amount]) {
      const count = (counts.get(key) ?? 0) + Number(String(amount));
      counts.set(key, count);
      return count;
    },
  },
  queries: {
    watch: { run: () => delays.enable(), combine: () => null },
    report: {
      run: (counts): ProcessReport => ({
        keys: counts.size,
        longestDelayMs: delays.max / 1e6,
        peakBytes: process.resourceUsage().maxRSS * 1024,
      }),
      combine: (reports: ProcessReport[]): ProcessReport => ({
        keys: reports.reduce((sum, { keys }) => sum + keys, 0),
        longestDelayMs: Math.max(...reports.map(({ longestDelayMs }) => longestDelayMs)),
        peakBytes: Math.max(...reports.map(({ peakBytes }) => peakBytes)),
      }),
    },
  },
  handoff: {
    keys: (counts) => counts.keys(),
    encode: (counts, key) => counts.get(key)?.toString(),
    merge: (counts, key, count) => counts.set(key, Number(count)),
    drop: (counts, key) => counts.delete(key),
  },
});
