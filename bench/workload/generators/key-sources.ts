// Generators of byte keys: UUIDs, constants, lines of a file, results of a user function, and values.
import { decodeMarked } from '../../../platform/decode-text.js';
import type { Random } from '../../statistics/random/index.js';
import { indexLines, type LineIndex } from '../line-index.js';
import {
  exhausted,
  file,
  formsOf,
  functionKeyBytesLimit,
  GeneratorError,
  type KeyGenerator,
  type KeyGeneratorDefinition,
  keyBytesLimit,
  readingFile,
  text,
  values,
} from './generator.js';
import { callGeneratorFunction, functionParameters } from './generator-function.js';
import { writeDecimal } from './key-encoding.js';

export const uuidV4: KeyGeneratorDefinition = {
  name: 'uuid_v4',
  about: 'random UUIDs as 16 bytes',
  example: ['uuid_v4'],
  gives: 'bytes',
  forms: [[]],
  create: () => ({
    kind: 'bytes',
    keySpace: 2 ** 122,
    sizeBytesMax: uuidBytes,
    write: (random, buffer, offset) => writeUuid(random, buffer, offset),
  }),
};

export const uuidV4String: KeyGeneratorDefinition = {
  name: 'uuid_v4_s',
  about: 'random UUIDs as 36 characters',
  example: ['uuid_v4_s'],
  gives: 'bytes',
  forms: [[]],
  create: () => {
    const bytes = Buffer.alloc(uuidBytes);
    return {
      kind: 'bytes',
      keySpace: 2 ** 122,
      sizeBytesMax: 36,
      write(random, buffer, offset) {
        writeUuid(random, bytes, 0);
        let at = offset;
        for (let i = 0; i < uuidBytes; i++) {
          if (dashBefore.has(i)) buffer[at++] = dash;
          buffer[at++] = hexDigits[bytes[i]! >>> 4]!;
          buffer[at++] = hexDigits[bytes[i]! & 15]!;
        }
        return at;
      },
    };
  },
};

const uuidBytes = 16;

const hexDigits = Buffer.from('0123456789abcdef');

const dash = 0x2d;

/** The text form of a UUID has a dash before these bytes. */
const dashBefore = new Set([4, 6, 8, 10]);

/** Writes a version 4 UUID (RFC 9562) with random bits from the worker's stream. */
function writeUuid(random: Random, buffer: Buffer, offset: number): number {
  for (let at = offset; at < offset + uuidBytes; at += 4) {
    buffer.writeUInt32BE(random.uniform(2 ** 32) - 1, at);
  }
  buffer[offset + 6] = (buffer[offset + 6]! & 0x0f) | 0x40;
  buffer[offset + 8] = (buffer[offset + 8]! & 0x3f) | 0x80;
  return offset + uuidBytes;
}

/**
 * Worker i of W gets lines i, i+W, and so on, so every line is used once before any is repeated. In
 * basho_bench the order depends on the workers' speed, and a last line without a newline loses its last byte.
 */
export const fileLineBin: KeyGeneratorDefinition = {
  name: 'file_line_bin',
  mayRunOut: ([, , atEnd = 'repeat']) => atEnd !== 'repeat',
  about: 'the lines of a file in order, divided among the workers; atEnd is "repeat" or "stop"',
  example: ['file_line_bin', './keys.txt', 'repeat'],
  gives: 'bytes',
  forms: formsOf(
    [file('path', 'the file')],
    text('atEnd', 'what follows the last line (default repeat)', ['repeat', 'stop', 'norepeat']),
  ),
  create: (given, { file: contentOf, workerId, workers }) => {
    const path = given.text('path');
    const lines = fileLines(path, contentOf(path));
    const repeats = given.text('atEnd', 'repeat') === 'repeat';
    let next = workerId - 1;
    return {
      kind: 'bytes',
      keySpace: lines.count,
      sizeBytesMax: lines.sizeBytesMax,
      write(_random, buffer, offset) {
        if (next >= lines.count) {
          if (!repeats) return exhausted;
          next %= lines.count;
        }
        const end = offset + lines.content.copy(buffer, offset, lines.starts[next]!, lines.ends[next]!);
        next += workers;
        return end;
      },
    };
  },
};

