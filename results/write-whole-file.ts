// Replaces a file at once: readers see the old content or the whole new one, whatever fails.
import { rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** Rejects with the error of the disk; the old file is then as it was. */
export async function writeWholeFile(path: string, content: string | Uint8Array): Promise<void> {
  // In the same folder, because a rename works only within one file system.
  const temporary = join(dirname(path), `.${basename(path)}.${process.pid}.tmp`);
  try {
    await writeFile(temporary, content);
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}
