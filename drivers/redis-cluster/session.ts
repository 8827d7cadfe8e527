// The workers of a load thread on a Redis Cluster: each operation goes to the node that has the slot of its key. What a node
// refuses because the slot is elsewhere, or cannot serve for a moment, is sent again until the operation's timeout, and so is what
// finds its master gone. An operation that was in flight on a lost connection has failed, since nobody knows if it took effect.
import type { TicketedContext, TicketedSession } from '../../bench/driver.js';
import { askServer, type ServerAccess } from '../resp/ask-server.js';
import { type RespConnection, respConnection } from '../resp/connection.js';
import { checkConnectionCommands } from '../resp/connection-commands.js';
import { type CommandError, hadNoEffect, isControlCommand } from '../resp/error-effects.js';
import { commandOf } from '../resp/handshake.js';
import { RespOperations, type RespOperationsOptions } from '../resp/operations.js';
import { continuesPin, unpinned } from '../resp/requests.js';
import { placeOf } from '../wire/connect-errors.js';
import { connectionsPerNode } from '../wire/session.js';
import { type CommandRoute, commandRoutes, slotOfWord } from './command-keys.js';
import { keySlot, slotCount } from './key-slot.js';
import { type ClusterNode, ClusterNodes } from './nodes.js';
import { redirectionOf } from './redirection.js';
import type { NodeEndpoint, Shard } from './slot-map.js';

/** Between two attempts to send what no node takes for now. */
const retryPauseMs = 20;
/** An operation that is sent on more often than this waits before the next attempt: two nodes may name each other. */
const redirectionsAtOnceMax = 5;
const questionTimeoutMs = 5000;

interface ClusterSessionOptions
  extends Omit<RespOperationsOptions, 'onErrors' | 'onSuccess' | 'hasVersions'>,
    ServerAccess {
  /** The map of slots, and the node that gave it. */
  shards: readonly Shard[];
  from: NodeEndpoint;
  /** Replicas serve the reads, and masters only where no replica does. */
  readsFromReplicas: boolean;
}

/** Opens connections to all masters. Rejects with an error of one sentence when one cannot be reached. */
export async function openClusterSession(options: ClusterSessionOptions): Promise<TicketedSession> {
  const { context, login, secure, from, shards, readsFromReplicas } = options;
  const routes = await commandRoutes(
    context.operations,
    (questions) => askServer({ ...from, login, secure, questions, timeoutMs: questionTimeoutMs }),
    checkConnectionCommands(context, options.database),
  );
  const session = new ClusterSession(options, {
    // Commands without a key are spread over the masters.
    slotOf: routes.map((route) => {
      if (route === undefined) return undefined;
      if (route.key !== undefined) return slotOfWord(route.key, context.slots!);
      return (ticket: number) => Math.floor((ticket * slotCount) / context.workers);
    }),
    isReadOnly: routes.map((route) => route?.isReadOnly),
    everyOf: routes.map((route) => route?.everyOf),
  });
  try {
    await session.nodes.open(shards, context.options.timeoutMs);
    if (readsFromReplicas && !session.nodes.hasReplica)
      throw new Error(
        `the cluster of ${placeOf(from)} has no replica that can be reached; leave readFrom out to read from its masters`,
      );
  } catch (error) {
    await session.close();
    throw error;
  }
  return session;
}

/** By operation. */
interface Routing {
  /** The slot for a ticket; undefined for operations on the ticket's key. */
  readonly slotOf: readonly (((ticket: number) => number) | undefined)[];
  /** Whether replicas take the commands of the user; undefined for the others. */
  readonly isReadOnly: readonly (boolean | undefined)[];
  readonly everyOf: readonly CommandRoute['everyOf'][];
}

/** The master of a slot, whichever node that is by then, or one of its replicas. */
interface Target {
  readonly slot: number;
  readonly replica?: ClusterNode;
}

/** An operation that waits for a node. */
interface Held {
  /** Why, as a failure for its end. */
  readonly code: string;
  readonly text: string;
  /** The commands that are still to be sent; undefined for all. */
  readonly only: readonly number[] | undefined;
}

class ClusterSession implements TicketedSession {
  readonly batchesConnections = true;
  readonly nodes: ClusterNodes;
  readonly #context: TicketedContext;
  readonly #operations: RespOperations;
  readonly #slotOf: Routing['slotOf'];
  readonly #everyOf: Routing['everyOf'];
  /** By ticket, of an operation for every node: those that have not replied yet. The first one has it in flight. */
  readonly #targets = new Map<number, Target[]>();
  /** By operation: goes to replicas. */
  readonly #isForReplicas: readonly boolean[];
  /** By ticket: the node that has the operation in flight. */
  readonly #nodeOf: (ClusterNode | undefined)[];
  /** By ticket: when a node was first not there for the operation, or refused it; 0 for most. */
  readonly #refusedMs: Float64Array;
  readonly #redirections: Uint32Array;
  readonly #held = new Map<number, Held>();
  readonly #expired = new Set<number>();
  #timer: NodeJS.Timeout | undefined;
  /** Nodes with commands that are not sent yet: the first `#unsentCount`. Sending node by node wakes each once. */
  readonly #unsent: ClusterNode[] = [];
  #unsentCount = 0;
  #isFlushing = false;

