// The nodes of a Redis Cluster: the connections to each, and which of them has which slot. What a redirection says holds at once;
// the whole map is read again soon after it, once for all that ask for that meanwhile, and from one node after the other.
import { askServer, type ServerAccess } from '../resp/ask-server.js';
import type { RespConnection } from '../resp/connection.js';
import { placeOf } from '../wire/connect-errors.js';
import { noTicket, UnreachableError } from '../wire/connection.js';
import { ConnectionPool, type IdleConnections, idleConnections } from './connection-pool.js';
import { slotCount } from './key-slot.js';
import { type NodeEndpoint, type Shard, shardsOf } from './slot-map.js';
import { SlotTable } from './slot-table.js';

/** The least time between two readings of the map. */
const readPauseMs = 100;
/** A node that does not give the map within this time is passed over. */
const readTimeoutMs = 1000;
/** Connections opened at the same time: a server's accept queue is short. */
const openedAtOnce = 32;

export interface ClusterNode {
  readonly endpoint: NodeEndpoint;
  /** Shared by the tickets, or one for each. */
  readonly connections: readonly RespConnection[];
  readonly idle: IdleConnections;
  /** Its connections with commands that are not sent yet: the first `unsentCount`. */
  readonly unsent: RespConnection[];
  unsentCount: number;
  /** Resolves when all have been tried once. */
  readonly opened: Promise<void>;
  /** Why one of them could not be opened. */
  failure: Error | undefined;
  /** A replica that refuses to serve for now; until the next map. */
  isBusy: boolean;
}

export interface ClusterNodesOptions extends ServerAccess {
  /** Connections to each node. */
  perNode: number;
  /** With one for each ticket: any ticket may use any of them, since operations leave no state in a connection. */
  isPooled: boolean;
  connectionTo(endpoint: NodeEndpoint): RespConnection;
  /** Connects to replicas as well. */
  hasReplicas: boolean;
}

const noNodes: readonly ClusterNode[] = [];

export class ClusterNodes {
  readonly #options: ClusterNodesOptions;
  readonly #pool: ConnectionPool | undefined;
  readonly #byName = new Map<string, ClusterNode>();
  /** By slot. */
  readonly #masters = new SlotTable<ClusterNode>();
  readonly #replicas: (readonly ClusterNode[])[] = Array.from({ length: slotCount }, () => noNodes);
  #timer: NodeJS.Timeout | undefined;
  #isReading = false;
  #isClosed = false;
  #readMs = 0;
  /** Nodes asked for the map so far: each time another one. */
  #asked = 0;

  constructor(options: ClusterNodesOptions) {
    this.#options = options;
    if (options.isPooled && options.perNode > 1) this.#pool = new ConnectionPool(options.perNode);
  }

  masterOf(slot: number): ClusterNode | undefined {
    return this.#masters.at(slot);
  }

  /** A replica that serves the slot, always the same one for a ticket; undefined when none does. */
  replicaOf(slot: number, ticket: number): ClusterNode | undefined {
    const replicas = this.#replicas[slot]!;
    for (let i = 0; i < replicas.length; i++) {
      const node = replicas[(ticket + i) % replicas.length]!;
      if (!node.isBusy && this.connectionOf(node, ticket).ready) return node;
    }
    return undefined;
  }

