// All workers of a load thread on connections that they share or have alone. Which connection an operation takes, and what is
// written there, is left to the driver. The requests of a batch go to each socket at once.
import type { TicketedContext, TicketedSession } from '../../bench/driver.js';
import type { ByteWriter } from './byte-writer.js';
import { UnreachableError, type WireConnection } from './connection.js';

const openedAtOnce = 32;

export interface WireSessionOptions<Writer extends ByteWriter> {
  context: TicketedContext;
  /** Not open yet; several may go to the same endpoint. */
  connections: WireConnection<Writer>[];
  /** By ticket: the operation in flight. The session keeps it for whoever reads the replies. */
  operationOf: Int32Array;
  /** The index of the connection that the operation of `ticket` goes to. */
  route(ticket: number, connections: readonly WireConnection<Writer>[]): number;
  /** Writes the request of an operation, and notes with `expect` that its ticket awaits a reply. */
  write(connection: WireConnection<Writer>, ticket: number, operation: number): void;
  /** Opens when one server can be reached, and connects to the others later; by default all must be reached. */
  opensWithSome?: boolean | undefined;
}

export interface WireSession<Writer extends ByteWriter> extends TicketedSession {
  /** Adds connections behind the present ones; each is `ready` once its server has replied. */
  add(connections: readonly WireConnection<Writer>[]): void;
}

/** Connections of a load thread to each node of a cluster; ticket i uses connection i modulo their number. */
export function connectionsPerNode({ options, workers }: TicketedContext): number {
  return options.connections === 'per-worker' ? workers : (options.connectionsPerServer ?? 1);
}

/** Connections of a load thread to all endpoints together, where a worker stays with one endpoint. */
export function connectionCount({ options, workers }: TicketedContext): number {
  const { connections, endpoints, connectionsPerServer = 1 } = options;
  return connections === 'per-worker' ? workers : connectionsPerServer * endpoints.length;
}

/** Opens all connections. Rejects with an error of one sentence when one of them fails, and leaves none open then. */
export async function openWireSession<Writer extends ByteWriter>({
  context,
  connections,
  operationOf,
  route,
  write,
  opensWithSome = false,
}: WireSessionOptions<Writer>): Promise<WireSession<Writer>> {
  await openAll(connections, opensWithSome);
  const connectionOf = new Int32Array(context.workers);
  /** The connections with requests that are not sent yet: the first `unsentCount`. */
  const unsent: WireConnection<Writer>[] = [];
  let unsentCount = 0;
  const writeWaiting = (ticket: number): void =>
    write(connections[connectionOf[ticket]!]!, ticket, operationOf[ticket]!);
  for (const connection of connections) connection.writeWaiting = writeWaiting;
  return {
    batchesConnections: connections.length > 1,
    submit(ticket, operation) {
      const index = route(ticket, connections);
      connectionOf[ticket] = index;
      operationOf[ticket] = operation;
      const target = connections[index]!;
      if (!target.ready) {
        target.wait(ticket);
        return;
      }
      if (target.writer.end === 0) unsent[unsentCount++] = target;
      write(target, ticket, operation);
    },
    flush() {
      for (let i = 0; i < unsentCount; i++) unsent[i]!.flush();
      unsentCount = 0;
    },
    expire(ticket) {
      connections[connectionOf[ticket]!]!.abandon('an operation took longer than the timeout');
    },
    add(added) {
      for (const connection of added) {
        connection.writeWaiting = writeWaiting;
        connections.push(connection);
        connection.keepTrying();
      }
    },
    close: () => closeAll(connections),
  };
}

/** Opens connections a few at a time, because a server's accept queue is short. */
async function openAll<Writer extends ByteWriter>(
  connections: readonly WireConnection<Writer>[],
  withSome: boolean,
): Promise<void> {
  const unreachable: { connection: WireConnection<Writer>; error: UnreachableError }[] = [];
  const open = (connection: WireConnection<Writer>): Promise<void> =>
    connection.open().catch((error: unknown) => {
      if (!withSome || !(error instanceof UnreachableError)) throw error;
      unreachable.push({ connection, error });
    });
  try {
    for (let from = 0; from < connections.length; from += openedAtOnce)
      await Promise.all(connections.slice(from, from + openedAtOnce).map(open));
    if (unreachable.length > 0 && unreachable.length === connections.length) throw unreachable[0]!.error;
  } catch (error) {
    await closeAll(connections);
    throw error;
  }
  for (const { connection } of unreachable) connection.keepTrying();
}

async function closeAll<Writer extends ByteWriter>(
  connections: readonly WireConnection<Writer>[],
): Promise<void> {
  await Promise.all(connections.map((connection) => connection.close()));
}
