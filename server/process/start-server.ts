/**
 * Starts one server on real sockets, in two steps: `startServer` opens its storage and its ports, and `begin` starts its
 * node when the members and their ports are known.
 */

import { type Consistency, cappedQuorum, type Quorum, quorumMistake } from '../coordinator/index.js';
import type { Environment, JoinPlace, LogEvent, SavedCluster } from '../environment.js';
import { vnodeCommandsOf } from '../extensions/load-extension.js';
import type { VnodeDefinition } from '../extensions/vnode-definition.js';
import { addressText, type ClusterState, createFormedState, isAlone } from '../membership/index.js';
import { freshClusterId, RkvNode } from '../node/index.js';
import type { LinkTimes, MembershipTimes, NodeLimits } from '../node-options.js';
import { type NodeName, nodeName, ringSizeDefault } from '../ring/index.js';
import type { ClusterSecret } from '../security/cluster-secret.js';
import { openSecretWarnings } from '../security/private-files.js';
import { checkProtection } from '../security/protected-mode.js';
import type { ServerTls } from '../security/server-tls.js';
import { PasswordCheck, type User } from '../security/users.js';
import { definiteError, ServerError } from '../server-error.js';
import type { HandoffLimits } from '../transfer/transfer-throttle.js';
import type { VnodeCommands } from '../vnode/index.js';
import { ClientListener } from './client-listener.js';
import { joinAtStart, joinOfferFetcher } from './join-at-start.js';
import { LinkSockets } from './link-sockets.js';
import { logLines, RateLimitedLog } from './log.js';
import type { MetricsListener } from './metrics-listener.js';
import { type DataOptions, type NodeStorage, openNodeStorage } from './node-storage.js';
import { realEnvironment } from './real-environment.js';
import { checkRingAge, knownCluster, withAddresses } from './saved-ring.js';
import { clientsMaxDefault } from './service-limits.js';
import { listen } from './sockets.js';

/** Longer than the deadline of a request (5 s), so that none is cut off unless it has a longer timeout of its own. */
export const drainTimeoutMs = 6000;

/**
 * How long a node that begins alone waits before it serves clients. It may be a member of a cluster that has lost its
 * data, and then the others link with it within this time: a little more than the longest wait between two of their tries.
 */
const formerClusterMs = 1400;
/** A node that cannot answer by then listens all the same: its operator must be able to reach it. */
const answerWithinMs = 3000;
/** How long a server with health checks goes on serving after it has said there that it ends. */
const shutdownDelayMsDefault = 2000;

/** The time between two ticks of a node, and so the precision of its deadlines and heartbeats. */
const tickMs = 25;
/** Connections to the link port that have not yet proven the cluster secret. */
const unprovenLinksMax = 64;

export interface ServerMember {
  readonly name: string;
  readonly host: string;
  readonly clientPort: number;
  readonly linkPort: number;
}

export interface ServerOptions {
  /** The name of this node, for example node1@127.0.0.1. */
  readonly name: string;
  readonly host: string;
  /** 0 for any free port. */
  readonly clientPort: number;
  /** 0 for any free port. */
  readonly linkPort: number;
  /** Users who may log in; default: no login, which needs a loopback address or client certificates. */
  readonly users?: readonly User[] | undefined;
  /** Reads the users again; rejects with a message for people. */
  readonly readUsers?: (() => Promise<readonly User[]>) | undefined;
  /** Nodes prove to each other that they know it. */
  readonly clusterSecret?: ClusterSecret | undefined;
  /** TLS for clients, and for nodes if it says so; default: no encryption. */
  readonly tls?: ServerTls | undefined;
  /** Only members can reach the link port. Needed beyond loopback without a secret or TLS between nodes. */
  readonly trustedNetwork?: boolean | undefined;
  /** Maximum number of connected clients. */
  readonly clientsMax?: number | undefined;
  /** Storage of the records; default: memory. */
  readonly data?: DataOptions | undefined;
  /** Commands of the user, or the file that exports them. All members must have the same. */
  readonly vnode?: VnodeDefinition | string | undefined;
  /** HTTP port for metrics and health checks; 0 for any free port; default: none. */
  readonly metricsPort?: number | undefined;
  /**
   * How long the server goes on serving when it is to end, while health checks report it as not ready: load balancers
   * need that time to move clients away. Over at once when no client is connected. Default: 2000 with `metricsPort`, else
   * 0.
   */
  readonly shutdownDelayMs?: number | undefined;
  /** Files with secrets: a warning is logged for each that others can read. */
  readonly secretFiles?: readonly string[] | undefined;
  /** Default: lines of JSON on standard error. */
  readonly log?: (event: LogEvent) => void;
}

