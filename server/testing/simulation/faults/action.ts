/**
 * Actions on a cluster. In a scenario or a minimized failing run, each action is one line: a verb, its nodes
 * and an optional amount. An action that does not apply, such as starting a running node, does nothing. Any
 * subset of a list of actions is therefore valid.
 */
import type { SimulatedCluster } from '../cluster/simulated-cluster.js';

/**
 * Admin commands as actions. The action's first node receives the command; for a join, that is the joining
 * node. Invalid commands are sent too, and the server refuses them. Except for joins, nodes outside the
 * cluster get no commands, because they would apply them to their separate single-node cluster.
 */
export const operatorVerbs: Readonly<Record<string, VerbSpec>> = {
  join: {
    nodes: 2,
    meaning: 'The first node requests to join the cluster, of which the second is a member.',
    apply: (cluster, [joining, member]) =>
      !cluster.truth.isIn(joining!) &&
      cluster.truth.serves(member!) &&
      cluster.operate(joining!, ['RKV.JOIN', cluster.placeOf(member!)]) !== undefined,
  },
  leave: {
    nodes: 2,
    meaning: 'Tells the first node to stage the leave of the second.',
    apply: (cluster, [at, ...named]) => send(cluster, at!, 'RKV.LEAVE', named),
  },
  replace: {
    nodes: 3,
    meaning: 'Tells the first node to stage replacing the second with the third.',
    apply: (cluster, [at, ...named]) => send(cluster, at!, 'RKV.REPLACE', named),
  },
  'force-remove': {
    nodes: 2,
    meaning: 'Tells the first node to stage removing the second without handoff.',
    apply: (cluster, [at, ...named]) => send(cluster, at!, 'RKV.FORCE-REMOVE', named),
  },
  'force-replace': {
    nodes: 3,
    meaning: 'Tells the first node to stage replacing the second with the third, without handoff.',
    apply: (cluster, [at, ...named]) => send(cluster, at!, 'RKV.FORCE-REPLACE', named),
  },
  down: {
    nodes: 2,
    meaning: 'Tells the first node to mark the second as down.',
    apply: (cluster, [at, ...named]) => send(cluster, at!, 'RKV.DOWN', named),
  },
  rebalance: {
    nodes: 1,
    meaning: 'Tells the node to stage a rebalance that puts copies on distinct nodes.',
    apply: (cluster, [at]) => send(cluster, at!, 'RKV.REBALANCE', []),
  },
  resize: {
    nodes: 1,
    unit: 'partitions',
    meaning: 'Tells the node to stage a resize to the given number of partitions.',
    apply: (cluster, [at], size) =>
      cluster.truth.isIn(at!) && cluster.operate(at!, ['RKV.RESIZE', `${size}`]) !== undefined,
  },
  'abort-resize': {
    nodes: 1,
    meaning: 'Tells the node to abort the running resize.',
    apply: (cluster, [at]) =>
      cluster.truth.isIn(at!) && cluster.operate(at!, ['RKV.RESIZE', 'abort']) !== undefined,
  },
  plan: {
    nodes: 1,
    meaning: 'Requests a plan of the staged changes from the node.',
    apply: (cluster, [at]) => send(cluster, at!, 'RKV.PLAN', []),
  },
  commit: {
    nodes: 1,
    meaning: 'Tells the node to commit the last plan.',
    apply: (cluster, [at]) => send(cluster, at!, 'RKV.COMMIT', []),
  },
  clear: {
    nodes: 1,
    meaning: 'Tells the node to forget all staged changes.',
    apply: (cluster, [at]) => send(cluster, at!, 'RKV.CLEAR', []),
  },
};

function send(cluster: SimulatedCluster, to: number, command: string, named: readonly number[]): boolean {
  if (!cluster.truth.isIn(to)) return false;
  return cluster.operate(to, [command, ...named.map((node) => cluster.nameOf(node))]) !== undefined;
}

export interface Action {
  readonly verb: string;
  /** Zero-based node numbers: `node1` is 0. */
  readonly nodes: readonly number[];
  readonly amount: number;
}

