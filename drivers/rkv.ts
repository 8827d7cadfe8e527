// The rkv driver: an rkv cluster through its Redis protocol, each operation sent to the node that owns its key.
// Semantics: the cluster's own n, r and w. The error reply `UNCERTAIN` leaves open whether a write took effect; every
// other one is a definite failure. While a node is down, its keys go to the next node that is up, which coordinates as
// well as the owner. Members that join or leave are noticed within a quarter of a second.
import {
  type Driver,
  type DriverOptions,
  defineDriver,
  type TicketedContext,
  type TicketedSession,
} from '../bench/driver.js';
import { machineLimitMessage } from '../platform/machine-limits.js';
import {
  type ClientOptions,
  fetchRing,
  RingWatch,
  RkvClient,
  type RoutingTable,
  routeOf,
} from '../server/client/index.js';
import { openKeyScan } from './key-scan.js';
import { readSettings } from './key-value.js';
import type { RespConnection } from './resp/connection.js';
import { openRespSession, respOperations } from './resp/session.js';
import { placeOf } from './wire/connect-errors.js';
import { type Login, loginOf, loginSettings, type SecureOptions, secureOptionsOf } from './wire/login.js';
import { connectionsPerNode } from './wire/session.js';

export const rkvDriver: Driver = defineDriver({
  name: 'rkv',
  description: 'an rkv cluster; starts one of its own when no endpoint is given',
  operations: respOperations,
  bundledCluster: true,
  logsIn: true,
  takesCommands: true,
  takesConnectionCount: true,
  async openMaintenance(options) {
    const scan = await openKeyScan({ openTicketed: rkvDriver.openTicketed!, options });
    return {
      ...scan,
      async countKeys() {
        const [{ host, port } = { host: '', port: 0 }] = options.endpoints;
        const client = await RkvClient.connect({ host, port, ...clientAccess(await accessOf(options)) });
        return Number(await client.send('DBSIZE').finally(() => client.close()));
      },
    };
  },
  async openTicketed(context) {
    const access = await accessOf(context.options);
    return openSession(context, await fetchFirstRing(context.options.endpoints, access), access);
  },
});

/** How often the driver checks whether partitions have other owners. */
const ringPollMs = 250;

async function accessOf(options: DriverOptions): Promise<Access> {
  const settings = readSettings('rkv', loginSettings, options);
  const variables = { user: 'RKV_USER', password: 'RKV_PASSWORD' };
  const login = options.isBundled === true ? undefined : await loginOf(settings, variables);
  return { login, secure: await secureOptionsOf(settings.tls) };
}

interface Access {
  /** Undefined: no authentication. */
  login: Login | undefined;
  /** Undefined: no encryption. */
  secure: SecureOptions | undefined;
}

/** The ring, from the first endpoint that replies; rejects with the error of the first endpoint when none does. */
async function fetchFirstRing(
  endpoints: TicketedContext['options']['endpoints'],
  access: Access,
): Promise<RoutingTable> {
  const failures: unknown[] = [];
  for (const { host, port } of endpoints) {
    try {
      return await fetchRing({ host, port, ...clientAccess(access) });
    } catch (error) {
      const place = placeOf({ host, port });
      const { message } = error as Error;
      failures.push(
        new Error(machineLimitMessage(place, message) ?? refusalOf(place, message), { cause: error }),
      );
    }
  }
  throw failures[0];
}

function refusalOf(place: string, message: string): string {
  // Only rkv knows this command.
  if (/unknown command .?RKV\.RING/i.test(message))
    return `${place} is a Redis server, and none of rkv; add --driver redis, or write redis://${place}`;
  return message.includes(place) ? message : `${place}: ${message}`;
}

function clientAccess({ login, secure }: Access): Pick<ClientOptions, 'login' | 'tls'> {
  return { login: login && { user: 'default', ...login }, tls: secure };
}

async function openSession(
  context: TicketedContext,
  view: RoutingTable,
  access: Access,
): Promise<TicketedSession> {
  const { keys } = context;
  const perNode = connectionsPerNode(context);
  const connectionsTo = (members: RoutingTable['members']) =>
    members.flatMap((member) => Array.from({ length: perNode }, () => member));
  /** Addresses of nodes, in the order in which connections to them were opened. */
  const addresses = view.members.map(placeOf);
  let ownerOf = routeOf(view);
  /** The first connection to each member, by the member's number on the ring. */
  let firstConnections = view.members.map((_, node) => node * perNode);
  const session = await openRespSession({
    driver: 'rkv',
    context,
    ...access,
    endpoints: connectionsTo(view.members),
    route: (ticket, connections) => {
      const isAlone = firstConnections.length === 1;
      const owner = isAlone ? 0 : ownerOf(keys.buffers[ticket]!, keys.start[ticket]!, keys.end[ticket]!);
      return readyConnection(connections, firstConnections, owner, ticket % perNode);
    },
    // The keys of a node that is down go to the others, at the start as well.
    opensWithSome: true,
    hasVersions: true,
    isDefinite: (error) =>
      /^(?:ERR|BUSY|UNAVAILABLE|OOM|LOADING|NOAUTH|NOPERM|WRONGPASS|WRONGTYPE)\b/.test(error),
  });
  const watch = new RingWatch({
    view,
    access: clientAccess(access),
    everyMs: ringPollMs,
    onChange: (next) => {
      const joined = next.members.filter((member) => !addresses.includes(placeOf(member)));
      addresses.push(...joined.map(placeOf));
      session.add(connectionsTo(joined));
      firstConnections = next.members.map((member) => addresses.indexOf(placeOf(member)) * perNode);
      ownerOf = routeOf(next);
    },
  });
  return {
    ...session,
    close: async () => {
      watch.close();
      await session.close();
    },
  };
}

/** The ticket's connection to the owner, or else to the next member that is up; to the owner when none is. */
function readyConnection(
  connections: readonly RespConnection[],
  firstConnections: readonly number[],
  owner: number,
  ticket: number,
): number {
  for (let i = 0; i < firstConnections.length; i++) {
    const index = firstConnections[(owner + i) % firstConnections.length]! + ticket;
    if (connections[index]!.ready) return index;
  }
  return firstConnections[owner]! + ticket;
}