  constructor(options: ClusterSessionOptions, { slotOf, isReadOnly, everyOf }: Routing) {
    const { context, login, secure, database, readsFromReplicas } = options;
    const { operations, workers } = context;
    this.#context = context;
    this.#operations = new RespOperations({
      ...options,
      onErrors: (ticket, errors) => {
        if (this.#resend(ticket, errors)) return 'resent';
        return everyOf[this.#operations.operationOf[ticket]!] === undefined ? 'failed' : 'indefinite';
      },
      onSuccess: everyOf.some(Boolean) ? (ticket) => this.#sendToNext(ticket) : undefined,
    });
    this.#slotOf = slotOf;
    this.#everyOf = everyOf;
    this.#isForReplicas = this.#operations.requests.map(
      (request, operation) => readsFromReplicas && (isReadOnly[operation] ?? request?.isRead === true),
    );
    this.#nodeOf = Array.from({ length: workers }, () => undefined);
    this.#refusedMs = new Float64Array(workers);
    this.#redirections = new Uint32Array(workers);
    const replies = this.#operations;
    this.nodes = new ClusterNodes({
      login,
      secure,
      perNode: connectionsPerNode(context),
      isPooled:
        context.options.connections === 'per-worker' &&
        operations.every(({ commands }) => commands === undefined),
      hasReplicas: readsFromReplicas,
      connectionTo: ({ host, port }) =>
        respConnection({
          ...{ host, port, login, secure, database, context, replies },
          greeting: readsFromReplicas ? [commandOf('READONLY')] : [],
          // Each may have an ASKING before it.
          commandsMax: 2 * replies.commandsMax,
        }),
    });
  }

  submit(ticket: number, operation: number): void {
    this.#operations.operationOf[ticket] = operation;
    this.#refusedMs[ticket] = 0;
    if (this.#everyOf[operation] !== undefined) this.#targets.set(ticket, this.#targetsOf(operation));
    const request = this.#operations.requests[operation];
    // A pinned step never waits or moves: `write` fails it if its socket is gone.
    const isPinned = request?.pin === continuesPin;
    const node = isPinned ? this.#nodeOf[ticket] : this.#route(ticket, operation);
    const connection = node && this.nodes.takeConnection(node, ticket);
    if (connection === undefined || (!connection.ready && !isPinned && request !== undefined)) {
      this.#hold(ticket, notConnected(node));
      return;
    }
    this.#nodeOf[ticket] = node;
    if (connection.writer.end === 0) this.#queue(node!, connection);
    this.#operations.write(connection, ticket, operation);
  }

  flush(): void {
    for (let i = 0; i < this.#unsentCount; i++) {
      const node = this.#unsent[i]!;
      for (let at = 0; at < node.unsentCount; at++) node.unsent[at]!.flush();
      node.unsentCount = 0;
    }
    this.#unsentCount = 0;
  }

  #queue(node: ClusterNode, connection: RespConnection): void {
    if (node.unsentCount === 0) this.#unsent[this.#unsentCount++] = node;
    node.unsent[node.unsentCount++] = connection;
  }

  abandon(ticket: number): void {
    this.#operations.release(ticket);
  }

  expire(ticket: number): void {
    // Nothing may complete within this call.
    if (this.#held.has(ticket)) this.#expired.add(ticket);
    else
      this.nodes
        .connectionOf(this.#nodeOf[ticket]!, ticket)
        .abandon('an operation took longer than the timeout');
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer);
    await this.nodes.close();
  }

  #route(ticket: number, operation: number): ClusterNode | undefined {
    if (this.#everyOf[operation] !== undefined) return this.#nextTarget(ticket);
    const slotOf = this.#slotOf[operation];
    const { buffers, start, end } = this.#context.keys;
    const slot =
      slotOf === undefined ? keySlot(buffers[ticket]!, start[ticket]!, end[ticket]!) : slotOf(ticket);
    // What a replica has refused goes to the master.
    const replica =
      this.#isForReplicas[operation] === true && this.#refusedMs[ticket] === 0
        ? this.nodes.replicaOf(slot, ticket)
        : undefined;
    return replica ?? this.nodes.masterOf(slot);
  }

  #targetsOf(operation: number): Target[] {
    const hasReplicas = this.#everyOf[operation] === 'nodes';
    return this.nodes
      .shards()
      .flatMap(({ slot, replicas }) => [
        { slot },
        ...(hasReplicas ? replicas : []).map((replica) => ({ slot, replica })),
      ]);
  }

  /** A replica that is down is not waited for: its master takes the same commands twice without harm. */
  #nextTarget(ticket: number): ClusterNode | undefined {
    const { slot, replica } = this.#targets.get(ticket)![0]!;
    const isUp = replica !== undefined && this.nodes.connectionOf(replica, ticket).ready;
    return isUp ? replica : this.nodes.masterOf(slot);
  }

  /** False when no node is left that must get the operation. */
  #sendToNext(ticket: number): boolean {
    if (this.#everyOf[this.#operations.operationOf[ticket]!] === undefined) return false;
    const targets = this.#targets.get(ticket)!;
    targets.shift();
    if (targets.length === 0) return false;
    this.#sendAgain(ticket, notConnected(undefined));
    return true;
  }

  /** Resends the commands that failed, if that is safe and another node or a later attempt can help. */
  #resend(ticket: number, errors: readonly CommandError[]): boolean {
    const node = this.#nodeOf[ticket]!;
    const operation = this.#operations.operationOf[ticket]!;
    const { commands, pin } = this.#operations.requests[operation]!;
    const reasons = errors.filter(({ code }) => code !== 'EXECABORT');
    const redirections = reasons.map(({ text, isDefinite }) =>
      isDefinite ? redirectionOf(text, node.endpoint) : undefined,
    );
    const [first] = redirections;
    // Even if this operation fails, the next one must find the slot.
    for (const one of redirections) if (one?.kind === 'moved') this.nodes.move(one.slot, one.to);
    if (first === undefined || redirections.includes(undefined) || pin === continuesPin) return false;
    const isAtomic = pin !== unpinned || commands.some(({ line }) => isControlCommand(line));
    const isWhole = isAtomic || errors.length === commands.length;
    // Resending only some commands must not reorder them. After ASK, the others were for different keys.
    const keepsOrder = first.kind === 'ask' || errors[0]!.command === commands.length - errors.length;
    if (isAtomic ? !hadNoEffect(commands, errors) : !keepsOrder) return false;
    this.#operations.release(ticket);
    this.#context.resent?.(ticket);
    const wasOnReplica = this.#isForReplicas[operation]! && this.#refusedMs[ticket] === 0;
    this.#noteRefused(ticket);
    const { code, text } = reasons[0]!;
    const held = { code, text, only: isWhole ? undefined : errors.map(({ command }) => command) };
    // A transaction cannot run while only some of its keys have migrated.
    const isSplit =
      isAtomic &&
      first.kind === 'ask' &&
      commands.some(
        ({ line }, at) => !isControlCommand(line) && !errors.some(({ command }) => command === at),
      );
    if (first.kind === 'later' && wasOnReplica) {
      node.isBusy = true;
      this.nodes.refresh();
      this.#sendAgain(ticket, held);
    } else if (first.kind === 'later' || isSplit || ++this.#redirections[ticket]! > redirectionsAtOnceMax)
      this.#hold(ticket, held);
    else this.#sendAgain(ticket, held, first.kind === 'ask' ? this.nodes.at(first.to) : undefined);
    return true;
  }

  #noteRefused(ticket: number): void {
    if (this.#refusedMs[ticket] !== 0) return;
    this.#refusedMs[ticket] = performance.now();
    this.#redirections[ticket] = 0;
  }

  /** Sends the operation to the node that it is to ask, or else to the one that has its slot. */
  #sendAgain(ticket: number, held: Held, asked?: ClusterNode): void {
    const node = asked ?? this.#route(ticket, this.#operations.operationOf[ticket]!);
    const connection = node && this.nodes.takeConnection(node, ticket);
    if (connection === undefined || !connection.ready) {
      this.#hold(ticket, { ...notConnected(node), only: held.only });
      return;
    }
    this.#nodeOf[ticket] = node;
    if (connection.writer.end === 0) this.#queue(node!, connection);
    this.#operations.writeAgain(connection, ticket, { only: held.only, isAsking: asked !== undefined });
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    // Once for all the replies that have arrived together.
    queueMicrotask(() => {
      this.#isFlushing = false;
      this.flush();
    });
  }

  #hold(ticket: number, held: Held): void {
    this.#noteRefused(ticket);
    this.#held.set(ticket, held);
    this.nodes.refresh();
    this.#timer ??= setTimeout(() => this.#retry(), retryPauseMs);
  }

  /** Sends what was held, and ends what has waited for as long as an operation may take. */
  #retry(): void {
    this.#timer = undefined;
    // Just before the load generator would call it a timeout, which says less.
    const lastMs = performance.now() - this.#context.options.timeoutMs + 2 * retryPauseMs;
    const held = [...this.#held];
    this.#held.clear();
    const overdue: typeof held = [];
    for (const [ticket, one] of held) {
      if (this.#expired.delete(ticket) || this.#refusedMs[ticket]! <= lastMs) overdue.push([ticket, one]);
      else this.#sendAgain(ticket, one);
    }
    if (overdue.length === 0) return;
    const context = this.#context;
    context.arrived();
    for (const [ticket, { code, text, only }] of overdue) {
      // Other commands of the operation, or the same ones on other nodes, may have succeeded.
      const isDefinite =
        only === undefined && this.#everyOf[this.#operations.operationOf[ticket]!] === undefined;
      context.complete(ticket, context.failure(code, isDefinite, text));
    }
    context.settled();
  }
}

function notConnected(node: ClusterNode | undefined): Held {
  const text =
    node === undefined
      ? 'no node of the cluster has the slot of the key'
      : `${placeOf(node.endpoint)}, which has the slot of the key, cannot be reached`;
  return { code: 'not_connected', text, only: undefined };
}
