// Reads two facts from an ELF file: whether Go built it, and where its separate debug information is.
import { closeSync, existsSync, openSync, readSync } from 'node:fs';

const bytesMax = 65_536;
/** The header of a note with a 20-byte build ID: the sizes of its name and its value, its type, and its name. */
const buildIdNote = Buffer.from('\x04\0\0\0\x14\0\0\0\x03\0\0\0GNU\0', 'latin1');

/** Go's sections survive stripping. Only 64-bit little-endian programs are recognized. */
export function isGoProgram(path: string): boolean {
  const header = bytesAt(path, 0, 64);
  if (header.length < 64 || header.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') return false;
  const [tableAt, namesIndex] = [Number(header.readBigUInt64LE(0x28)), header.readUInt16LE(0x3e)];
  const section = bytesAt(path, tableAt + 64 * namesIndex, 64);
  if (section.length < 64) return false;
  const names = bytesAt(path, Number(section.readBigUInt64LE(0x18)), Number(section.readBigUInt64LE(0x20)));
  return names.includes('.go.buildinfo\0') || names.includes('.gopclntab\0');
}

/** Returns the file that a package of debug symbols has installed for the program or library, if there is one. */
export function debugFileOf(path: string): string | undefined {
  const start = bytesAt(path, 0, 4096);
  const noteAt = start.indexOf(buildIdNote);
  if (noteAt < 0) return undefined;
  const id = start.subarray(noteAt + buildIdNote.length).toString('hex', 0, 20);
  const file = `/usr/lib/debug/.build-id/${id.slice(0, 2)}/${id.slice(2)}.debug`;
  return existsSync(file) ? file : undefined;
}

/** Returns no bytes if the file cannot be read. */
function bytesAt(path: string, position: number, length: number): Buffer {
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    const bytes = Buffer.alloc(Math.min(length, bytesMax));
    return bytes.subarray(0, readSync(file, bytes, 0, bytes.length, position));
  } catch {
    return Buffer.alloc(0);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
