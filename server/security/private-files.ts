/**
 * Warns about secret files that other users can access. The server still starts, because containers commonly
 * mount secrets with such permissions.
 */
import { stat } from 'node:fs/promises';
import type { LogEvent } from '../environment.js';

/** The permission bits for group and others. */
const othersMay = 0o077;

/**
 * Returns a warning for each file that other users can read, write or execute. Files that cannot be inspected
 * are skipped, because the code that reads them reports a better error.
 */
export async function openSecretWarnings(files: readonly string[]): Promise<LogEvent[]> {
  // Windows uses a different permission model, which Node.js does not expose.
  if (process.platform === 'win32') return [];
  const found = await Promise.all(files.map(async (file) => ({ file, mode: await modeOf(file) })));
  return found
    .filter(({ mode }) => (mode & othersMay) !== 0)
    .map(({ file, mode }) => ({
      level: 'warn',
      event: 'secret-open-to-others',
      file,
      mode: mode.toString(8).padStart(4, '0'),
      advice: `other users can read this secret; run chmod 600 ${file}`,
    }));
}

async function modeOf(file: string): Promise<number> {
  return stat(file).then(
    ({ mode }) => mode & 0o777,
    () => 0,
  );
}
