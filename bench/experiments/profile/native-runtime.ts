// Recognizes the runtime of a process. The runtime decides how perf finds callers, and which advice fits code without names.
import { readdirSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { readProc } from '../../stores/process-tree.js';
import { isGoProgram } from './native-elf.js';

export type Runtime = 'go' | 'java' | 'dotnet' | 'node' | 'other';
export type Unwinding = 'frame pointers' | 'unwind tables';

export function runtimeOf(pid: number): Runtime {
  const maps = readProc(`${pid}/maps`);
  if (/\/libjvm\.so/.test(maps)) return 'java';
  if (/\/libcoreclr\.so/.test(maps)) return 'dotnet';
  if (/\/(?:node|nodejs|libnode\.so[.\d]*)(?: \(deleted\))?$/m.test(maps)) return 'node';
  return isGoProgram(`/proc/${pid}/exe`) ? 'go' : 'other';
}

/**
 * C, C++ and Rust have unwind tables, but usually omit frame pointers. Go and just-in-time compilers do the opposite.
 * One method applies to all processes, so the processes that listen decide, and a launcher such as npm does not.
 */
export function unwindingFor(pids: readonly number[]): Unwinding {
  const listening = pids.filter(isListening);
  const servers = listening.length > 0 ? listening : pids;
  return servers.some((pid) => runtimeOf(pid) !== 'other') ? 'frame pointers' : 'unwind tables';
}

function isListening(pid: number): boolean {
  const table = readProc(`${pid}/net/tcp`) + readProc(`${pid}/net/tcp6`);
  // The fourth column is the state, in which 0A means listening, and the tenth is the socket's inode.
  const sockets = [...table.matchAll(/^ *(?:\S+ ){3}0A +(?:\S+ +){5}(\d+)/gm)].map(
    ([, inode]) => `socket:[${inode}]`,
  );
  const files = orUndefined(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return files.some((fd) => sockets.includes(orUndefined(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? ''));
}

/** A process can exit or close a file at any time. */
function orUndefined<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

const generatedCodeAdvice: Record<Runtime, string> = {
  java: 'Java code that the JVM no longer had at the end of the run. Use a longer --warm-up',
  dotnet:
    'code that .NET compiled at run time. Start the store with DOTNET_PerfMapEnabled=1 and DOTNET_EnableWriteXorExecute=0 in its environment',
  node: 'JavaScript. Let --store start the store, or start it with node --perf-basic-prof --interpreted-frames-native-stack',
  go: 'code that was generated at run time. Tell the library that generates it to write /tmp/perf-PID.map',
  other:
    'code from a just-in-time compiler. Tell its runtime to write /tmp/perf-PID.map, as `erl +JPperf true` does for Erlang',
};

/** Says what the code without symbols is, and how to name it. `file` is undefined for code generated at run time. */
export function symbolAdvice(runtime: Runtime, file: string | undefined): string {
  if (file === undefined) return generatedCodeAdvice[runtime];
  if (runtime === 'dotnet' && file.endsWith('.dll'))
    return 'precompiled .NET code. Start the store with DOTNET_ReadyToRun=0, DOTNET_PerfMapEnabled=1 and DOTNET_EnableWriteXorExecute=0 in its environment';
  if (/\/lib(?:jvm|clrjit)\.so$/.test(file))
    return `${basename(file)}, which compiles the store's code. Use a longer --warm-up, or install its debug symbols`;
  if (isGoProgram(file)) return `${basename(file)}. Build it without -s in -ldflags, and do not strip it`;
  return `${basename(file)}. Use a build that is not stripped, or install its debug symbols`;
}
