/**
 * The HTTP port for operators and orchestrators: Prometheus metrics at /metrics, /health/live while the process responds,
 * and /health/ready while the node should receive requests. It reads the node's counters on each request, and has none.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client';

/** The part of a node that this port shows. */
export interface ObservedNode {
  readonly name: string;
  /** Why clients should use another node; undefined if it is ready. */
  readonly unreadyBecause: string | undefined;
  clients(): Iterable<unknown>;
  counters(): readonly (readonly [name: string, value: string | number])[];
}

export class MetricsListener {
  readonly server: Server;
  /** The node has not opened its port for clients yet: it is not ready. */
  isStarting = false;
  /** The node is shutting down: it is no longer ready. */
  isDraining = false;
  readonly #node: () => ObservedNode | undefined;
  readonly #registry = new Registry();
  readonly #metrics = new Map<string, Gauge | Counter>();

  constructor(node: () => ObservedNode | undefined) {
    this.#node = node;
    collectDefaultMetrics({ register: this.#registry });
    this.server = createServer((request, response) => void this.#respond(request, response));
    // Requests are small, so a slow one is not from a monitoring system.
    this.server.requestTimeout = 5000;
    this.server.maxConnections = 64;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = (request.url ?? '').split('?')[0];
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      send(response, 405, 'Use GET.\n');
    } else if (path === '/metrics') {
      this.#collect();
      response.setHeader('Content-Type', this.#registry.contentType);
      send(response, 200, await this.#registry.metrics());
    } else if (path === '/health/live') {
      sendJson(response, 200, { live: true });
    } else if (path === '/health/ready') {
      const reason = this.#reason;
      const ready = reason === undefined;
      sendJson(response, ready ? 200 : 503, ready ? { ready } : { ready, reason });
    } else {
      send(response, 404, 'Not found. Use /metrics, /health/live or /health/ready.\n');
    }
  }

  /** Why the node is not ready; undefined if it is. */
  get #reason(): string | undefined {
    if (this.isDraining) return 'the node is shutting down';
    const node = this.#node();
    if (node === undefined) return 'the node has not begun';
    return node.unreadyBecause ?? (this.isStarting ? 'the port for clients is not open yet' : undefined);
  }

  #collect(): void {
    const node = this.#node();
    if (node === undefined) return;
    const clients = ['connected_clients', [...node.clients()].length] as const;
    for (const [name, value] of [clients, ...node.counters()]) {
      if (typeof value !== 'number') continue;
      const metric = this.#metrics.get(name) ?? this.#create(name);
      if (metric instanceof Gauge) metric.set({ node: node.name }, value);
      else {
        metric.reset();
        metric.inc({ node: node.name }, value);
      }
    }
  }

  #create(name: string): Gauge | Counter {
    const { kind, help } = metricMeanings[name] ?? { kind: 'gauge', help: name };
    const isCounter = kind === 'counter';
    // Redis has `total_` before a name, and Prometheus behind it.
    const noun = name.replace(/^total_|_total$/g, '');
    const options = {
      name: `rkv_${noun}${isCounter ? '_total' : ''}`,
      help,
      labelNames: ['node'],
      registers: [this.#registry],
    };
    const metric = isCounter ? new Counter(options) : new Gauge(options);
    this.#metrics.set(name, metric);
    return metric;
  }
}

function send(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.end(text);
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  response.setHeader('Content-Type', 'application/json');
  send(response, status, `${JSON.stringify(body)}\n`);
}

type MetricKind = 'counter' | 'gauge';

const counter = (help: string) => ({ kind: 'counter' as MetricKind, help });
const gauge = (help: string) => ({ kind: 'gauge' as MetricKind, help });

/**
 * The kind and the help text of each number of a node; INFO has the same numbers under the same names. Counters only rise
 * while the process runs.
 */
export const metricMeanings: Readonly<Record<string, ReturnType<typeof counter>>> = {
  connected_clients: gauge('Connected clients'),
  total_connections_received: counter('Clients that have connected'),
  total_commands_processed: counter('Commands of clients that were run'),
  instantaneous_ops_per_sec: gauge('Commands of clients in the last second'),
  total_net_input_bytes: counter('Bytes received from clients'),
  total_net_output_bytes: counter('Bytes sent to clients'),
  links_refused_total: counter('Links refused because the other node did not prove that it belongs here'),
  keyspace_hits: counter('Reads of keys that had a value'),
  keyspace_misses: counter('Reads of keys that had none'),
  logins_refused_total: counter('Logins refused because of a wrong name or password'),
  tls_handshakes_refused_total: counter(
    'TLS handshakes of clients that failed, refused certificates included',
  ),
  rejected_connections: counter('Clients refused because too many were connected'),
  clients_held_total: counter(
    'Times that reading from a client was paused: too many open requests or unread replies',
  ),
  protocol_errors_total: counter('Clients disconnected because of an invalid or too large request'),
  clients_not_reading_total: counter('Clients disconnected because of too many unread replies'),
  evicted_clients: counter('Clients disconnected because all clients together held too much memory'),
  mem_clients_normal: gauge('Bytes of unfinished requests and unread replies of all clients'),
  tracking_clients: gauge('Clients that are told which keys have changed (CLIENT TRACKING)'),
  tracking_total_keys: gauge('Keys that such clients have read, and that have not changed since'),
  tracking_total_items: gauge('The same keys, each counted once for every client that has read it'),
  tracking_total_prefixes: gauge('Prefixes of keys of which clients want to know all changes'),
  clients_slow_total: counter('Clients disconnected because sending a request took too long'),
  clients_not_logged_in_total: counter('Clients disconnected because they did not log in in time'),
  clients_idle_total: counter('Clients disconnected because they were idle for too long'),
  requests_busy_total: counter('Requests refused because too many were waiting'),
  requests_waiting: gauge('Requests that wait for other members'),
  late_replies: counter('Replies of members that arrived after their request had ended'),
  requests_redirected_total: counter('Parts of requests sent to a fallback because a member had failed'),
  read_repairs_total: counter('Records sent to a replica because a read found it outdated'),
  read_repairs_queued: gauge('Read repairs that wait to be sent'),
  read_repairs_dropped_total: counter('Read repairs dropped because too many were waiting'),
  skewed_puts: counter('Writes refused because their version was too far ahead of the clock of this node'),
  answers_held: gauge('Replies that wait until their data is durable'),
  disk_full: gauge('1 while this node rejects new values because its disk is full, otherwise 0'),
  corrupt_reads: counter('Reads of a damaged record'),
  failed_reads: counter('Reads that failed in the storage'),
  lww_discarded_total: counter('Writes discarded because the record was already newer'),
  handoffs_sent: counter('Partitions sent to another member'),
  handoffs_received: counter('Partitions received from another member'),
  handoffs_failed: counter('Handoffs that ended early; they are retried'),
  handoff_bytes_sent: counter('Bytes of records sent by handoffs'),
  handoffs_sending: gauge('Handoffs that this node is sending'),
  handoffs_receiving: gauge('Handoffs that this node is receiving'),
  handoffs_waiting: gauge('Handoffs that wait for a free slot or for their member'),
  partitions_healed: counter('Partitions in which anti-entropy found and repaired a difference'),
  records_repaired: counter('Missing or outdated records that this node received from a replica'),
  tree_exchanges: counter('Comparisons of the hash trees of a partition between replicas'),
  tree_leaves_differing: counter(
    'Leaves of hash trees that differed from a replica in three comparisons in a row',
  ),
  tree_bytes_sent: counter('Bytes sent for comparing hash trees'),
  tombstones_reaped: counter(
    'Tombstones deleted because every primary had them and no older record was left',
  ),
  ended_values_reclaimed: counter('Expired values replaced by tombstones, counted per replica'),
  trees_wrong: counter('Hash trees that did not match the records in the storage'),
  partitions_repairing: gauge('Partitions that are being refilled from other members'),
  vnodes: gauge('Partitions on this node, as primary or as fallback'),
  tombstones: gauge('Tombstones in all partitions'),
  records: gauge('Records in all partitions, including tombstones'),
};