/** Caches the line index of each file, so the workers of a thread share it. */
const indexedFiles = new WeakMap<Buffer, LineIndex>();

/** Throws a GeneratorError if the file is empty or a line is too long for a key. */
function fileLines(path: string, content: Buffer): LineIndex {
  let lines = indexedFiles.get(content);
  if (lines === undefined) {
    lines = indexLines(readingFile(path, () => decodeMarked(content)));
    indexedFiles.set(content, lines);
  }
  if (lines.count === 0) throw new GeneratorError(`the file ${path} has no lines`);
  if (lines.sizeBytesMax > keyBytesLimit) {
    throw new GeneratorError(
      `the file ${path} has a line of ${lines.sizeBytesMax} bytes, but a key has at most ${keyBytesLimit}`,
    );
  }
  return lines;
}

export const functionKeys: KeyGeneratorDefinition = {
  name: 'function',
  mayRunOut: () => true,
  about:
    'results of a module’s function: export(workerId, ...parameters) returns (random) => integer, text or bytes; undefined stops the worker',
  example: ['function', './keys.js', 'default', 100],
  gives: 'bytes',
  forms: [functionParameters],
  create: (given, context): KeyGenerator => {
    const { draw, describe } = callGeneratorFunction(given, context);
    return {
      kind: 'bytes',
      keySpace: Number.POSITIVE_INFINITY,
      sizeBytesMax: functionKeyBytesLimit,
      write(random, buffer, offset) {
        const given = draw(random);
        if (given === undefined) return exhausted;
        if (Number.isSafeInteger(given) && (given as number) >= 0) {
          return writeDecimal(buffer, offset, given as number);
        }
        const bytes = typeof given === 'string' ? Buffer.from(given) : given;
        if (bytes instanceof Uint8Array && bytes.length <= functionKeyBytesLimit) {
          buffer.set(bytes, offset);
          return offset + bytes.length;
        }
        throw new TypeError(
          `${describe} returned ${shown(given)}; a key must be a non-negative integer, or a string or Buffer of at most ${functionKeyBytesLimit} bytes`,
        );
      },
    };
  },
};

function shown(given: unknown): string {
  return given instanceof Uint8Array ? `${given.length} bytes` : String(given);
}

/** In a basho_bench configuration, a bare binary or string means this generator. */
export const constant: KeyGeneratorDefinition = {
  name: 'constant',
  about: 'the same key every time: a text, or bytes in hexadecimal',
  example: ['constant', 'key'],
  gives: 'bytes',
  forms: [
    [text('text', 'the key')],
    [text('encoding', 'encoding of the text', ['utf8', 'hex']), text('text', 'the key')],
  ],
  check: (given) =>
    given.text('encoding', 'utf8') === 'utf8' || /^([0-9a-f]{2})*$/i.test(given.text('text'))
      ? undefined
      : `"${given.text('text')}" is not hexadecimal with two digits per byte`,
  create: (given) => {
    const bytes = Buffer.from(given.text('text'), given.text('encoding', 'utf8') as 'utf8' | 'hex');
    return {
      kind: 'bytes',
      keySpace: 1,
      sizeBytesMax: bytes.length,
      write: (_random, buffer, offset) => offset + bytes.copy(buffer, offset),
    };
  },
};

export const valgen: KeyGeneratorDefinition = {
  name: 'valgen',
  about: 'the values of a value generator as keys',
  example: ['valgen', ['fixed_bin', 16]],
  gives: 'bytes',
  forms: [[values('of', 'a value generator')]],
  create: (given) => {
    const source = given.values('of');
    if (source.sizeBytesMax > keyBytesLimit) {
      throw new GeneratorError(
        `valgen uses values as keys, and these have up to ${source.sizeBytesMax} bytes; the limit for a key is ${keyBytesLimit}`,
      );
    }
    return {
      kind: 'bytes',
      keySpace: Number.POSITIVE_INFINITY,
      sizeBytesMax: source.sizeBytesMax,
      write(random, buffer, offset) {
        source.draw(random);
        return offset + source.pool.copy(buffer, offset, source.start, source.end);
      },
    };
  },
};