export interface ClusterOptions {
  /** Nodes of other clusters are refused; default: a random id. */
  readonly clusterId?: string;
  /** For a new cluster; default: as in the data directory, or 64. The size of an existing ring is kept. */
  readonly ringSize?: number | undefined;
  readonly quorum: Quorum;
  /** Of plain requests; default: sloppy. */
  readonly consistency?: Consistency;
  /** All members, this server included. */
  readonly members: readonly ServerMember[];
  /** The cluster is made now, so no other node can know this one already, and it need not wait for any. */
  readonly isNew?: boolean;
  /** Servers of the cluster to join, for a node that is alone so far. `begin` waits until one of them replies. */
  readonly join?: readonly JoinPlace[] | undefined;
  readonly limits?: Partial<NodeLimits> | undefined;
  readonly handoffLimits?: Partial<HandoffLimits>;
  readonly linkTimes?: Partial<LinkTimes>;
  readonly membershipTimes?: Partial<MembershipTimes>;
}

export interface RunningServer {
  /** A port that was chosen by number opens at the end of `begin`. */
  readonly clientPort: number;
  readonly linkPort: number;
  /** Undefined without metrics. */
  readonly metricsPort: number | undefined;
  /**
   * Starts the node as one of the members, and opens the port for clients as soon as their requests can be answered, or
   * after 3 s. Rejects with a ServerError or RingError if the options are wrong.
   */
  begin(cluster: ClusterOptions): Promise<void>;
  /** Resolves when all links are up; rejects with a ServerError after the timeout. */
  ready(timeoutMs: number): Promise<void>;
  /** Resolves when the disk fails: the server then refuses writes, and should be stopped. */
  readonly failed: Promise<ServerError>;
  /** Reads the users again, and logs the result. The old ones stay if that fails. */
  reloadUsers(): void;
  /**
   * Refuses new clients and new commands, and resolves when all open requests have their replies, or after the timeout.
   * Call it before `stop`. Health checks report the node as not ready from the beginning.
   */
  drain(timeoutMs?: number): Promise<void>;
  /** Ends all connections, frees the ports, and makes all records durable. */
  stop(): Promise<void>;
}

export async function startServer(options: ServerOptions): Promise<RunningServer> {
  const name = nodeName(options.name);
  checkProtection({
    host: options.host,
    clientsAreKnown: options.users !== undefined || options.tls?.clientAuth === true,
    linksAreTrusted:
      options.trustedNetwork === true || options.clusterSecret !== undefined || options.tls?.cluster === true,
  });
  const log = options.log ?? logLines(name);
  for (const event of await openSecretWarnings(options.secretFiles ?? [])) log(event);
  const vnodeCommands = options.vnode === undefined ? undefined : await vnodeCommandsOf(options.vnode);
  const storage = await openNodeStorage(name, options.data, log);
  let node: RkvNode | undefined;
  let ticker: NodeJS.Timeout | undefined;
  const listeners = await createListeners(options, () => node, log);
  let isStopped = false;
  const stop = async () => {
    isStopped = true;
    clearInterval(ticker);
    listeners.metrics?.close();
    node?.close();
    listeners.clients.close();
    listeners.links.close();
    await storage.close(node?.latestVersionMs);
  };
  const ports = await openPorts(listeners, options).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return {
    ...ports,
    failed: storage.failed,
    begin: async (cluster) => {
      const created = await createNode({ name, options, cluster, storage, vnodeCommands, listeners, log });
      node = created.node;
      node.tick();
      ticker = setInterval(() => node?.tick(), tickMs);
      if (options.clientPort === 0) return;
      const { clients, metrics } = listeners;
      if (metrics !== undefined) metrics.isStarting = true;
      await untilServing(created, () => isStopped);
      if (!isStopped) await listen(clients.server, options.host, options.clientPort);
      if (metrics !== undefined) metrics.isStarting = false;
    },
    ready: async (timeoutMs) => {
      if (!(await untilTrue(() => node?.isReady === true, timeoutMs)))
        throw new ServerError(
          'not-ready',
          `${name} could not connect to all other members within ${timeoutMs} ms.`,
        );
    },
    reloadUsers: () => node?.reloadUsers(() => {}),
    drain: async (timeoutMs = drainTimeoutMs) => {
      const { metricsPort, shutdownDelayMs = metricsPort === undefined ? 0 : shutdownDelayMsDefault } =
        options;
      if (listeners.metrics !== undefined) listeners.metrics.isDraining = true;
      if (shutdownDelayMs > 0) log({ level: 'info', event: 'shutdown-begun', servesForMs: shutdownDelayMs });
      // Also when no client is connected just now: the member that was restarted before this one needs a moment, too, until all
      // others send it what it has to answer.
      await untilTrue(() => node === undefined || !listeners.clients.hasServed, shutdownDelayMs);
      await drain(node, listeners, { timeoutMs, log });
    },
    stop,
  };
}

