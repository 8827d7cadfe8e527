/**
 * A cluster of server processes on this machine. Either all of them start or none is left, and they end with this
 * process, however it ends. While the cluster runs, servers can be killed, restarted, added and removed.
 */
import { join } from 'node:path';
import {
  type Consistency,
  consistencyDefault,
  type Quorum,
  quorumDefault,
  quorumMistake,
} from '../coordinator/index.js';
import { checkedRingSize } from '../ring/index.js';
import { clusterSecretOf, freshSecretText } from '../security/cluster-secret.js';
import { definiteError } from '../server-error.js';
import { type ChildExit, ChildServer } from './child-server.js';
import { joinLocally, leaveLocally } from './local-membership.js';
import type { DataOptions } from './node-storage.js';
import type { ServerMember } from './start-server.js';

/** One machine runs no more servers than this in any useful way. */
export const localNodesMax = 64;
const readyTimeoutMsDefault = 30_000;
/** For servers that start later, when the machine is under load. */
const laterReadyTimeoutMs = 120_000;

export interface LocalClusterOptions {
  /** Number of servers: node1@127.0.0.1, node2@127.0.0.1 and so on. */
  readonly nodes: number;
  readonly ringSize?: number;
  readonly n?: number | undefined;
  /** Default: 2, or n if that is lower. */
  readonly r?: number | undefined;
  /** Default: 2, or n if that is lower. */
  readonly w?: number | undefined;
  /** Of plain requests; default: sloppy. */
  readonly consistency?: Consistency;
  /** Node i uses basePort + i - 1 for clients, and the port 1000 above it for other nodes; default: 0, free ports. */
  readonly basePort?: number;
  /** Node i listens on 127.0.0.i (Linux), so that a firewall can separate them; default: all on 127.0.0.1. */
  readonly ownHosts?: boolean;
  /**
   * Storage of the records, with the folder node<i> of the directory for node i; default: memory. A storage of the user
   * must be the path of its file here, since each server is a process.
   */
  readonly data?: DataOptions | undefined;
  /** The file with the user's commands. */
  readonly vnode?: string | undefined;
  /** All servers must be ready within this time. */
  readonly readyTimeoutMs?: number;
  /** A server ended, and not because of `stop`, `restart` or `leave`. `index` counts from 0. */
  readonly onExit?: (index: number, exit: ChildExit) => void;
  /** A server logged a line. */
  readonly onLog?: (index: number, line: string) => void;
}

export interface LocalMember extends ServerMember {
  readonly pid: number;
}

export interface LocalCluster {
  /** Every server that was ever started, including those that have ended. */
  readonly members: readonly LocalMember[];
  /** Members according to the data directories that this cluster did not start and cannot reach. */
  readonly missing: readonly string[];
  /** Refuses new requests, and resolves when all open ones have their replies. */
  drain(): Promise<void>;
  /** Ends all servers and waits for their ends; open requests get no reply. */
  stop(): Promise<void>;
  /** Sends a signal to the server at an index; with SIGKILL, waits for its end. */
  kill(index: number, signal: NodeJS.Signals): Promise<void>;
  /**
   * Kills the server at an index if it runs, and starts it again with its ports and its data. Resolves when its links are
   * up. Without a data directory it starts empty; one that was added by `join` is refused then, since it would not know
   * its cluster.
   */
  restart(index: number): Promise<void>;
  /** Starts one more server, which joins the others; resolves with its index when all transfers to it are done. */
  join(): Promise<number>;
  /** Lets the server at an index leave the cluster, and ends it when it has handed over its data. */
  leave(index: number): Promise<void>;
}

const linkPortOffset = 1000;

