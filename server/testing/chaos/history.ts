/**
 * The file format of a history, with its reader and writer. A line is one request of a client and its outcome;
 * README.md explains it. Those who write a history and those who judge it share nothing else. The reader returns the
 * operations key by key, in as many passes as the size of the file needs.
 */
import { createReadStream, createWriteStream, statSync, type WriteStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { finished } from 'node:stream/promises';
import * as z from 'zod';

/** Of the file, for one pass: some 700,000 operations, which take five times as much memory. */
const passBytesMax = 100_000_000;
const keyAtStart = /^\{"key":"((?:[^"\\]|\\.)*)"/;
const lastLine = /^\{"operations":(\d+)\}$/;

/** A file that is no history, or not a whole one. */
export class BadHistory extends Error {
  override readonly name = 'BadHistory';
}

/** The operations of each key, in the order of the file; rejects with BadHistory. */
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
    throw new BadHistory(`${path} is not whole: it was cut off, and what was under way then is unknown.`);
  return keys;
}

function parsed(line: string, where: string): HistoryOperation {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    throw new BadHistory(`${where} is no JSON.`);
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

/** From the least to the most that a request may rely on. */
export const promises = ['sloppy', 'strict', 'atomic'] as const;

/**
 * What happened to the cluster at any time of the request.
 *
 * calm     nothing: all was put right, and the replicas had been found equal, before it was made
 * faults   members failed, or may have
 * changes  members came or went as well, or the ring was resized, and that may not be over yet
 */
const circumstances = ['calm', 'faults', 'changes'] as const;

const common = {
  key: z.string(),
  /** A client makes one request at a time. */
  client: z.int(),
  consistency: z.enum(promises),
  during: z.enum(circumstances),
  /** Microseconds, on one clock for all. */
  callUs: z.int(),
  /** Time of the reply, or of the end of the connection; null if the client gave up before. */
  returnUs: z.int().nullable(),
  /** Refused: the reply says that nothing was done. Unknown: it was done once, or not at all. */
  outcome: z.enum(['done', 'refused', 'unknown']),
};
const version = z
  .string()
  .regex(/^\d+\.\d+@[0-9a-f]{8}#\d+$/, 'a version such as 1764000000000.0@0000002a#1');

const historyOperation = z.discriminatedUnion('kind', [
  /** `value` names the bytes that were written: no two writes of a key have the same. */
  z.strictObject({ kind: z.literal('put'), ...common, value: z.string(), version: version.optional() }),
  z.strictObject({ kind: z.literal('delete'), ...common, version: version.optional() }),
  /** `value` is null if there was none, `version` if the key was unknown. Both are left out if the reply had none. */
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
 * Writes a history during a run: a line for each operation that has ended, and a last line with their number, without
 * which the file is incomplete. Nothing stays in memory.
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
    // First the key, by which a reader knows what it may leave out.
    const { key, ...rest } = operation;
    this.#stream.write(`${JSON.stringify({ key, ...rest })}\n`);
  }

  /** Resolves when all of it is in the file; rejects if it could not be written. */
  async end(): Promise<void> {
    if (!this.#stream.writableEnded)
      this.#stream.end(`${JSON.stringify({ operations: this.#operations })}\n`);
    await this.#finished;
  }
}
