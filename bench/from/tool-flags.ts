// Reads the command line of another tool by the table of its flags. Each flag that has no like in rkv has its sentence there:
// a harmless one is left out, and one that would change what is measured is refused.
import { nearestName } from '../../platform/nearest-name.js';
import { readNumber } from '../../platform/numbers.js';
import { ConfigurationError, type ConfigurationProblem } from '../configuration-error.js';

export interface ToolFlag {
  /** `-c`, `--clients`. */
  readonly names: readonly string[];
  /** Whether a value follows; `attached` only without a space between them. */
  readonly takes?: 'value' | 'attached';
  /** Why the load is the same without it: a sentence. */
  readonly leftOut?: string;
  /** What to do in place of it, since the load would be another one without it: a sentence. */
  readonly refused?: string;
}

export type FlagTable = Readonly<Record<string, ToolFlag>>;

/** A flag that takes a value. */
export function valued(...names: string[]): ToolFlag {
  return { names, takes: 'value' };
}

/** A flag without one. */
export function bare(...names: string[]): ToolFlag {
  return { names };
}

interface ReadOptions {
  /** The name of the tool, for messages. */
  tool: string;
  /**
   * `getopt`: also `-c50`, `-Sn`, `--clients=50` and `--cli 50`, and words may stand among the flags. `exact`: each flag is a word
   * of its own, and the first other word begins the rest.
   */
  style: 'getopt' | 'exact';
}

interface Occurrence {
  readonly written: string;
  readonly value: string;
  /** Its place among all flags. */
  readonly at: number;
}

export class GivenFlags<Table extends FlagTable> {
  /** Words that are no flags. */
  readonly words: string[] = [];
  /** Sentences about what is different, for people. */
  readonly notes: string[] = [];
  readonly #problems: ConfigurationProblem[] = [];
  readonly #table: Table;
  readonly #given = new Map<string, Occurrence[]>();
  #count = 0;

  constructor(table: Table, written: readonly string[], { tool, style }: ReadOptions) {
    this.#table = table;
    const reader = { left: [...written], tool };
    while (reader.left.length > 0) {
      const word = reader.left.shift()!;
      if (word === '--') this.words.push(...reader.left.splice(0));
      else if (!/^-./.test(word)) {
        this.words.push(word);
        if (style === 'exact') this.words.push(...reader.left.splice(0));
      } else if (style === 'exact') this.#add(word, word, reader);
      else if (word.startsWith('--')) this.#readLong(word, reader);
      else this.#readShort(word, reader);
    }
    for (const [name, [first]] of this.#given) {
      const { leftOut, refused } = table[name]!;
      if (leftOut !== undefined) this.notes.push(`${first!.written} is left out: ${leftOut}`);
      if (refused !== undefined) this.#problems.push({ path: first!.written, message: refused });
    }
  }

  has(name: keyof Table & string): boolean {
    return this.#given.has(name);
  }

  /** As the tools do, the last one counts. */
  text(name: keyof Table & string): string | undefined {
    return this.#given.get(name)?.at(-1)?.value;
  }

  all(name: keyof Table & string): string[] {
    return (this.#given.get(name) ?? []).map(({ value }) => value);
  }

  /** For each `leader`, the last value of `name` between it and the next one. */
  behindEach(leader: keyof Table & string, name: keyof Table & string): (string | undefined)[] {
    const leaders = this.#given.get(leader) ?? [];
    return leaders.map(({ at: from }, index) => {
      const to = leaders[index + 1]?.at ?? Number.POSITIVE_INFINITY;
      return this.#given.get(name)?.findLast(({ at }) => at > from && at < to)?.value;
    });
  }

  /** A whole number; `fallback` where the flag is not given, or has none, which is a problem. */
  number(name: keyof Table & string, fallback: number, min = 1): number {
    const text = this.text(name);
    if (text === undefined) return fallback;
    const value = readNumber(text);
    if (value !== undefined && Number.isSafeInteger(value) && value >= min) return value;
    this.refuse(name, `"${text}" is not a whole number from ${min} on; for example ${fallback}`);
    return fallback;
  }

  refuse(name: keyof Table & string, message: string): void {
    const path = this.#given.get(name)?.at(-1)?.written ?? this.#table[name]!.names[0]!;
    if (!this.#problems.some((one) => one.path === path && one.message === message))
      this.#problems.push({ path, message });
  }

  /** Throws all problems together. */
  check(): void {
    if (this.#problems.length > 0) throw new ConfigurationError(this.#problems);
  }

  #readLong(word: string, reader: { left: string[]; tool: string }): void {
    const [, written = '', value] = /^(--[^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const names = Object.values(this.#table).flatMap((flag) => flag.names);
    const similar = names.filter((name) => name.startsWith(written));
    const name = names.includes(written) || similar.length !== 1 ? written : similar[0]!;
    if (value !== undefined) reader.left.unshift(value);
    const takesValue = this.#add(name, name, reader);
    if (value === undefined || takesValue) return;
    reader.left.shift();
    this.#problems.push({ path: name, message: `takes no value, and has "${value}"` });
  }

  #readShort(word: string, reader: { left: string[]; tool: string }): void {
    for (let at = 1; at < word.length; at++) {
      const name = `-${word[at]}`;
      const rest = word.slice(at + 1);
      const takes = this.#flagOf(name)?.[1].takes;
      if (takes === undefined) {
        this.#add(name, name, reader);
        continue;
      }
      if (rest !== '') reader.left.unshift(rest);
      else if (takes === 'attached') reader.left.unshift('');
      this.#add(name, name, reader);
      return;
    }
  }

  /** Whether it has taken a value from the words that are left. */
  #add(name: string, written: string, { left, tool }: { left: string[]; tool: string }): boolean {
    const [key, flag] = this.#flagOf(name) ?? [];
    if (key === undefined || flag === undefined) {
      const nearest = nearestName(
        name,
        Object.values(this.#table).flatMap((one) => one.names),
      );
      const own = name.startsWith('--') ? '; put flags of rkv at the end, after --' : '';
      const hint = nearest === undefined ? own : `; did you mean ${nearest}?`;
      this.#problems.push({ path: name, message: `${tool} has no such flag that rkv knows${hint}` });
      return false;
    }
    if (flag.takes !== undefined && left.length === 0)
      this.#problems.push({ path: written, message: 'needs a value' });
    const value = flag.takes === undefined ? '' : (left.shift() ?? '');
    this.#given.set(key, [...(this.#given.get(key) ?? []), { written, value, at: this.#count++ }]);
    return flag.takes !== undefined;
  }

  #flagOf(name: string): [string, ToolFlag] | undefined {
    return Object.entries(this.#table).find(([, flag]) => flag.names.includes(name));
  }
}
