// Validates the `faults` of a configuration: first each fault on its own, then the whole sequence against the
// given cluster. All errors are reported at once, each with its path in the configuration.
import { nearestName } from '../../platform/nearest-name.js';
import type { ConfigurationProblem } from '../configuration-error.js';
import { formatDurationMs } from '../formats.js';
import { redactCommand } from '../output/secret-texts.js';
import {
  type FaultConfig,
  type FaultKind,
  faultKinds,
  nodeText,
  type PlannedFault,
  rulesOf,
} from './planned-fault.js';

const timeoutMsDefault = 30_000;
const examples = {
  target: 'node2',
  duration: '2s',
  command: '["redis-cli", "shutdown"]',
  undo: '["redis-server"]',
  timeout: '10s',
} as const;

interface FaultContext {
  /** The bundled cluster, or the reason why the run has none. */
  cluster: { nodes: number; hasDataDir: boolean } | string;
  /** The planned duration of the whole run, or Infinity if only an operation limit ends it. */
  plannedMs: number;
}

/** Returns the faults in time order, and adds any errors to `problems`. */
export function planFaults(
  given: readonly FaultConfig[],
  { cluster, plannedMs }: FaultContext,
  problems: ConfigurationProblem[],
): PlannedFault[] {
  const planned = given.flatMap((one, index) => {
    const at = `faults.${index}`;
    const kind = kindOf(one, at, problems);
    if (kind === undefined) return [];
    const before = problems.length;
    checkKeys(one, kind, at, problems);
    checkTimes(one, at, plannedMs, problems);
    if (kind !== 'command' && typeof cluster === 'string') {
      const message = `${kind} works only on the cluster that rkv starts itself, but ${cluster}; use a command instead`;
      problems.push({ path: `${at}.kind`, message, found: kind, expected: 'command' });
    }
    const nodes = nodesOf(one.target, `${at}.target`, problems);
    return problems.length > before ? [] : [{ index, fault: plannedFault(one, kind, nodes) }];
  });
  planned.sort((a, b) => a.fault.atMs - b.fault.atMs || a.index - b.index);
  if (typeof cluster !== 'string') {
    const state = new FaultedCluster(cluster);
    for (const { fault, index } of planned) {
      const problem = state.take(fault, `faults.${index}`);
      if (problem !== undefined) problems.push(problem);
    }
  }
  return planned.map(({ fault }) => fault);
}

function kindOf(one: FaultConfig, at: string, problems: ConfigurationProblem[]): FaultKind | undefined {
  if (one.kind !== undefined) return one.kind;
  if (one.command !== undefined) return 'command';
  const expected = `one of ${faultKinds.join(', ')}`;
  const message = `is missing: a fault needs a kind (${expected}) or a command`;
  problems.push({ path: `${at}.kind`, message, found: 'nothing', expected });
  return undefined;
}

function checkKeys(one: FaultConfig, kind: FaultKind, at: string, problems: ConfigurationProblem[]): void {
  const { needs, takes = [] } = rulesOf(kind);
  for (const key of Object.keys(examples) as (keyof typeof examples)[]) {
    if (one[key] === undefined && needs.includes(key)) {
      const expected = `for example ${examples[key]}`;
      const message = `is missing: ${kind} needs a ${key}; ${expected}`;
      problems.push({ path: `${at}.${key}`, message, found: 'nothing', expected });
    } else if (one[key] !== undefined && !needs.includes(key) && !takes.includes(key)) {
      const known = [...needs, ...takes, 'at', 'label'].join(', ');
      const message = `is not valid for ${kind}, which accepts only ${known}`;
      problems.push({ path: `${at}.${key}`, message, found: JSON.stringify(one[key]), expected: known });
    }
  }
}

function checkTimes(
  { at: atMs, duration = 0 }: FaultConfig,
  at: string,
  plannedMs: number,
  problems: ConfigurationProblem[],
): void {
  const end = formatDurationMs(plannedMs);
  const expected = `before the end of the run at ${end}`;
  if (atMs >= plannedMs) {
    const found = formatDurationMs(atMs);
    const message = `${found} is not ${expected}; use an earlier time or a longer run`;
    problems.push({ path: `${at}.at`, message, found, expected });
  } else if (atMs + duration > plannedMs) {
    const message = `ends at ${formatDurationMs(atMs + duration)}, after the end of the run at ${end}; use a shorter duration or a longer run`;
    problems.push({ path: `${at}.duration`, message, found: formatDurationMs(duration), expected });
  }
}

/**
 * Parses a comma-separated list of nodes such as `2`, `node2` or `node2@127.0.0.1` into zero-based indexes.
 */
function nodesOf(target: FaultConfig['target'], path: string, problems: ConfigurationProblem[]): number[] {
  if (target === undefined) return [];
  const texts = [target].flat().flatMap((one) => String(one).split(','));
  const nodes = texts.flatMap((text) => {
    const number = /^\s*(?:node)?([1-9]\d{0,2})(?:@\S+)?\s*$/i.exec(text)?.[1];
    if (number !== undefined) return [Number(number) - 1];
    const nearest = nearestName(text, ['node1', 'node2', 'node3']);
    const hint = nearest === undefined ? '' : `; did you mean "${nearest}"?`;
    problems.push({
      path,
      message: `"${text}" is not a node${hint} Nodes are called node1, node2 and so on`,
      found: text,
      expected: 'a node, for example node2',
      ...(nearest === undefined ? {} : { nearest }),
    });
    return [];
  });
  return [...new Set(nodes)].sort((a, b) => a - b);
}

