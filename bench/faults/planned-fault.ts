// Defines the kinds of faults and parses `--fault`. To add a kind, add an entry here and one to
// `faultActions` in bench/stores/bundled-cluster.ts. The configuration schema, the flag and all messages
// derive from these.
import { nearestName } from '../../platform/nearest-name.js';

type FaultKey = 'target' | 'duration' | 'command' | 'undo' | 'timeout';

interface FaultRules {
  /** The required and the optional configuration keys, besides `at` and `label`. */
  needs: readonly FaultKey[];
  takes?: readonly FaultKey[];
  /** The state of the targets if the fault has no duration: `down` until restarted, or `gone` permanently. */
  leaves?: 'down' | 'gone';
  /**
   * The fault restarts its target nodes. If `leaves` is also set, the restart happens after the fault's
   * duration.
   */
  restarts?: true;
  /** The fault changes cluster membership, so it must wait for earlier membership changes to finish. */
  changesMembers?: true;
  /** The fault blocks traffic between servers, which requires a network namespace. */
  cutsLinks?: true;
}

const rules = {
  /** Sends SIGKILL. With a duration, the server is restarted afterwards, with its data if that is on disk. */
  kill: { needs: ['target'], takes: ['duration'], leaves: 'down', restarts: true },
  /** Sends SIGSTOP, then SIGCONT after the duration. */
  pause: { needs: ['target', 'duration'] },
  /** Sends SIGKILL and restarts the server immediately. */
  restart: { needs: ['target'], restarts: true },
  /** Starts a new server and adds it to the cluster. Ends when the handoff is complete. */
  join: { needs: [], changesMembers: true },
  /** Makes a server hand off its data and stop. Ends when the handoff is complete. */
  leave: { needs: ['target'], leaves: 'gone', changesMembers: true },
  /**
   * Blocks traffic between the targets and the other servers for the duration. Clients can still reach all of
   * them.
   */
  partition: { needs: ['target', 'duration'], cutsLinks: true },
  /**
   * Runs a user's program, with any store. `undo` runs after the duration, or when the run ends for any
   * reason.
   */
  command: { needs: ['command'], takes: ['duration', 'undo', 'timeout'] },
} as const satisfies Record<string, FaultRules>;

export type FaultKind = keyof typeof rules;
export const faultKinds = Object.keys(rules) as [FaultKind, ...FaultKind[]];

export function rulesOf(kind: FaultKind): FaultRules {
  return rules[kind];
}

/** A fault as configured, with durations in milliseconds. */
export interface FaultConfig {
  readonly at: number;
  readonly kind?: FaultKind | undefined;
  readonly target?: string | number | readonly (string | number)[] | undefined;
  readonly duration?: number | undefined;
  readonly command?: readonly string[] | undefined;
  readonly undo?: readonly string[] | undefined;
  readonly timeout?: number | undefined;
  readonly label?: string | undefined;
}

interface FaultSpan {
  /** Time since the start of the run, including the warm-up. */
  readonly atMs: number;
  readonly label: string;
  /** Zero-based indexes of the target nodes. */
  readonly nodes: readonly number[];
  readonly durationMs: number | null;
}

export interface ClusterFault extends FaultSpan {
  readonly kind: Exclude<FaultKind, 'command'>;
}

export interface CommandFault extends FaultSpan {
  readonly kind: 'command';
  readonly command: readonly string[];
  readonly undo: readonly string[] | null;
  /** The timeout applies to the command and to its undo separately. */
  readonly timeoutMs: number;
}

export type PlannedFault = ClusterFault | CommandFault;

/** Returns true if any fault requires the run to take place in its own network namespace. */
export function needOwnNetwork(faults: readonly PlannedFault[]): boolean {
  return faults.some(({ kind }) => rulesOf(kind).cutsLinks === true);
}

/** Returns the name of a node: index 0 is `node1`. */
export function nodeText(node: number): string {
  return `node${node + 1}`;
}

/**
 * Returns the name of the file in the results folder that holds the output of a command fault. `number`
 * counts from 1.
 */
export function faultOutputFile(number: number): string {
  return `fault-${number}.txt`;
}

/** A fault as the user writes it, before its durations are parsed. */
interface FaultInput {
  at: string;
  kind: FaultKind;
  target?: string;
  duration?: string;
  command?: string[];
}

const example = '"10s pause node2 2s", "20s kill node1" or "30s command redis-cli shutdown nosave"';

/** Parses the argument of `--fault`. Returns an error message if it is invalid. */
export function parseFaultText(text: string): FaultInput | string {
  const [at, name, ...words] = wordsOf(text);
  if (at === undefined || name === undefined)
    return `"${text}" is not a fault; write AT KIND TARGET [DURATION], for example ${example}`;
  const kind = faultKinds.find((one) => one === name);
  if (kind === undefined) {
    const nearest = nearestName(name, faultKinds);
    const hint = nearest === undefined ? `use ${faultKinds.join(', ')}` : `did you mean "${nearest}"?`;
    return `"${text}" has the unknown kind "${name}"; ${hint}`;
  }
  if (kind === 'command') return { at, kind, command: words };
  const hasTarget = rulesOf(kind).needs.includes('target');
  const [target, duration, ...rest] = hasTarget ? words : [undefined, undefined, ...words];
  if (rest.length > 0) {
    const form = hasTarget ? 'KIND TARGET [DURATION], with several nodes as node1,node2' : kind;
    return `"${text}" has the unexpected argument "${rest.join(' ')}"; write AT ${form}`;
  }
  return {
    at,
    kind,
    ...(target === undefined ? {} : { target }),
    ...(duration === undefined ? {} : { duration }),
  };
}

/**
 * Splits at whitespace outside of quotes. A quote opens only at the start of a word or of a flag's value, as
 * in `--header='A: b'`. Other quotes, including unclosed ones, are literal, as in `{"a":1}`.
 */
function wordsOf(text: string): string[] {
  return [...text.matchAll(/(-[\w-]+=?)?(["'])(.*?)\2(?!\S)|\S+/gs)].map(([word, flag = '', , quoted]) =>
    quoted === undefined ? word : flag + quoted,
  );
}
