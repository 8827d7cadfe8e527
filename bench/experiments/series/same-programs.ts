// Notices two sides whose programs are copies of each other, as after a stale build cache. Such a comparison cannot fail.
import { closeSync, openSync, readSync } from 'node:fs';
import { relative } from 'node:path';
import { moduleDigest } from '../../stores/module-files.js';
import type { FileDigests } from './measured-files.js';

/** Returns a warning for each program that has the contents of an earlier program at another path. */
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

/**
 * Does the same as `samePrograms` for modules of the bundled cluster. A module's contents include the files
 * that it imports.
 */
export function sameModules(paths: Iterable<string>): string[] {
  const modules = [...new Set(paths)].map((path) => ({
    name: relative('.', path),
    digest: moduleDigest(path),
  }));
  return modules.flatMap((module) => {
    const first = modules.find(({ digest }) => digest === module.digest)!;
    return first === module
      ? []
      : `${first.name} and ${module.name} have the same contents; if they should differ, check the paths`;
  });
}

/**
 * Only binaries are compared. A script is usually the same in two versions of a store, because it only
 * imports or starts the real code.
 */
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
