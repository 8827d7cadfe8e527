// Finds the line in a user's driver or module that threw an error.
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const frame = /^\s*at (?:async )?(?:.*? \()?((?:file:\/\/|\/|[A-Za-z]:[\\/]).*?):(\d+):(\d+)\)?$/;

/**
 * Returns a location such as `my-driver.ts:12:7`, relative to the current folder, or undefined if the stack
 * has none. Frames in installed packages are skipped, because the cause is usually in the code that called
 * the package.
 */
export function thrownAt(error: unknown): string | undefined {
  if (!(error instanceof Error) || typeof error.stack !== 'string') return undefined;
  const places = error.stack.split('\n').flatMap((line) => {
    const [, file, row, column] = frame.exec(line) ?? [];
    return file === undefined ? [] : [{ file, row, column }];
  });
  const own = places.find(({ file }) => !/[\\/]node_modules[\\/]/.test(file)) ?? places[0];
  if (own === undefined) return undefined;
  const path = own.file.startsWith('file:') ? fileURLToPath(own.file.replace(/\?.*$/, '')) : own.file;
  const short = relative(process.cwd(), path);
  return `${short.startsWith('..') ? path : short}:${own.row}:${own.column}`;
}