/** An action with its time offset from the start of the run. */
export interface TimedAction extends Action {
  readonly atMs: number;
}

interface VerbSpec {
  /** The number of node arguments. `any` means one or more. */
  readonly nodes: number | 'any';
  /** The unit of the amount, if the action takes one. */
  readonly unit?: string;
  readonly meaning: string;
  /** Returns false if the action does not apply in the current state. */
  apply(cluster: SimulatedCluster, nodes: readonly number[], amount: number): boolean;
}

const verbs: Readonly<Record<string, VerbSpec>> = {
  crash: {
    nodes: 'any',
    meaning: 'Cuts the power. Unsynced writes are lost.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.crash(node)).includes(true),
  },
  'crash-torn': {
    nodes: 'any',
    unit: 'writes',
    meaning: 'Like crash, but the given number of the oldest unsynced writes survive.',
    apply: (cluster, nodes, kept) => nodes.map((node) => cluster.crash(node, kept)).includes(true),
  },
  kill: {
    nodes: 'any',
    meaning: 'Kills the processes as kill -9 does. Unsynced writes survive.',
    apply: (cluster, nodes) =>
      nodes.map((node) => cluster.crash(node, Number.MAX_SAFE_INTEGER)).includes(true),
  },
  wipe: {
    nodes: 'any',
    meaning: 'Kills the processes and erases their data.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.wipe(node)).includes(true),
  },
  start: {
    nodes: 'any',
    meaning: 'Starts stopped processes.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.start(node)).includes(true),
  },
  restart: {
    nodes: 'any',
    meaning: 'Crashes the processes and restarts them immediately.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.crash(node) && cluster.start(node)).includes(true),
  },
  pause: {
    nodes: 'any',
    meaning: 'Stops processes as SIGSTOP does.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.freeze(node)).includes(true),
  },
  resume: {
    nodes: 'any',
    meaning: 'Resumes paused processes.',
    apply: (cluster, nodes) => nodes.map((node) => cluster.thaw(node)).includes(true),
  },
  split: {
    nodes: 'any',
    meaning: 'Cuts these nodes off from all others.',
    apply: (cluster, nodes) => cutAll(cluster, nodes, others(cluster, nodes)),
  },
  bridge: {
    nodes: 'any',
    meaning: 'The first node sees all; the rest of the list and all others do not see each other.',
    apply: (cluster, nodes) => cutAll(cluster, nodes.slice(1), others(cluster, nodes)),
  },
  'cut-one-way': {
    nodes: 2,
    meaning: 'Loses all messages from the first node to the second, but not the other way round.',
    apply: (cluster, [from, to]) => {
      cluster.network.cut(from!, to!);
      return true;
    },
  },
  reconnect: {
    nodes: 0,
    meaning: 'Ends all cuts and slow links; connections that lost something break.',
    apply: (cluster) => {
      cluster.heal();
      return true;
    },
  },
  break: {
    nodes: 2,
    meaning: 'Breaks the connections between two nodes.',
    apply: (cluster, [a, b]) => {
      cluster.network.breakBetween(a!, b!);
      return true;
    },
  },
  corrupt: {
    nodes: 2,
    meaning: 'Flips a bit in the next message from the first node to the second.',
    apply: (cluster, [from, to]) => {
      cluster.network.corrupt(from!, to!);
      return true;
    },
  },
  'slow-link': {
    nodes: 2,
    unit: 'x',
    meaning: 'Multiplies the delay from the first node to the second by a factor.',
    apply: (cluster, [from, to], factor) => {
      cluster.network.slow(from!, to!, factor);
      return true;
    },
  },
  slow: {
    nodes: 1,
    unit: 'ms',
    meaning: 'Adds a delay to everything that the node sends or receives.',
    apply: (cluster, [node], ms) => {
      cluster.machines[node!]!.slowMs = ms;
      return true;
    },
  },
  'slow-sync': {
    nodes: 1,
    unit: 'ms',
    meaning: 'Adds a delay to every disk sync.',
    apply: (cluster, [node], ms) => {
      cluster.machines[node!]!.slowSyncMs = ms;
      return cluster.disks.length > 0;
    },
  },
  'sync-fails': {
    nodes: 1,
    meaning: 'Every sync of the disk fails until the process is restarted.',
    apply: (cluster, [node]) => {
      if (cluster.disks[node!] === undefined || cluster.machines[node!]!.node === undefined) return false;
      cluster.disks[node!]!.fail('The disk does not answer.');
      return true;
    },
  },
  'disk-full': {
    nodes: 1,
    meaning: 'Makes the disk reject writes.',
    apply: (cluster, [node]) => setFull(cluster, node!, true),
  },
  'disk-free': {
    nodes: 1,
    meaning: 'Makes the disk accept writes again.',
    apply: (cluster, [node]) => setFull(cluster, node!, false),
  },
  rot: {
    nodes: 1,
    unit: 'th',
    meaning: 'Damages a durable record on the disk, given by its index, modulo the number of records.',
    apply: (cluster, [node], index) => cluster.rot(node!, index),
  },
  clock: {
    nodes: 1,
    unit: 'ms',
    meaning: 'Sets the offset of the wall clock.',
    apply: (cluster, [node], ms) => {
      cluster.machines[node!]!.clockOffsetMs = ms;
      return true;
    },
  },
  drift: {
    nodes: 1,
    unit: 'ppm',
    meaning: 'Sets the drift rate of the wall clock.',
    apply: (cluster, [node], ppm) => {
      cluster.machines[node!]!.clockDriftPpm = ppm;
      return true;
    },
  },
  ...operatorVerbs,
};

