// Writes the history file that `--history` names.
import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { RkvError, reasonOf } from '../../platform/rkv-error.js';
import { historyLines, type RecordedRun } from '../verify/history-file/history-lines.js';

const chunkLength = 1 << 16;

/** Throws an RkvError if the file cannot be written. An existing file keeps its content. */
export function checkHistoryFile(path: string): void {
  try {
    const existed = existsSync(path);
    mkdirSync(dirname(path), { recursive: true });
    closeSync(openSync(path, 'a'));
    if (!existed) rmSync(path);
  } catch (error) {
    throw new RkvError(`--history "${path}" cannot be written (${reasonOf(error)})`);
  }
}

/** Writes the history to `path`. File system errors are passed on to the caller. */
export function writeHistory(path: string, run: RecordedRun): void {
  const file = openSync(path, 'w');
  try {
    let chunk = '';
    for (const line of historyLines(run)) {
      chunk += `${line}\n`;
      if (chunk.length < chunkLength) continue;
      writeFileSync(file, chunk);
      chunk = '';
    }
    writeFileSync(file, chunk);
  } catch (error) {
    // Empty the file after a failed write, because a partial history could pass a check that the whole
    // history fails.
    if (fstatSync(file).isFile()) ftruncateSync(file);
    throw error;
  } finally {
    closeSync(file);
  }
}
