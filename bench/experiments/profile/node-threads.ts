// Reads the CPU time of the threads of a Node.js process from /proc, and tells what the threads are for.
import { threadTimes } from '../../stores/probes/process-usage.js';
import { ofThreads } from '../../stores/process-tree.js';

export interface NodeThread {
  readonly pid: number;
  /** `v8` threads compile and collect garbage. `other` threads are workers, libuv's pool, and those of addons. */
  readonly kind: 'main' | 'v8' | 'profiler' | 'other';
  readonly cpuNs: number;
}

/** The frame for the time of the threads from which V8 takes its samples. */
export const profilerThreads = '(profiler)';

/** Maps the ID of a thread to its description. */
export type NodeThreads = ReadonlyMap<number, NodeThread>;

/** Node.js 20 does not name its threads, but it starts V8's scheduler and its four helpers before any other. */
const v8ThreadCount = 5;

export function readNodeThreads(pids: readonly number[]): NodeThreads {
  const threads = new Map<number, NodeThread>();
  for (const pid of pids) {
    const names = ofThreads(pid, 'comm');
    const kindOf = (id: number, rank: number): NodeThread['kind'] => {
      if (id === pid) return 'main';
      if (names.get(id)?.startsWith('v8:Prof')) return 'profiler';
      return rank <= v8ThreadCount || names.get(id)?.includes('V8Worker') ? 'v8' : 'other';
    };
    // IDs grow in the order in which the threads start, and wrap around at the system's limit.
    const times = [...threadTimes(pid)].sort(([a], [b]) => Number(a < pid) - Number(b < pid) || a - b);
    for (const [rank, [id, cpuUs]] of times.entries())
      threads.set(id, { pid, kind: kindOf(id, rank), cpuNs: cpuUs * 1000 });
  }
  return threads;
}

/** Returns the threads that were running at the second reading, with the CPU time that they used since the first. */
export function threadsBetween(from: NodeThreads, to: NodeThreads): Map<number, NodeThread> {
  return new Map(
    [...to].map(([id, thread]) => [id, { ...thread, cpuNs: thread.cpuNs - (from.get(id)?.cpuNs ?? 0) }]),
  );
}