export function applyAction(cluster: SimulatedCluster, { verb, nodes, amount }: Action): boolean {
  return verbs[verb]!.apply(cluster, nodes, amount);
}

/** Formats an action, for example as `crash node2 node3` or `slow node1 20ms`. */
export function formatAction({ verb, nodes, amount }: Action): string {
  const { unit } = verbs[verb]!;
  const names = nodes.map((node) => `node${node + 1}`);
  return [verb, ...names, ...(unit === undefined ? [] : [`${amount}${unit}`])].join(' ');
}

/** Returns the parsed action or an error message. */
export function parseAction(text: string): Action | string {
  const [verb = '', ...words] = text.trim().split(/\s+/);
  const spec = Object.hasOwn(verbs, verb) ? verbs[verb] : undefined;
  if (spec === undefined)
    return `"${verb}" is not an action; the actions are ${Object.keys(verbs).join(', ')}.`;
  let amount = 0;
  if (spec.unit !== undefined) {
    const given = new RegExp(`^(-?[0-9.]+)${spec.unit}$`).exec(words.pop() ?? '');
    if (given === null) return `"${verb}" needs an amount in ${spec.unit}, for example 20${spec.unit}.`;
    amount = Number(given[1]);
  }
  const nodes = words.map((word) => /^node([1-9][0-9]*)$/.exec(word)?.[1]);
  const isCountRight = spec.nodes === 'any' ? nodes.length > 0 : nodes.length === spec.nodes;
  if (!isCountRight || nodes.includes(undefined))
    return `"${verb}" takes ${spec.nodes} nodes, such as node1, but got "${words.join(' ')}".`;
  return { verb, nodes: nodes.map((number) => Number(number) - 1), amount };
}

function setFull(cluster: SimulatedCluster, node: number, isFull: boolean): boolean {
  const disk = cluster.disks[node];
  if (disk === undefined || disk.isFull === isFull) return false;
  disk.isFull = isFull;
  return true;
}

function others(cluster: SimulatedCluster, nodes: readonly number[]): number[] {
  return cluster.machines.map(({ number }) => number).filter((number) => !nodes.includes(number));
}

function cutAll(cluster: SimulatedCluster, one: readonly number[], other: readonly number[]): boolean {
  for (const a of one) for (const b of other) cluster.cut(a, b);
  return one.length > 0 && other.length > 0;
}

/** An action tagged with the kind of fault it belongs to. */
export type Fault = TimedAction & { readonly fault?: string };
