// What a generator is, and what its definition consists of. A generator turns draws from a random stream into keys or
// values. One instance belongs to one worker, unless it is stateless. What it draws depends only on its specification,
// the seed, the worker's number and the number of draws. Files and users' functions reach it through its context.

import { CsvError } from '../../platform/csv.js';
import { TextEncodingError } from '../../platform/decode-text.js';
import { RkvError } from '../../platform/rkv-error.js';
import type { Random } from '../random/index.js';

export type KeyGenerator = IntegerKeys | ByteKeys;

/** Keys that are integers from 0 up. On the wire they are decimal digits, unless there is an encoding. */
export interface IntegerKeys {
  readonly kind: 'integer';
  /** Number of different keys; Infinity when there is no limit. */
  readonly keySpace: number;
  /** The next key, or `exhausted`. */
  next(random: Random): number;
  readonly encoding: KeyEncoding | undefined;
}

/** How an integer key becomes bytes; a pure function, so that a key can be kept as its integer. */
export interface KeyEncoding {
  readonly sizeBytesMax: number;
  /** Writes the bytes at `offset` and returns their end. */
  write(integer: number, buffer: Buffer, offset: number): number;
}

/** Keys that are bytes from the start. */
export interface ByteKeys {
  readonly kind: 'bytes';
  readonly keySpace: number;
  readonly sizeBytesMax: number;
  /** Writes the next key at `offset` and returns its end, or `exhausted`. */
  write(random: Random, buffer: Buffer, offset: number): number;
}

/** In place of a key: the generator has no more keys, and its worker ends. */
export const exhausted = -1;

/** After each `draw`, the value is the part of `pool` from `start` to `end`, until the next draw. */
export interface ValueGenerator {
  readonly sizeBytesMax: number;
  pool: Buffer;
  start: number;
  end: number;
  draw(random: Random): void;
}

/** Maximum size of a key, as in the rkv server. Each worker keeps room for its largest key. */
export const keyBytesLimit = 65_536;

/** Maximum size of a key from a user's function; every worker keeps this much room. */
export const functionKeyBytesLimit = 1024;

/** Maximum size of a value, as in Redis. */
export const valueBytesLimit = 512 * 1024 * 1024;

/** Maximum size of a file for keys or values; each load thread keeps it in memory. */
export const generatorFileBytesLimit = 1024 * 1024 * 1024;

/** Everything that a generator may use besides its parameters. */
export interface GeneratorContext {
  readonly seed: readonly [number, number, number];
  /** From 1 to `workers`. */
  readonly workerId: number;
  readonly workers: number;
  /** Random bytes for values to be slices of: more than `bytes`, shared by the workers of a thread. */
  pool(bytes: number): Buffer;
  /** The content of a file that the specification names. */
  file(path: string): Buffer;
  /** A function that the specification names. */
  function(path: string, name: string): GeneratorFunction;
  /** Number of keys that this worker has drawn from `insert_sequence`, for `latest_int`. */
  readonly inserted: { count: number };
  /** Where sequences start in a resumed run, and how they report their position. */
  readonly progress: { readonly resumeAt: number; reached(value: number): void } | undefined;
}

/** A user's function: called once per worker, it returns the function that draws each key or value. */
export type GeneratorFunction = (
  workerId: number,
  ...parameters: (number | string)[]
) => (random: { uniform(limit: number): number; float(): number }) => unknown;

export type AnyDefinition = KeyGeneratorDefinition | ValueGeneratorDefinition;

export interface KeyGeneratorDefinition extends Definition {
  /** The kind of its keys: integers (the default), bytes, or those of the generator inside it, in another form. */
  readonly gives?: 'bytes' | 'converted';
  create(given: GeneratorArguments, context: GeneratorContext): KeyGenerator;
}

export interface ValueGeneratorDefinition extends Definition {
  create(given: GeneratorArguments, context: GeneratorContext): ValueGenerator;
}

/** What key and value generators have in common. */
interface Definition {
  readonly name: string;
  /** Other accepted names. */
  readonly aliases?: readonly string[];
  /** What it draws, for `rkv bench list` and README.md: a phrase without a full stop. */
  readonly about: string;
  readonly example: GeneratorSpec;
  /** The lists of parameters that it takes; they differ in length. */
  readonly forms: readonly (readonly Parameter[])[];
  /**
   * A draw depends only on the random stream, and leaves the bytes of earlier values as they are. The workers of a thread
   * share one instance of such a generator.
   */
  readonly isStateless?: boolean;
  /** Checks the parameters together: an error message, or undefined. */
  check?(given: GeneratorArguments): string | undefined;
}

/** The parameters of one generator by name, already checked. */
export interface GeneratorArguments {
  /** `fallback` stands for a parameter that was left out. */
  number(name: string, fallback?: number): number;
  text(name: string, fallback?: string): string;
  rest(name: string): readonly (number | string)[];
  /** Makes the nested generator; `changed` replaces parts of its context. */
  keys(name: string, changed?: Partial<GeneratorContext>): KeyGenerator;
  severalKeys(name: string): KeyGenerator[];
  severalValues(name: string): ValueGenerator[];
  values(name: string, changed?: Partial<GeneratorContext>): ValueGenerator;
}

/** What a parameter may be, for checks, error messages and documents. */
export type Parameter =
  | { kind: 'whole'; name: string; about: string; min: number; max: number }
  | { kind: 'number'; name: string; about: string; min: number; max: number; open: boolean }
  | { kind: 'text'; name: string; about: string; choices?: readonly string[] }
  /** A file to read, or a module to load whose export the next parameter names, before the generator is made. */
  | { kind: 'file' | 'module'; name: string; about: string }
  /** Any number of further parameters: those of a user's function, or the pairs of a histogram. */
  | { kind: 'rest'; name: string; about: string; min: number; numbers: boolean }
  | { kind: 'keys' | 'values'; name: string; about: string }
  /** All further parameters are generators. */
  | { kind: 'several-keys'; name: string; about: string; min: 2 }
  | { kind: 'several-values'; name: string; about: string; min: 1 };

