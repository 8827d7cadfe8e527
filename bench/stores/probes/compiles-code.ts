// Recognizes a just-in-time compiler, whatever the language: its code is in executable memory that no file backs.
import { processTree, readProc } from '../process-tree.js';

/** Native programs have a few such pages too, for example for the callbacks of libffi. */
const compiledBytesMin = 128 * 1024;

/** Looks at the processes and their descendants. Returns false if the system does not show their memory. */
export function compilesCode(pids: readonly number[]): boolean {
  return pids
    .flatMap((pid) => processTree(pid) ?? pid)
    .some((pid) => compiledBytes(readProc(`${pid}/maps`)) >= compiledBytesMin);
}

/** .NET and Erlang map their code twice, from a file that exists only in memory. */
const compiledMapping = /^([\da-f]+)-([\da-f]+) ..x. \S+ \S+ \d+ *(?:\/memfd:.*|\[anon:.*)?$/gm;

/** `maps` is the text of /proc/PID/maps. */
export function compiledBytes(maps: string): number {
  const sizes = [...maps.matchAll(compiledMapping)].map(
    ([, from, to]) => BigInt(`0x${to}`) - BigInt(`0x${from}`),
  );
  return Number(sizes.reduce((sum, size) => sum + size, 0n));
}
