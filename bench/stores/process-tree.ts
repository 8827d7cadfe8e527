// Finds the descendants of a process. They may have left its process group, as PostgreSQL's sessions do.
import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';

/** Returns `pid`, followed by all of its descendants, or undefined if the system does not list processes. */
export function processTree(pid: number, usesProc = listsChildren()): number[] | undefined {
  const childrenOf = usesProc ? childrenInProc : childrenByPs();
  const tree = (parent: number): number[] => [parent, ...childrenOf!(parent).flatMap(tree)];
  return childrenOf && tree(pid);
}

/** macOS has no /proc, and some Linux kernels have no `children` files in it. */
function listsChildren(): boolean {
  try {
    readFileSync(`/proc/${process.pid}/task/${process.pid}/children`);
    return true;
  } catch {
    return false;
  }
}

function childrenInProc(pid: number): number[] {
  return ofThreads(pid, 'children').flatMap((text) => (text.match(/\d+/g) ?? []).map(Number));
}

function childrenByPs(): ((pid: number) => number[]) | undefined {
  const { status, stdout } = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], {
    encoding: 'latin1',
    timeout: 10_000,
  });
  if (status !== 0) return undefined;
  const rows = [...stdout.matchAll(/(\d+) +(\d+)/g)];
  return (pid) => rows.filter((row) => Number(row[2]) === pid).map((row) => Number(row[1]));
}

/** Reads a file of every thread of a process from /proc. */
export function ofThreads(pid: number, file: string): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((thread) => readProc(`${pid}/task/${thread}/${file}`));
  } catch {
    return [];
  }
}

/** `readFileSync` allocates a large buffer for each file in /proc, which soon causes full garbage collections. */
const chunk = Buffer.alloc(4096);

/** Returns an empty string if the process has exited, or if there is no /proc. */
export function readProc(path: string): string {
  let file: number | undefined;
  try {
    file = openSync(`/proc/${path}`, 'r');
    let text = '';
    for (let bytes = readSync(file, chunk); bytes > 0; bytes = readSync(file, chunk))
      text += chunk.toString('latin1', 0, bytes);
    return text;
  } catch {
    return '';
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
