// The kinds of faults that a run can have, and a fault as it is planned. A new kind is an entry here and
// one in faultActions (bench/run/bundled-cluster.ts); the configuration, --fault and all messages follow from them.
import { nearestName } from '../../platform/nearest-name.js';

type FaultKey = 'target' | 'duration' | 'command' | 'undo' | 'timeout';

interface FaultRules {
  /** Keys of a configuration beside `at` and `label`: those that must be there, and those that may. */
  needs: readonly FaultKey[];
  takes?: readonly FaultKey[];
  /** Its targets afterwards, unless a duration ends it: `down` until they are restarted, or `gone` for good. */
  leaves?: 'down' | 'gone';
  /** It starts its targets again; with `leaves`, after its duration. */
  restarts?: true;
  /** It changes the members, and waits until earlier such faults are over, as a cluster requires. */
  changesMembers?: true;
  /** It cuts links between servers, for which the run needs a network of its own. */
  cutsLinks?: true;
}

const rules = {
  /** SIGKILL; with a duration the server is started again after it, on its data if those are on disk. */
  kill: { needs: ['target'], takes: ['duration'], leaves: 'down', restarts: true },
  /** SIGSTOP, and SIGCONT after the duration. */
  pause: { needs: ['target', 'duration'] },
  /** SIGKILL, and started again at once. */
  restart: { needs: ['target'], restarts: true },
  /** One more server is started and becomes a member; over when handoff to it is complete. */
  join: { needs: [], changesMembers: true },
  /** A server hands over its data and stops; over when that is complete. */
  leave: { needs: ['target'], leaves: 'gone', changesMembers: true },
  /** For the duration, nothing passes between these servers and the others; clients reach all of them. */
  partition: { needs: ['target', 'duration'], cutsLinks: true },
  /** Runs a program of the user, on any store; `undo` runs after the duration, and however the run ends. */
  command: { needs: ['command'], takes: ['duration', 'undo', 'timeout'] },
} as const satisfies Record<string, FaultRules>;

export type FaultKind = keyof typeof rules;
export const faultKinds = Object.keys(rules) as [FaultKind, ...FaultKind[]];

export function rulesOf(kind: FaultKind): FaultRules {
  return rules[kind];
}

/** A fault as a configuration has it, with durations in milliseconds. */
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
  /** From the start of the run, warm-up included. */
  readonly atMs: number;
  readonly label: string;
  /** Numbers of the target nodes, from 0. */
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
  /** Of the command, and of its undo. */
  readonly timeoutMs: number;
}

export type PlannedFault = ClusterFault | CommandFault;

/** Some fault cuts links between servers, so that the run must take place in a network of its own. */
export function needOwnNetwork(faults: readonly PlannedFault[]): boolean {
  return faults.some(({ kind }) => rulesOf(kind).cutsLinks === true);
}

/** `node1`, as people call it, is number 0. */
export function nodeText(node: number): string {
  return `node${node + 1}`;
}

/** The file in the results folder with the output of fault `number` (from 1), a command. */
export function faultOutputFile(number: number): string {
  return `fault-${number}.txt`;
}

/** A fault of a configuration as a person writes it. */
interface FaultInput {
  at: string;
  kind: FaultKind;
  target?: string;
  duration?: string;
  command?: string[];
}

const example = '"10s pause node2 2s", "20s kill node1" or "30s command redis-cli shutdown nosave"';

/** A fault in one line, as `--fault` takes it; or a sentence that says what is wrong with the text. */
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
    return `"${text}" has "${rest.join(' ')}" too much; write AT ${form}`;
  }
  return {
    at,
    kind,
    ...(target === undefined ? {} : { target }),
    ...(duration === undefined ? {} : { duration }),
  };
}

/**
 * Splits at blanks outside of quotes. A quote opens at the start of a word or of a flag's value (`--header='A: b'`). Other
 * quotes, and one that is never closed, are part of their word, as in `{"a":1}`.
 */
function wordsOf(text: string): string[] {
  return [...text.matchAll(/(-[\w-]+=?)?(["'])(.*?)\2(?!\S)|\S+/gs)].map(([word, flag = '', , quoted]) =>
    quoted === undefined ? word : flag + quoted,
  );
}
