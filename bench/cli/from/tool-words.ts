// Separates rkv's arguments from the other tool's arguments in `rkv bench from [flags] TOOL ... [-- flags]`.
// They are parsed separately, because the same flag can mean different things in the two programs.
import { basename } from 'node:path';

/** The names of each tool, including forks with the same flags. */
export const toolNames = {
  'redis-benchmark': ['redis-benchmark', 'valkey-benchmark', 'keydb-benchmark'],
  memtier_benchmark: ['memtier_benchmark', 'memtier-benchmark'],
  wrk: ['wrk', 'wrk2'],
  pgbench: ['pgbench'],
  ycsb: ['ycsb', 'ycsb.sh', 'ycsb.bat', 'go-ycsb'],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type ToolName = keyof typeof toolNames;

interface SplitWords {
  /**
   * rkv's arguments. The tool name is placed before all flags, so that a flag with an optional value, such as
   * `--verify`, does not consume the name.
   */
  own: string[];
  /** The arguments after the tool name. */
  ofTool: string[];
}

/** Splits the CLI arguments. Commands other than `bench from` are returned unchanged. */
export function splitToolWords(words: readonly string[]): SplitWords {
  const [room, verb, ...rest] = words;
  if (room !== 'bench' || verb !== 'from') return { own: [...words], ofTool: [] };
  const named = rest.findIndex((word) => toolOf(word) !== undefined);
  const at = named < 0 ? rest.findIndex((word) => !word.startsWith('-')) : named;
  if (at < 0) return { own: [...words], ofTool: [] };
  const behind = rest.slice(at + 1);
  // rkv's flags follow a `--`. A `--` before a command, as in `valkey-benchmark -- GET a`, belongs to the
  // tool.
  const end = behind.findIndex((word, index) => word === '--' && (behind[index + 1] ?? '-').startsWith('-'));
  const flags = [...rest.slice(0, at), ...(end < 0 ? [] : behind.slice(end + 1))];
  return { own: [room, verb, rest[at]!, ...flags], ofTool: end < 0 ? behind : behind.slice(0, end) };
}

/** Identifies a tool by its name or path. */
export function toolOf(word: string): ToolName | undefined {
  const name = basename(word);
  return (Object.keys(toolNames) as ToolName[]).find((tool) =>
    (toolNames[tool] as readonly string[]).includes(name),
  );
}
