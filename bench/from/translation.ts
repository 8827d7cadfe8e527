// What a command line of another tool becomes here.
import type { BenchConfigInput } from '../schema.js';
import type { FlagTable } from './tool-flags.js';

export interface Translation {
  /** The same load; its keys are in the order in which people should read them. */
  readonly config: BenchConfigInput;
  /** What is different, a sentence each. */
  readonly notes: readonly string[];
  /** Passwords, by the variables from which drivers take them: they do not belong into a file. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** Asks the store what the tool would ask it before a run. Gives the answer as further flags of the tool. */
  askStore?(config: BenchConfigInput): Promise<readonly string[]>;
}

/** Reads the words behind the tool's name. Throws a ConfigurationError that has every problem. */
export type Translate = (words: readonly string[]) => Translation | Promise<Translation>;

export interface Tool {
  readonly flags: FlagTable;
  /** Words for its help text. */
  readonly example: string;
  readonly translate: Translate;
}

/** The settings that are set. */
export function settings(
  given: {
    [Key in keyof BenchConfigInput]: BenchConfigInput[Key] | undefined;
  },
): BenchConfigInput {
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}

/**
 * Connections with several requests on the way each, which other tools call a pipeline: as many workers share each connection.
 */
export function pipelined(
  endpoint: string,
  { connections, threads, depth }: { connections: number; threads: number; depth: number },
): Pick<BenchConfigInput, 'endpoints' | 'concurrentWorkers' | 'connections'> {
  if (depth === 1)
    return { endpoints: [endpoint], concurrentWorkers: connections, connections: 'per-worker' };
  const perThread = Math.max(1, Math.round(connections / threads));
  return {
    endpoints: [endpoint],
    concurrentWorkers: perThread * threads * depth,
    connections: perThread,
  };
}

export function passwordNote(variable: string): string {
  return `The password is not written into the configuration; to run that later, set ${variable} to it.`;
}

/** A URL without the user and password before its host, and without a password among its parameters. */
export function withoutLogin(url: string): string {
  return url
    .replace(/(:\/\/)[^/]*@/, '$1')
    .replace(/(?<=[?&])password=[^&]*&?/g, '')
    .replace(/[?&]$/, '');
}
