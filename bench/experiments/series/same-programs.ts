// Notices two sides whose programs are copies of each other, as after a stale build cache. Such a comparison cannot fail.
import { closeSync, openSync, readSync } from 'node:fs';
import type { FileDigests } from './measured-files.js';

/** Returns a warning for each program that has the contents of an earlier one at another path. */
export async function samePrograms(paths: Iterable<string>, digests: FileDigests): Promise<string[]> {
  const firstWith = new Map<string, string>();
  const warnings: string[] = [];
  for (const path of [...paths].filter(isBinary)) {
    const digest = await digests.of(path);
    const first = firstWith.get(digest);
    if (first === undefined) firstWith.set(digest, path);
    else
      warnings.push(`${first} and ${path} have the same contents; if they should differ, build them again`);
  }
  return warnings;
}

/** A script is usually the same in two versions of a store, because it only loads or starts the rest. */
function isBinary(path: string): boolean {
  const start = Buffer.alloc(1024, 1);
  try {
    const file = openSync(path, 'r');
    readSync(file, start);
    closeSync(file);
  } catch {
    return false;
  }
  return start.includes(0);
}