  /** A slot of each master, with the replicas that are read from. */
  shards(): { slot: number; replicas: readonly ClusterNode[] }[] {
    return [...this.#masters.firstSlots().values()].map((slot) => ({
      slot,
      replicas: this.#replicas[slot]!,
    }));
  }

  /** The connection that the ticket has to the node, or would get. */
  connectionOf({ connections, idle }: ClusterNode, ticket: number): RespConnection {
    return connections[this.#pool?.peek(idle, ticket) ?? ticket % connections.length]!;
  }

  /** The connection for the next request of a ticket that awaits no reply. */
  takeConnection({ connections, idle }: ClusterNode, ticket: number): RespConnection {
    return connections[this.#pool?.borrow(idle, ticket) ?? ticket % connections.length]!;
  }

  /** The node at this address, which may be one that no map has named yet. */
  at(endpoint: NodeEndpoint): ClusterNode {
    const name = placeOf(endpoint);
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const { perNode, connectionTo } = this.#options;
    const connections = Array.from({ length: perNode }, () => connectionTo(endpoint));
    const failed = (error: Error): void => {
      node.failure = error;
    };
    const opened = Promise.resolve().then(() => openAll(connections, failed));
    const idle = idleConnections(perNode);
    const node: ClusterNode = {
      endpoint,
      connections,
      idle,
      unsent: [],
      unsentCount: 0,
      opened,
      failure: undefined,
      isBusy: false,
    };
    this.#byName.set(name, node);
    return node;
  }

  /** A node says that the slot is there. */
  move(slot: number, to: NodeEndpoint): void {
    this.#masters.set(slot, slot, this.at(to));
    this.refresh();
  }

  /** Resolves when each slot's master can be used; rejects with an error of one sentence when one cannot by then. */
  async open(shards: readonly Shard[], withinMs: number): Promise<void> {
    const endMs = performance.now() + withinMs;
    this.#apply(shards);
    for (;;) {
      await Promise.all([...this.#byName.values()].map(({ opened }) => opened));
      const masters = [...this.#masters.firstSlots().keys()];
      const lost = masters.filter(({ connections }) => connections.some(({ ready }) => !ready));
      const failure = lost.find((node) => node.failure !== undefined)?.failure;
      if (lost.length === 0) return;
      if (failure !== undefined && !(failure instanceof UnreachableError)) throw failure;
      // A replica may be about to take over from a master that has just died.
      if (lost.length === masters.length || performance.now() > endMs)
        throw unreachableMaster(lost[0]!, failure);
      await new Promise((resolve) => setTimeout(resolve, readPauseMs));
      await this.#read();
    }
  }

  /** Whether there is a replica to read from. */
  get hasReplica(): boolean {
    return this.#replicas.some((nodes) => nodes.some(({ connections }) => connections[0]!.ready));
  }

  /** Reads the map again soon. */
  refresh(): void {
    if (this.#timer !== undefined || this.#isReading || this.#isClosed) return;
    const waitMs = Math.max(0, this.#readMs + readPauseMs - performance.now());
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      void this.#read();
    }, waitMs);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await Promise.all([...this.#byName.values()].map(closeNode));
  }

  /** The map that the next node has; the old one stays if it does not reply. */
  async #read(): Promise<void> {
    const { login, secure } = this.#options;
    const nodes = [...this.#byName.values()];
    const up = nodes.filter(({ connections }) => connections.some(({ ready }) => ready));
    const from = up.length > 0 ? up : nodes;
    const { endpoint } = from[this.#asked++ % from.length]!;
    this.#isReading = true;
    try {
      const [reply = null] = await askServer({
        ...endpoint,
        ...{ login, secure },
        timeoutMs: readTimeoutMs,
        questions: [['CLUSTER', 'SLOTS']],
      });
      const shards = shardsOf(reply, endpoint);
      if (shards !== undefined && shards.length > 0 && !this.#isClosed) this.#apply(shards);
    } catch {
      // The next reading asks another node.
    } finally {
      this.#isReading = false;
      this.#readMs = performance.now();
    }
  }

  #apply(shards: readonly Shard[]): void {
    this.#masters.set(0, slotCount - 1, undefined);
    this.#replicas.fill(noNodes);
    const used = new Set<ClusterNode>();
    for (const { master, replicas, ranges } of shards) {
      const node = this.at(master);
      const readable = this.#options.hasReplicas ? replicas.map((replica) => this.at(replica)) : noNodes;
      for (const one of [node, ...readable]) {
        one.isBusy = false;
        used.add(one);
      }
      for (const [first, last] of ranges) {
        this.#masters.set(first, last, node);
        this.#replicas.fill(readable, first, last + 1);
      }
    }
    for (const [name, node] of this.#byName) {
      if (used.has(node) || !isIdle(node)) continue;
      this.#byName.delete(name);
      void closeNode(node);
    }
  }
}

async function openAll(
  connections: readonly RespConnection[],
  failed: (error: Error) => void,
): Promise<void> {
  const open = (connection: RespConnection): Promise<void> =>
    connection.open().catch((error: Error) => {
      failed(error);
      connection.keepTrying();
    });
  for (let from = 0; from < connections.length; from += openedAtOnce)
    await Promise.all(connections.slice(from, from + openedAtOnce).map(open));
}

/** A node without a slot and without connections has left, or is dead. One that still answers may be needed again. */
function isIdle({ connections }: ClusterNode): boolean {
  return connections.every(({ ready, nextTicket }) => !ready && nextTicket === noTicket);
}

async function closeNode({ connections }: ClusterNode): Promise<void> {
  await Promise.all(connections.map((connection) => connection.close()));
}

/** Clusters in containers often announce addresses that exist only inside. */
export class UnreachableMasterError extends Error {
  override readonly name = 'UnreachableMasterError';
}

function unreachableMaster({ endpoint }: ClusterNode, failure: Error | undefined): UnreachableMasterError {
  const place = placeOf(endpoint);
  const reason = /\(([^()]*)\)/.exec(failure?.message ?? '')?.[1] ?? 'the connection was lost';
  return new UnreachableMasterError(
    `the cluster names ${place} as the master of a part of its keys, and rkv cannot connect to it (${reason}); start that node, or let it announce an address that can be reached from here (cluster-announce-ip)`,
  );
}
