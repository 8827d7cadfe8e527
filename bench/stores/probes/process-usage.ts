// Reads the CPU time and memory of processes and their descendants from /proc. Other systems report nothing.
import { ofThreads, processTree, readProc } from '../process-tree.js';

export interface ProcessUsage {
  cpuUs: number;
  /** Resident memory. Shared memory counts once. */
  rssBytes: number;
}

/** /proc reports CPU time in hundredths of a second, regardless of the kernel's tick rate. */
const tickUs = 10_000;
const attemptsMax = 3;

/**
 * Adds up the CPU time and memory of several servers. The CPU time of a server that has exited stays in the
 * total.
 */
export class ServerUsage {
  readonly #cpuUs = new Map<number, number>();

  /** Returns undefined if the system does not report process usage. */
  read(pids: readonly number[]): ProcessUsage | undefined {
    let rssBytes = 0;
    for (const pid of pids) {
      const usage = treeUsage(pid);
      if (usage === undefined) continue;
      this.#cpuUs.set(pid, Math.max(usage.cpuUs, this.#cpuUs.get(pid) ?? 0));
      rssBytes += usage.rssBytes;
    }
    if (this.#cpuUs.size === 0) return undefined;
    return { cpuUs: [...this.#cpuUs.values()].reduce((sum, one) => sum + one, 0), rssBytes };
  }
}

function treeUsage(root: number): ProcessUsage | undefined {
  for (let attempt = 1; ; attempt++) {
    const before = timesOf(root);
    if (before === undefined) return undefined;
    const pids = processTree(root) ?? [root];
    const cpuUs = pids.reduce((sum, pid) => sum + cpuUsOf(pid), 0);
    // Retry if a child exited during the scan. Its CPU time moves to its parent, so it could be counted twice
    // or not at all.
    if (timesOf(root)?.childrenUs !== before.childrenUs && attempt < attemptsMax) continue;
    const memory = pids.map(memoryOf);
    const shared = Math.max(...memory.map(({ sharedBytes }) => sharedBytes));
    return { cpuUs, rssBytes: memory.reduce((sum, { ownBytes }) => sum + ownBytes, shared) };
  }
}

/**
 * Uses the larger of two readings, because both can be too low. The scheduler's per-thread times are exact
 * but omit threads that have exited, and the process's total is rounded down to a clock tick.
 */
function cpuUsOf(pid: number): number {
  const { ownUs = 0, childrenUs = 0 } = timesOf(pid) ?? {};
  const threadsNs = ofThreads(pid, 'schedstat').reduce(
    (sum, text) => sum + (Number.parseFloat(text) || 0),
    0,
  );
  return Math.max(ownUs, threadsNs / 1000) + childrenUs;
}

function timesOf(pid: number): { ownUs: number; childrenUs: number } | undefined {
  // The program name in parentheses can contain any character.
  const fields = readProc(`${pid}/stat`)
    .replace(/^.*\) /s, '')
    .split(' ');
  if (fields.length < 15) return undefined;
  const sumUs = (at: number): number => (Number(fields[at]) + Number(fields[at + 1])) * tickUs;
  return { ownUs: sumUs(11), childrenUs: sumUs(13) };
}

function memoryOf(pid: number): { ownBytes: number; sharedBytes: number } {
  const status = readProc(`${pid}/status`);
  const bytesOf = (name: RegExp): number => Number(name.exec(status)?.[1] ?? 0) * 1024;
  const ownBytes = bytesOf(/^RssAnon:\s+(\d+)/m);
  return { ownBytes, sharedBytes: bytesOf(/^VmRSS:\s+(\d+)/m) - ownBytes };
}