/** Resolves when all servers are linked; rejects with a ServerError or RingError, and leaves nothing running. */
export async function startLocalCluster(options: LocalClusterOptions): Promise<LocalCluster> {
  const { nodes, ringSize, basePort = 0 } = options;
  const quorum = checkedQuorum(options);
  if (ringSize !== undefined) checkedRingSize(ringSize);
  if (!Number.isInteger(nodes) || nodes < 1 || nodes > localNodesMax)
    throw definiteError(
      'bad-members',
      `A local cluster has 1 to ${localNodesMax} nodes, and ${nodes} were requested.`,
    );
  if (basePort !== 0 && basePort + linkPortOffset + nodes > 65536)
    throw definiteError(
      'bad-members',
      `The base port ${basePort} is too high for ${nodes} nodes: use at most ${65536 - linkPortOffset - nodes}.`,
    );
  checkIsFile('data.storage', options.data?.storage);
  checkIsFile('vnode', options.vnode);
  const cluster = new RunningLocalCluster(options, quorum);
  try {
    await cluster.form();
    return cluster;
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}

/** Functions cannot be passed to another process. */
function checkIsFile(option: string, given: unknown): void {
  if (given !== undefined && typeof given !== 'string')
    throw definiteError(
      'bad-config',
      `The option "${option}" is of type ${typeof given}: give the path of the module's file, since each server of a local cluster is a process of its own.`,
    );
}

class RunningLocalCluster implements LocalCluster {
  readonly members: LocalMember[] = [];
  missing: readonly string[] = [];
  readonly #options: LocalClusterOptions;
  readonly #settings: { ringSize: number | undefined; quorum: Quorum; consistency: Consistency };
  readonly #children: ChildServer[] = [];
  readonly #readyTimeoutMs: number;
  /** Ended by `restart` or `leave`. */
  readonly #ended = new Set<ChildServer>();
  /** A random one keeps other servers out; one from the environment lets them join. */
  readonly #secret = process.env.RKV_CLUSTER_SECRET || freshSecretText();
  #isStopping = false;

  constructor(options: LocalClusterOptions, quorum: Quorum) {
    this.#options = options;
    clusterSecretOf(this.#secret, 'RKV_CLUSTER_SECRET');
    const { ringSize, consistency = consistencyDefault } = options;
    this.#settings = { ringSize, quorum, consistency };
    this.#readyTimeoutMs = options.readyTimeoutMs ?? readyTimeoutMsDefault;
    for (let index = 0; index < options.nodes; index++) this.#children.push(this.#startChild(index));
  }

  async form(): Promise<void> {
    this.members.push(...(await Promise.all(this.#children.map((child) => this.#bound(child)))));
    const members = this.members.map(withoutPid);
    for (const child of this.#children) this.#begin(child, 'local', members);
    const ready = await Promise.all(
      this.#children.map((child) => child.report('ready', this.#readyTimeoutMs)),
    );
    this.missing = [...new Set(ready.flatMap(({ missing }) => missing))].sort();
    this.#children.forEach((child, index) => {
      this.#watch(child, index);
    });
  }

  async drain(): Promise<void> {
    this.#isStopping = true;
    // All of them before any ends: they need each other to finish open requests.
    await Promise.all(this.#children.map((child) => child.drain()));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#children.map((child) => child.stop()));
  }

  async kill(index: number, signal: NodeJS.Signals): Promise<void> {
    const child = this.#child(index);
    child.signal(signal);
    if (signal === 'SIGKILL') await child.exited;
  }

  async restart(index: number): Promise<void> {
    const { data, nodes } = this.#options;
    if (index >= nodes && data === undefined)
      throw definiteError(
        'bad-members',
        `${this.members[index]?.name} cannot be restarted: it joined later and has no data directory, so it would not know its cluster.`,
      );
    const former = this.#child(index);
    this.#ended.add(former);
    former.signal('SIGKILL');
    await former.exited;
    if (this.#isStopping) throw definiteError('bad-members', 'The cluster is being stopped.');
    const child = this.#startChild(index);
    this.#children[index] = child;
    this.members[index] = await this.#bound(child, laterReadyTimeoutMs);
    // It learns from the others who has joined since. Addresses stay the same.
    this.#begin(
      child,
      'local',
      this.members.slice(0, Math.max(nodes, index + 1)).map(withoutPid),
      laterReadyTimeoutMs,
    );
    await child.report('ready', laterReadyTimeoutMs);
    this.#watch(child, index);
  }

  async join(): Promise<number> {
    const index = this.#children.length;
    if (index >= localNodesMax)
      throw definiteError('bad-members', `A local cluster has at most ${localNodesMax} nodes.`);
    const others = this.#runningMembers();
    const child = this.#startChild(index);
    this.#children.push(child);
    const member = await this.#bound(child, laterReadyTimeoutMs);
    this.members.push(member);
    this.#begin(child, `local-${index + 1}`, [withoutPid(member)], laterReadyTimeoutMs);
    await child.report('ready', laterReadyTimeoutMs);
    this.#watch(child, index);
    await joinLocally(member, others);
    return index;
  }

  async leave(index: number): Promise<void> {
    const child = this.#child(index);
    const member = this.members[index]!;
    const others = this.#runningMembers().filter(({ name }) => name !== member.name);
    await leaveLocally(member, others, async () => {
      this.#ended.add(child);
      await child.stop();
    });
  }

  #child(index: number): ChildServer {
    const child = this.#children[index];
    if (child === undefined)
      throw definiteError(
        'bad-members',
        `There is no server with index ${index}: the cluster has ${this.#children.length}, counted from 0.`,
      );
    return child;
  }

  #runningMembers(): LocalMember[] {
    return this.members.filter((_, index) => !this.#children[index]!.hasExited);
  }

  #startChild(index: number): ChildServer {
    const { basePort = 0, data, vnode, onLog, ownHosts = false } = this.#options;
    const bound = this.members[index];
    const isNumbered = basePort !== 0 && index < this.#options.nodes;
    const clientPort = bound?.clientPort ?? (isNumbered ? basePort + index : 0);
    const linkPort = bound?.linkPort ?? (isNumbered ? basePort + linkPortOffset + index : 0);
    const host = ownHosts ? `127.0.0.${index + 1}` : '127.0.0.1';
    const folder = `node${index + 1}`;
    return new ChildServer(
      {
        name: `${folder}@${host}`,
        host,
        clientPort,
        linkPort,
        vnode,
        data: data?.directory === undefined ? data : { ...data, directory: join(data.directory, folder) },
      },
      this.#secret,
      (line) => onLog?.(index, line),
    );
  }

  async #bound(child: ChildServer, timeoutMs = this.#readyTimeoutMs): Promise<LocalMember> {
    const { clientPort, linkPort } = await child.report('listening', timeoutMs);
    return { name: child.name, host: child.host, clientPort, linkPort, pid: child.pid };
  }

  #begin(
    child: ChildServer,
    clusterId: string,
    members: readonly ServerMember[],
    readyTimeoutMs = this.#readyTimeoutMs,
  ): void {
    child.send({ kind: 'members', clusterId, ...this.#settings, members: [...members], readyTimeoutMs });
  }

  #watch(child: ChildServer, index: number): void {
    child.exited.then((exit) => {
      if (!this.#isStopping && !this.#ended.has(child)) this.#options.onExit?.(index, exit);
    });
  }
}

function withoutPid({ pid: _, ...member }: LocalMember): ServerMember {
  return member;
}

/** Where r and w are not given, n limits them. Throws a ServerError on a quorum that cannot be met. */
export function checkedQuorum({
  n = quorumDefault.n,
  r = Math.min(quorumDefault.r, n),
  w = Math.min(quorumDefault.w, n),
}: Pick<LocalClusterOptions, 'n' | 'r' | 'w'>): Quorum {
  const mistake = quorumMistake({ n, r, w });
  if (mistake !== undefined) throw definiteError('bad-quorum', mistake);
  return { n, r, w };
}