interface Listeners {
  readonly clients: ClientListener;
  readonly links: LinkSockets;
  readonly metrics: MetricsListener | undefined;
}

async function createListeners(
  { host, tls, clusterSecret, clientsMax = clientsMaxDefault, metricsPort }: ServerOptions,
  node: () => RkvNode | undefined,
  log: (event: LogEvent) => void,
): Promise<Listeners> {
  // Most servers have no metrics, and start sooner without Prometheus' client.
  const metrics = metricsPort === undefined ? undefined : await import('./metrics-listener.js');
  return {
    clients: new ClientListener({ connectionsMax: clientsMax, node, tls, log }),
    links: new LinkSockets({
      host,
      node,
      secret: clusterSecret,
      tls: tls?.cluster === true ? tls : undefined,
      unprovenMax: unprovenLinksMax,
      log,
    }),
    metrics: metrics && new metrics.MetricsListener(node),
  };
}

async function openPorts(
  { clients, links, metrics }: Listeners,
  { host, clientPort, linkPort, metricsPort = 0 }: ServerOptions,
): Promise<Pick<RunningServer, 'clientPort' | 'linkPort' | 'metricsPort'>> {
  return {
    // A port that others know already opens when requests can be answered.
    clientPort: clientPort === 0 ? await listen(clients.server, host, 0) : clientPort,
    linkPort: await listen(links.server, host, linkPort),
    metricsPort: metrics && (await listen(metrics.server, host, metricsPort)),
  };
}

interface NodeParts {
  readonly name: NodeName;
  readonly options: ServerOptions;
  readonly cluster: ClusterOptions;
  readonly storage: NodeStorage;
  readonly vnodeCommands: VnodeCommands | undefined;
  readonly listeners: Listeners;
  log(event: LogEvent): void;
}

interface CreatedNode {
  readonly node: RkvNode;
  /** It begins alone, and does not know whether it was a member of a cluster before. */
  readonly mayBeKnown: boolean;
}

async function createNode(parts: NodeParts): Promise<CreatedNode> {
  const { name, options, cluster, storage, vnodeCommands, listeners, log } = parts;
  const { tls, clusterSecret, users, readUsers } = options;
  const mistake = quorumMistake(cluster.quorum);
  if (mistake !== undefined) throw definiteError('bad-quorum', mistake);
  checkListed(name, cluster.members);
  const fetchJoinOffer = joinOfferFetcher({
    secret: clusterSecret,
    tls: tls && { ca: tls.ca, cert: tls.cert, key: tls.key },
  });
  const { state, copies, save } = await findCluster(parts, fetchJoinOffer);
  // A refused node tries again and again.
  const refusals = new RateLimitedLog(log);
  let node: RkvNode | undefined;
  const environment = realEnvironment({
    storage,
    vnodeCommands,
    access: users && new PasswordCheck(users, { read: readUsers }),
    connectLink: (member, address) => listeners.links.connect(member, address),
    fetchJoinOffer,
    linksUseTls: tls?.cluster === true,
    secret: clusterSecret,
    rejectedClients: () => listeners.clients.rejected,
    refusedHandshakes: () => listeners.clients.handshakesRefused,
    refusedLinks: () => listeners.links.refused,
    saveCluster: save,
    flush: () => node?.flush(),
    log: (event) => (event.event === 'link-refused' ? refusals.log(event) : log(event)),
  });
  const { quorum, consistency, limits, handoffLimits, linkTimes, membershipTimes } = cluster;
  node = new RkvNode(
    {
      name,
      state,
      ...(copies === undefined ? {} : { copies }),
      quorum,
      ...(consistency === undefined ? {} : { consistency }),
      incarnation: storage.incarnation,
      ...(limits === undefined ? {} : { limits }),
      ...(handoffLimits === undefined ? {} : { handoffLimits }),
      ...(linkTimes === undefined ? {} : { linkTimes }),
      ...(membershipTimes === undefined ? {} : { membershipTimes }),
    },
    environment,
  );
  return { node, mayBeKnown: copies === undefined && isAlone(state) && cluster.isNew !== true };
}