export function whole(name: string, about: string, min = 0, max = largestInteger): Parameter {
  return { kind: 'whole', name, about, min, max };
}

/** With `open`, neither `min` nor `max` itself is allowed. */
export function real(name: string, about: string, min: number, max: number, open = false): Parameter {
  return { kind: 'number', name, about, min, max, open };
}

export function text(name: string, about: string, choices?: readonly string[]): Parameter {
  return choices === undefined ? { kind: 'text', name, about } : { kind: 'text', name, about, choices };
}

export function file(name: string, about: string): Parameter {
  return { kind: 'file', name, about };
}

export function module(name: string, about: string): Parameter {
  return { kind: 'module', name, about };
}

export function keys(name: string, about: string): Parameter {
  return { kind: 'keys', name, about };
}

export function values(name: string, about: string): Parameter {
  return { kind: 'values', name, about };
}

/** The forms of a generator with optional parameters at the end, shortest first. */
export function formsOf(
  required: readonly Parameter[],
  ...optional: readonly Parameter[]
): readonly (readonly Parameter[])[] {
  return Array.from({ length: optional.length + 1 }, (_, count) => [
    ...required,
    ...optional.slice(0, count),
  ]);
}

export const largestInteger = Number.MAX_SAFE_INTEGER;

/** Whether a parameter takes the rest of the list. */
export function takesSeveral({ kind }: Parameter): boolean {
  return kind === 'rest' || kind === 'several-keys' || kind === 'several-values';
}

/** Whether a value is right for a parameter that is no generator. */
export function isRight(parameter: Parameter, value: unknown): boolean {
  switch (parameter.kind) {
    case 'whole':
      return Number.isSafeInteger(value) && isBetween(value as number, parameter);
    case 'number': {
      if (typeof value !== 'number' || !Number.isFinite(value)) return false;
      const { min, max, open } = parameter;
      return open ? value > min && value < max : isBetween(value, parameter);
    }
    case 'text':
      return typeof value === 'string' && (parameter.choices?.includes(value) ?? true);
    case 'file':
    case 'module':
      return typeof value === 'string';
    case 'rest':
      return typeof value === 'number' || (!parameter.numbers && typeof value === 'string');
    default:
      return true;
  }
}

function isBetween(value: number, { min, max }: { min: number; max: number }): boolean {
  return value >= min && value <= max;
}

/** For messages: `a whole number of at least 1`. */
export function expectationOf(parameter: Parameter): string {
  switch (parameter.kind) {
    case 'whole': {
      const { min, max } = parameter;
      return max === largestInteger
        ? `a whole number of at least ${min}`
        : `a whole number from ${min} to ${max}`;
    }
    case 'number': {
      const { min, max, open } = parameter;
      if (max === Number.POSITIVE_INFINITY) return `a number ${open ? 'above' : 'of at least'} ${min}`;
      return open ? `a number above ${min} and below ${max}` : `a number from ${min} to ${max}`;
    }
    case 'text':
      return parameter.choices === undefined ? 'a text' : `one of ${parameter.choices.join(', ')}`;
    case 'file':
      return 'the path of a file';
    case 'module':
      return 'the path of a module';
    case 'rest':
      return parameter.numbers ? `at least ${parameter.min} numbers` : 'further numbers or texts';
    case 'keys':
      return 'a key generator';
    case 'values':
      return 'a value generator';
    case 'several-keys':
      return 'two or more key generators';
    case 'several-values':
      return 'one or more value generators';
  }
}

/** A generator as a tuple, whatever way the user wrote it: `['uniform_int', 100000]`, `['base64', ['uuid_v4']]`. */
export type GeneratorSpec = readonly [name: string, ...parameters: SpecParameter[]];

export type SpecParameter = number | string | GeneratorSpec;

/** An error in a specification. */
export interface GeneratorProblem {
  /** The wrong part, for example `2.1`; empty for the whole specification. */
  path: string;
  message: string;
  found: string;
  expected: string;
  /** The right names, to suggest the nearest one. */
  known?: readonly string[];
}

/** A specification with errors; the message has a line for each. */
export class GeneratorError extends RkvError {
  override readonly name = 'GeneratorError';
  readonly problems: readonly GeneratorProblem[];

  constructor(problems: readonly GeneratorProblem[] | string) {
    const list =
      typeof problems === 'string' ? [{ path: '', message: problems, found: '', expected: '' }] : problems;
    super(list.map(({ message }) => message).join('\n'));
    this.problems = list;
  }

  /** The path of the first problem. */
  get path(): string {
    return this.problems[0]?.path ?? '';
  }
}

/** What `read` makes of the content of a file; if it is wrong, the GeneratorError names the file. */
export function readingFile<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof TextEncodingError) throw new GeneratorError(`the file ${path} ${error.message}`);
    if (error instanceof CsvError) throw new GeneratorError(`the file ${path}, ${error.message}`);
    throw error;
  }
}

/** As flags have it: `uniform_int:100000`, `int_to_bin_bigendian:64(uniform_int:10)`. */
export function describeSpec([name, ...parameters]: GeneratorSpec): string {
  const plain = parameters.filter((one): one is number | string => typeof one !== 'object');
  const nested = parameters.filter((one): one is GeneratorSpec => typeof one === 'object');
  const inner = nested.length === 0 ? '' : `(${nested.map(describeSpec).join(', ')})`;
  return `${[name, ...plain].join(':')}${inner}`;
}
