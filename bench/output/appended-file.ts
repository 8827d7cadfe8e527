// A file that grows while a run lasts. Appended rows are in the file when `append` returns, so a killed run leaves
// whole rows. A full disk costs neither the run nor a row: rows wait in memory, and are written as soon as there is
// room.
import { closeSync, ftruncateSync, openSync, readSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { stringify } from 'csv-stringify/sync';

/** Bytes that may wait for room; beyond them the file ends. A higher value bridges a longer time and takes memory. */
const waitingBytesMax = 8 * 2 ** 20;
/** The longest row. */
const rowBytesMax = 4096;

export class AppendedFile {
  readonly name: string;
  /** The length of the file, always at the end of a chunk. */
  bytes = 0;
  /** Why rows are missing at the end of the file; undefined while it is complete. */
  problem: string | undefined;
  readonly #file: number;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #hasEnded = false;

  constructor(path: string) {
    this.name = basename(path);
    // In append mode writes go to the end even after the file was cut.
    this.#file = openSync(path, 'ax+');
  }

  append(chunk: string | Uint8Array): void {
    if (this.#hasEnded) return;
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    this.flush();
    if (this.#waitingBytes > waitingBytesMax) this.#end();
  }

  /** Writes the waiting rows, as far as there is room. */
  flush(): void {
    while (this.#waiting.length > 0) {
      const next = this.#waiting[0]!;
      try {
        // Unlike writeSync, this writes all bytes or throws.
        writeFileSync(this.#file, next);
      } catch (error) {
        this.problem = reasonOfFailure(error);
        ftruncateSync(this.#file, this.bytes);
        return;
      }
      this.bytes += next.length;
      this.#waiting.shift();
      this.#waitingBytes -= next.length;
    }
    if (!this.#hasEnded) this.problem = undefined;
  }

  /** Ends the file after the last whole line within `bytesMax`, and frees the rest. */
  endWithLine(bytesMax: number): void {
    const from = Math.max(0, Math.min(this.bytes, bytesMax) - rowBytesMax);
    const tail = Buffer.alloc(Math.min(this.bytes, bytesMax) - from);
    readSync(this.#file, tail, 0, tail.length, from);
    this.endAt(from + tail.lastIndexOf(10) + 1);
  }

  endAt(bytes: number): void {
    this.#end();
    this.problem ??= 'the disk is full';
    ftruncateSync(this.#file, bytes);
    this.bytes = bytes;
  }

  /** Later rows are ignored: an agent may still send some before it learns of the end. */
  close(): void {
    this.flush();
    this.#end();
    closeSync(this.#file);
  }

  #end(): void {
    this.#hasEnded = true;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }
}

/** How many bytes a large file keeps when the others need room: half of them, or all but 16 MiB. */
export function keptBytes(bytes: number): number {
  return Math.max(Math.floor(bytes / 2), bytes - 16 * 2 ** 20);
}

/** A table with the separators of basho_bench: fields by comma and space, lines by LF. */
export class CsvFile {
  readonly file: AppendedFile;

  /** Creates the file with its header. */
  constructor(path: string, columns: readonly string[]) {
    this.file = new AppendedFile(path);
    this.append([columns]);
  }

  append(rows: readonly (readonly (string | number)[])[]): void {
    if (rows.length === 0) return;
    // Numbers with a fixed number of decimals come as strings, and are written unquoted.
    this.file.append(
      stringify(rows as (string | number)[][], { delimiter: ', ', record_delimiter: '\n', quote: false }),
    );
  }

  close(): void {
    this.file.close();
  }
}

type Cell = string | number | QuotedText;

/** A text that stands in quotes, whatever is in it. */
interface QuotedText {
  quotedText: string;
}

/** Rows as RFC 4180 has them: fields by comma, quotes where they are needed. */
export function quotedRows(rows: readonly (readonly Cell[])[]): string {
  const object = (cell: unknown) => ({ value: (cell as QuotedText).quotedText, quoted: true });
  return stringify(rows as Cell[][], { record_delimiter: '\n', cast: { object } });
}

/** What spreadsheets make a date or a truth value of. */
const mistaken = /^(?:true|false|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-/ ]?\d+)$/i;

/**
 * A text from outside, such as a key or a label: in quotes where a spreadsheet would take it for a formula, a date or another
 * number than is written there. `42` stays bare, `007` and `=1+1` do not.
 */
export function textCell(text: string): Cell {
  const isNumber = String(Number(text)) === text && Number.isSafeInteger(Number(text));
  // The pattern of all letters takes a millisecond to compile, which the first row of a run would cost its load.
  const isWord = (/^[a-z_]/.test(text) || /^\p{L}/u.test(text)) && !mistaken.test(text);
  return text === '' || isNumber || isWord ? text : { quotedText: text };
}

/** Why a file could not be written, for people. Rethrows errors that are not the file system's. */
export function reasonOfFailure(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === 'ENOSPC') return 'the disk is full';
  if (code === 'EDQUOT') return 'the disk quota is used up';
  if (!/^E[A-Z0-9]+$/.test(code)) throw error;
  return (error as Error).message;
}