/** Resolves when the node can answer clients, and no other cluster counts on it; or when it has taken too long. */
async function untilServing({ node, mayBeKnown }: CreatedNode, isStopped: () => boolean): Promise<void> {
  // Counted in turns of the event loop: on a busy machine the others need longer, and so does this.
  const isStillAlone = (): boolean => mayBeKnown && !isStopped() && isAlone(node.clusterState);
  for (let waitedMs = 0; waitedMs < formerClusterMs && isStillAlone(); waitedMs += tickMs)
    await new Promise((resolve) => setTimeout(resolve, tickMs));
  await untilTrue(() => isStopped() || node.canAnswer, answerWithinMs);
}

interface FoundCluster {
  readonly state: ClusterState;
  /** Copies that the stored records have had; undefined if the node was never in a cluster. */
  readonly copies: number | undefined;
  /** Undefined in memory. */
  readonly save: ((cluster: SavedCluster) => void) | undefined;
}

/** The cluster in the ring files, or one of the given members; a node that is alone in it joins another if it should. */
async function findCluster(
  { name, cluster, storage, options, log }: NodeParts,
  fetchJoinOffer: Environment['fetchJoinOffer'],
): Promise<FoundCluster> {
  const { clusterId, ringSize, quorum, join = [] } = cluster;
  const { directory } = storage;
  const members = cluster.members.map((member) => ({
    name: nodeName(member.name),
    address: addressText(member),
  }));
  const files = directory === undefined ? undefined : knownCluster({ directory, name, clusterId, log });
  const known = files?.known;
  const own =
    known === undefined
      ? createFormedState({
          clusterId: clusterId ?? storage.clusterId ?? freshClusterId(Math.random),
          ringSize: ringSize ?? storage.ringSize ?? ringSizeDefault,
          members,
        })
      : withAddresses(known.state, members);
  if (directory !== undefined && known !== undefined)
    checkRingAge({ directory, name, state: own, data: storage, log });
  const context = { own, self: name, n: quorum.n, linksUseTls: options.tls?.cluster === true };
  const state =
    join.length === 0 || !isAlone(own)
      ? own
      : withAddresses(await joinAtStart({ places: join, context, fetchJoinOffer, log }), members);
  // Ring files know best whose data these are. Without any, the ring epochs of the cluster start over.
  const isSame = storage.clusterId === state.clusterId;
  if (files !== undefined && isSame !== (known !== undefined)) await storage.rebind(state.clusterId);
  if (ringSize !== undefined && ringSize !== state.ringSize)
    log({ level: 'warn', event: 'ring-size-kept', asked: ringSize, partitions: state.ringSize });
  await storage.bind({ clusterId: state.clusterId, ringSize: state.ringSize });
  files?.save({ state, copies: known?.copies ?? cappedQuorum(quorum, state.members.size).n });
  return { state, copies: known?.copies, save: files?.save };
}

/** Throws a ServerError unless the node is among its members. */
export function checkListed(name: string, members: readonly ServerMember[]): void {
  if (!members.some((member) => member.name === name))
    throw definiteError(
      'bad-members',
      `${name} is missing from the list of members: add it, or give this node the name of a member.`,
    );
}

async function drain(
  node: RkvNode | undefined,
  { clients }: Listeners,
  { timeoutMs, log }: { timeoutMs: number; log(event: LogEvent): void },
): Promise<void> {
  const begunMs = performance.now();
  log({ level: 'info', event: 'drain-begun', timeoutMs });
  clients.refuse();
  const isDone = await untilTrue(() => node?.drain() !== false, timeoutMs);
  const event = isDone ? 'drain-done' : 'drain-given-up';
  log({ level: isDone ? 'info' : 'warn', event, ms: Math.round(performance.now() - begunMs) });
  // Messages to other members leave before the links end.
  node?.flush();
}

/** Checks every tick; false if the condition did not hold within the time. */
async function untilTrue(isSo: () => boolean, timeoutMs: number): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!isSo()) {
    if (performance.now() > deadlineMs) return false;
    await new Promise((resolve) => setTimeout(resolve, tickMs));
  }
  return true;
}
