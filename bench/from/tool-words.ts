// `rkv bench from [flags] redis-benchmark -c 50 -n 100000 [-- flags]`: which words are rkv's, and which the other tool's, whose flags
// have other meanings.
import { basename } from 'node:path';

/** Also under the names of forks that kept the flags. */
export const toolNames = {
  'redis-benchmark': ['redis-benchmark', 'valkey-benchmark', 'keydb-benchmark'],
  memtier_benchmark: ['memtier_benchmark', 'memtier-benchmark'],
  wrk: ['wrk', 'wrk2'],
  pgbench: ['pgbench'],
  ycsb: ['ycsb', 'ycsb.sh', 'ycsb.bat', 'go-ycsb'],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type ToolName = keyof typeof toolNames;

interface SplitWords {
  /** The name of the tool stands before all flags, where `--verify` and the like cannot take it for their value. */
  own: string[];
  /** Behind its name. */
  ofTool: string[];
}

/** The words of a command line, as `process.argv` has them behind the script. Others than `bench from` stay as they are. */
export function splitToolWords(words: readonly string[]): SplitWords {
  const [room, verb, ...rest] = words;
  if (room !== 'bench' || verb !== 'from') return { own: [...words], ofTool: [] };
  const named = rest.findIndex((word) => toolOf(word) !== undefined);
  const at = named < 0 ? rest.findIndex((word) => !word.startsWith('-')) : named;
  if (at < 0) return { own: [...words], ofTool: [] };
  const behind = rest.slice(at + 1);
  // Flags of rkv follow a `--`. One before a command, as in `valkey-benchmark -- GET a`, belongs to the tool.
  const end = behind.findIndex((word, index) => word === '--' && (behind[index + 1] ?? '-').startsWith('-'));
  const flags = [...rest.slice(0, at), ...(end < 0 ? [] : behind.slice(end + 1))];
  return { own: [room, verb, rest[at]!, ...flags], ofTool: end < 0 ? behind : behind.slice(0, end) };
}

/** Its name may have a path before it. */
export function toolOf(word: string): ToolName | undefined {
  const name = basename(word);
  return (Object.keys(toolNames) as ToolName[]).find((tool) =>
    (toolNames[tool] as readonly string[]).includes(name),
  );
}
