// Runs the workers of a load thread on RESP servers. The driver chooses the connection for each operation.
import { openWireSession, type WireSession } from '../../wire/session.js';
import type { ServerAccess } from './ask-server.js';
import type { CommandWriter } from './command-writer.js';
import { type RespConnection, respConnection } from './connection.js';
import { RespOperations, type RespOperationsOptions } from './operations.js';

export { operationNames as respOperations } from './requests.js';

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

interface RespSessionOptions extends Omit<RespOperationsOptions, 'onErrors'>, ServerAccess {
  /** The endpoint of each connection. An endpoint may appear several times. */
  endpoints: readonly Endpoint[];
  /** Returns the index of the connection to use for the operation of worker `ticket`. */
  route(ticket: number, connections: readonly RespConnection[]): number;
  /**
   * If true, the session opens as soon as one server is reachable, and connects to the remaining servers
   * later. By default, all servers must be reachable.
   */
  opensWithSome?: boolean;
}

interface RespSession extends Omit<WireSession<CommandWriter>, 'add'> {
  /** Appends connections. Each becomes `ready` once its server has replied. */
  add(endpoints: readonly Endpoint[]): void;
}

/** Opens all connections. If one fails, closes the others and rejects with a message for the user. */
export async function openRespSession(options: RespSessionOptions): Promise<RespSession> {
  const { context, login, secure, database, route, opensWithSome } = options;
  const replies = new RespOperations(options);
  const { commandsMax, operationOf, write, release } = replies;
  const connectionTo = ({ host, port }: Endpoint): RespConnection =>
    respConnection({ host, port, login, secure, database, context, replies, commandsMax });
  const session = await openWireSession({
    context,
    connections: options.endpoints.map(connectionTo),
    operationOf,
    route,
    write,
    opensWithSome,
  });
  return { ...session, abandon: release, add: (endpoints) => session.add(endpoints.map(connectionTo)) };
}
