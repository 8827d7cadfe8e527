/**
 * The history file format, with its reader and writer. Each line holds one client request and its outcome.
 * This format is the only thing that the load and the checker share. The reader returns operations grouped by
 * key, and makes several passes over a large file to bound its memory.
 */
import { createReadStream, createWriteStream, statSync, type WriteStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { finished } from 'node:stream/promises';
import * as z from 'zod';

/**
 * How many bytes of the file the reader loads in one pass. This is about 700,000 operations, which take five
 * times as many bytes in memory.
 */
const passBytesMax = 100_000_000;
const keyAtStart = /^\{"key":"((?:[^"\\]|\\.)*)"/;
const lastLine = /^\{"operations":(\d+)\}$/;

/** The file is not a history, or is truncated. */
export class BadHistory extends Error {
  override readonly name = 'BadHistory';
}

/** Yields the operations of each key in file order. Throws BadHistory for an invalid file. */
export async function* readHistory(
  path: string,
  bytesMax = passBytesMax,
): AsyncGenerator<readonly [key: string, operations: readonly HistoryOperation[]]> {
  const passes = Math.max(1, Math.ceil(sizeOf(path) / bytesMax));
  for (let pass = 0; pass < passes; pass++)
    yield* await readKeys(path, (key) => hashOf(key) % passes === pass);
}

async function readKeys(path: string, isWanted: (key: string) => boolean) {
  const keys = new Map<string, HistoryOperation[]>();
  let [number, operations] = [0, 0];
  let stated: number | undefined;
  for await (const line of createInterface({ input: createReadStream(path), crlfDelay: Infinity })) {
    number++;
    if (stated !== undefined) throw new BadHistory(`${path}: line ${number} comes after the last one.`);
    const key = keyAtStart.exec(line)?.[1];
    if (key === undefined) {
      stated = Number(lastLine.exec(line)?.[1] ?? Number.NaN);
      if (Number.isNaN(stated)) throw new BadHistory(`${path}: line ${number} does not begin with a key.`);
      continue;
    }
    operations++;
    if (!isWanted(key)) continue;
    const operation = parsed(line, `${path}: line ${number}`);
    const before = keys.get(operation.key);
    if (before === undefined) keys.set(operation.key, [operation]);
    else before.push(operation);
  }
  if (stated !== operations)
    throw new BadHistory(`${path} is incomplete: it was cut off, so the in-flight requests are unknown.`);
  return keys;
}

function parsed(line: string, where: string): HistoryOperation {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    throw new BadHistory(`${where} is not valid JSON.`);
  }
  const { data, error } = historyOperation.safeParse(json);
  if (data !== undefined) return data;
  const { path, message } = error.issues[0]!;
  throw new BadHistory(`${where}: ${path.join('.')}: ${message}.`);
}

function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch (error) {
    throw new BadHistory(`${path} cannot be read (${(error as NodeJS.ErrnoException).code}).`);
  }
}

/** FNV-1a, 32 bits. */
function hashOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}

/** Consistency levels, from weakest to strongest. */
export const promises = ['sloppy', 'strict', 'atomic'] as const;

/**
 * The worst state that the cluster was in during a request.
 *
 * - `calm`: all faults had been reverted and the replicas verified as equal before the request began.
 * - `faults`: members failed or may have failed.
 * - `changes`: in addition, a join, leave or resize may have been in progress.
 */
const circumstances = ['calm', 'faults', 'changes'] as const;

const common = {
  key: z.string(),
  /** The client's ID. A client makes one request at a time. */
  client: z.int(),
  consistency: z.enum(promises),
  during: z.enum(circumstances),
  /** When the request was sent. All clients use the same clock. */
  callUs: z.int(),
  /** When the reply arrived or the connection closed. Null if the client timed out first. */
  returnUs: z.int().nullable(),
  /** `refused` means the request had no effect. `unknown` means it took effect once or not at all. */
  outcome: z.enum(['done', 'refused', 'unknown']),
};
const version = z
  .string()
  .regex(/^\d+\.\d+@[0-9a-f]{8}#\d+$/, 'a version such as 1764000000000.0@0000002a#1');

const historyOperation = z.discriminatedUnion('kind', [
  /** `value` identifies the written bytes, and is unique among the writes to a key. */
  z.strictObject({ kind: z.literal('put'), ...common, value: z.string(), version: version.optional() }),
  z.strictObject({ kind: z.literal('delete'), ...common, version: version.optional() }),
  /**
   * `value` is null if the key had no value, and `version` is null if the key was unknown. Either is omitted
   * if the reply did not include it.
   */
  z.strictObject({
    kind: z.literal('get'),
    ...common,
    value: z.string().nullable().optional(),
    version: version.nullable().optional(),
  }),
]);

export type HistoryOperation = z.infer<typeof historyOperation>;
export type HistoryWrite = Exclude<HistoryOperation, { kind: 'get' }>;
export type HistoryRead = Extract<HistoryOperation, { kind: 'get' }>;
export type Promised = (typeof promises)[number];
export type Circumstance = (typeof circumstances)[number];

/**
 * Streams a history to a file: one line per completed operation, then a final line with the count. A file
 * without that line is incomplete.
 */
export class HistoryWriter {
  readonly path: string;
  readonly #stream: WriteStream;
  readonly #finished: Promise<void>;
  #operations = 0;

  constructor(path: string) {
    this.path = path;
    this.#stream = createWriteStream(path);
    this.#finished = finished(this.#stream);
    // `end` reports the error; until then it must not count as an unhandled rejection.
    this.#finished.catch(() => {});
  }

  add(operation: HistoryOperation): void {
    this.#operations++;
    // The key comes first so that the reader can skip lines without parsing them.
    const { key, ...rest } = operation;
    this.#stream.write(`${JSON.stringify({ key, ...rest })}\n`);
  }

  /** Resolves when the file is complete, or rejects if it could not be written. */
  async end(): Promise<void> {
    if (!this.#stream.writableEnded)
      this.#stream.end(`${JSON.stringify({ operations: this.#operations })}\n`);
    await this.#finished;
  }
}
