// Takes a frame apart. The name of a function may contain parentheses, brackets and colons, and so may a path.
import { libraryOf } from '../../../results/stacks.js';

export interface FrameParts {
  readonly frame: string;
  readonly name: string;
  readonly library: string | undefined;
  /** The file is empty, and the line is 0, if the profiler does not know them. */
  readonly file: string;
  readonly line: number;
  /** The column is 0 unless V8 took the sample. */
  readonly column: number;
}

/** An absolute path begins at the first ` (/`, and any other file name at the last ` (`. */
const locations = [/^(.*?) \(((?:[A-Z]:)?\/.*?):(\d+)(?::(\d+))?\)$/, /^(.*) \((.+?):(\d+)(?::(\d+))?\)$/];

export function frameParts(frame: string): FrameParts {
  const library = libraryOf(frame);
  const located = library === undefined ? frame : frame.slice(0, -` [${library}]`.length);
  const [, name = located, file = '', line = 0, column = 0] =
    locations[0]!.exec(located) ?? locations[1]!.exec(located) ?? [];
  return { frame, name, library, file, line: Number(line), column: Number(column) };
}

export function groupBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(item);
  }
  return groups;
}

/** Returns how many parts at the end of two paths are equal. */
export function sharedTail(a: string, b: string): number {
  const [first, second] = [a.split('/').reverse(), b.split('/').reverse()];
  const differsAt = first.findIndex((part, at) => part !== second[at]);
  return differsAt < 0 ? first.length : differsAt;
}
