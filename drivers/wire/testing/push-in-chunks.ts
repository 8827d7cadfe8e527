// Feeds a stream to a reply parser the way a socket does: split at arbitrary points, in a buffer that has
// stale bytes after the chunk and is overwritten after the call.
import { expect } from 'vitest';

interface ChunkReader {
  push(chunk: Buffer, length: number): void;
}

/**
 * Pushes `bytes` to the reader in chunks, split at the offsets in `cuts`. Offsets outside `bytes` are
 * ignored. `rest` is appended to each chunk to imitate stale bytes from an earlier read.
 */
export function pushInChunks(
  reader: ChunkReader,
  bytes: Buffer,
  { cuts, rest }: { cuts: readonly number[]; rest: Buffer },
): void {
  const ends = [...new Set(cuts.filter((cut) => cut > 0 && cut < bytes.length))].sort((a, b) => a - b);
  let from = 0;
  for (const end of [...ends, bytes.length]) {
    const chunk = Buffer.concat([bytes.subarray(from, end), rest]);
    reader.push(chunk, end - from);
    // Overwrites the chunk, to catch a parser that keeps a reference to it instead of a copy.
    chunk.fill(0x2a);
    from = end;
  }
}

/**
 * Asserts that a stream is parsed the same way however it is split, or is rejected with a one-line error.
 * `read` runs a new parser over `stream`, split at `cuts`.
 */
export function expectSameInChunks(
  read: (stream: Buffer, cuts?: readonly number[]) => readonly string[],
  {
    stream,
    cuts,
    refusal,
  }: { stream: Buffer; cuts: readonly number[]; refusal: new (text: string) => Error },
): void {
  let whole: readonly string[] | undefined;
  try {
    whole = read(stream);
  } catch (error) {
    expect(error).toBeInstanceOf(refusal);
    expect((error as Error).message).not.toContain('\n');
  }
  if (whole === undefined) expect(() => read(stream, cuts)).toThrow(refusal);
  else expect(read(stream, cuts)).toEqual(whole);
}
