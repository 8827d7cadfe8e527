// Gives a started store and the load generator separate cores, so that they do not take CPU time from each
// other. It needs Linux and taskset. The hardware threads of one core are never split between the store and
// the generator.
import { readFileSync } from 'node:fs';
import { pinProcess } from '../../platform/affinity.js';

/** CPU numbers in taskset's list format. */
export interface Pinning {
  store: string;
  generator: string;
}

export interface PinnedCores extends Pinning {
  /** Lets this process use all of its CPUs again, once every pinned run has called it. */
  release(): void;
}

/**
 * Set while runs are pinned. Further runs in the same process share the first run's division of the cores. Their
 * stores would otherwise inherit the generator's cores.
 */
let shared: { pinning: Pinning; allowed: string; runs: number } | undefined;

/**
 * Splits the cores into two halves. Each entry of `cores` lists the logical CPUs of one core. Returns
 * undefined unless each half has a core for every load thread and one for the main thread.
 */
export function splitCores(cores: readonly (readonly number[])[], loadThreads: number): Pinning | undefined {
  const half = cores.length >> 1;
  if (half < loadThreads + 1) return undefined;
  return { generator: cores.slice(0, half).flat().join(), store: cores.slice(half).flat().join() };
}

/** Returns a division whose generator half is only for the load threads. It needs one core less than `pinGenerator`. */
export function tightPinning(loadThreads: number): Pinning | undefined {
  return splitCores(allowedCores(), loadThreads - 1);
}

/** Pins this process to the generator's cores. Returns undefined if that is not possible. */
export function pinGenerator(loadThreads: number, split = splitCores): PinnedCores | undefined {
  if (shared === undefined) {
    const cores = allowedCores();
    const pinning = split(cores, loadThreads);
    if (pinning === undefined) return undefined;
    const allowed = cores.flat().join();
    if (!pinProcess(process.pid, pinning.generator)) {
      // taskset may have moved some threads before it failed.
      pinProcess(process.pid, allowed);
      return undefined;
    }
    shared = { pinning, allowed, runs: 0 };
  }
  const joined = shared;
  joined.runs++;
  const release = (): void => {
    if (--joined.runs > 0) return;
    pinProcess(process.pid, joined.allowed);
    shared = undefined;
  };
  return { ...joined.pinning, release };
}

function allowedCores(): number[][] {
  const cores = new Map<string, number[]>();
  try {
    const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'latin1'))![1]!;
    for (const range of list.split(',')) {
      const [first = 0, last = first] = range.split('-').map(Number);
      for (let cpu = first; cpu <= last; cpu++) {
        const core = readFileSync(
          `/sys/devices/system/cpu/cpu${cpu}/topology/thread_siblings_list`,
          'latin1',
        );
        cores.set(core, [...(cores.get(core) ?? []), cpu]);
      }
    }
  } catch {
    return [];
  }
  return [...cores.values()];
}