function plannedFault(one: FaultConfig, kind: FaultKind, nodes: number[]): PlannedFault {
  const { at: atMs, duration, command = [], undo = null, timeout = timeoutMsDefault } = one;
  const what =
    kind === 'command'
      ? redactCommand(command).join(' ')
      : [kind, nodes.map(nodeText).join(',')].join(' ').trim();
  const span = duration === undefined ? '' : ` ${formatDurationMs(duration)}`;
  const label = one.label ?? `${what}${span}`;
  const durationMs = duration ?? null;
  if (kind !== 'command') return { atMs, label, kind, nodes, durationMs };
  return { atMs, label, kind, nodes, durationMs, command, undo, timeoutMs: timeout };
}

const nodesMax = 64;

interface NodeState {
  /** A `down` node was killed and not restarted. A `gone` node has left the cluster. */
  state: 'up' | 'down' | 'gone';
  busyUntilMs: number;
  /** The configuration path of the last fault that targeted this node. */
  with: string;
}

/**
 * Simulates the cluster's state from fault to fault, to reject a fault that would be impossible at its time.
 */
class FaultedCluster {
  readonly #nodes: NodeState[];
  readonly #started: number;
  readonly #hasDataDir: boolean;

  constructor({ nodes, hasDataDir }: { nodes: number; hasDataDir: boolean }) {
    this.#started = nodes;
    this.#hasDataDir = hasDataDir;
    this.#nodes = Array.from({ length: nodes }, () => ({ state: 'up', busyUntilMs: 0, with: '' }));
  }

  /** Applies the fault at `path` and returns its problem, if any. Faults must be applied in time order. */
  take(fault: PlannedFault, path: string): ConfigurationProblem | undefined {
    if (fault.kind === 'join') {
      if (this.#nodes.length >= nodesMax)
        return problem(`${path}.kind`, `there would be more than ${nodesMax} nodes`, 'join', 'fewer joins');
      this.#nodes.push({ state: 'up', busyUntilMs: fault.atMs, with: path });
      return undefined;
    }
    for (const node of fault.nodes) {
      const wrong = this.#wrongWith(node, fault, path);
      if (wrong !== undefined) return wrong;
    }
    for (const node of fault.nodes) this.#apply(this.#nodes[node]!, fault, path);
    const left = this.#nodes.filter(({ state }) => state === 'up').length;
    if (fault.kind === 'leave' && left === 0)
      return problem(`${path}.target`, 'leave at least one node', fault.label, 'a cluster of at least one');
    if (fault.kind === 'partition' && fault.nodes.length >= left)
      return problem(
        `${path}.target`,
        'lists all nodes; leave at least one node on the other side',
        fault.label,
        `at most ${left - 1} of ${left} nodes`,
      );
    return undefined;
  }

  #wrongWith(node: number, fault: PlannedFault, path: string): ConfigurationProblem | undefined {
    const name = nodeText(node);
    const target = `${path}.target`;
    const known = this.#nodes[node];
    const last = nodeText(this.#nodes.length - 1);
    if (known === undefined) {
      const there = `${nodeText(0)} to ${last}`;
      const message = `there is no ${name} at that time, only ${there}`;
      return { ...problem(target, message, name, there), nearest: last };
    }
    if (known.state === 'gone')
      return problem(target, `${name} has left by then (${known.with})`, name, 'a member');
    if (known.state === 'down' && fault.kind !== 'restart') {
      const message = `${name} is down by then (${known.with}); give that fault a duration, or restart the node first`;
      return problem(target, message, name, 'a running server');
    }
    if (known.busyUntilMs > fault.atMs) {
      const until = formatDurationMs(known.busyUntilMs);
      const message = `${name} is busy with ${known.with} until ${until}`;
      return problem(`${path}.at`, message, formatDurationMs(fault.atMs), `${until} or later`);
    }
    const { restarts, leaves } = rulesOf(fault.kind);
    const comesBack = restarts === true && (leaves === undefined || fault.durationMs !== null);
    if (!comesBack || node < this.#started || this.#hasDataDir) return undefined;
    const message = `${name} joined the cluster without a data directory, so it could not rejoin after a restart; set a dataDir for the cluster`;
    return problem(target, message, name, `${nodeText(0)} to ${nodeText(this.#started - 1)}`);
  }

  #apply(node: NodeState, { kind, atMs, durationMs }: PlannedFault, path: string): void {
    node.busyUntilMs = atMs + (durationMs ?? 0);
    node.with = path;
    node.state = (durationMs === null ? rulesOf(kind).leaves : undefined) ?? 'up';
  }
}

function problem(path: string, message: string, found: string, expected: string): ConfigurationProblem {
  return { path, message, found, expected };
}
