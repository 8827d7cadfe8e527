// Requests to etcd's JSON gateway: authentication tokens, failover between members, and the meaning of errors.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverOptions } from '../../bench/config/driver.js';
import { isDefiniteStatus } from '../definite-failures.js';
import { Failover } from '../failover.js';
import { type Failed, reconnectPauseMs } from '../key-value.js';
import { HttpClient, type HttpResponse } from '../wire/http-client.js';
import type { Login, SecureOptions } from '../wire/login.js';

/** The gateway omits fields that are empty or zero. */
export interface EtcdReply {
  /** The revision of the whole store at the time of the reply. */
  header?: { revision?: string };
  kvs?: { key?: string; value?: string; mod_revision?: string }[];
  /** Whether the comparison of a transaction held, and the replies to the requests that it ran. */
  succeeded?: boolean;
  responses?: { response_range?: EtcdReply }[];
  /** The number of keys in the range. */
  count?: string;
  deleted?: string;
  token?: string;
}

/** The state that all workers of a load thread share. */
export interface EtcdCluster {
  readonly options: DriverOptions;
  readonly secure: SecureOptions | undefined;
  readonly login: Required<Login> | undefined;
  readonly failover: Failover;
  /**
   * The authentication token, or the pending request for it. Workers share the token because etcd is slow to
   * check a password.
   */
  readonly token: { current?: Promise<string | Failed> };
  close(): Promise<void>;
}

export const rangePath = '/v3/kv/range';
/** The key that health checks read. It does not have to exist. */
export const probeKey = Buffer.from('rkv').toString('base64');
const headers = { 'content-type': 'application/json' };

export function etcdCluster(
  { options, secure, login }: Pick<EtcdCluster, 'options' | 'secure' | 'login'>,
  serializable: boolean,
): EtcdCluster {
  const probes = new HttpClient(options, secure);
  // If the probe is a linearizable read, it also fails on a member that is cut off from the leader, so that
  // member stays marked as down.
  const probe = { path: rangePath, headers, body: JSON.stringify({ key: probeKey, serializable }) };
  const failover = new Failover(options.endpoints.length, async (member) =>
    isServing(await probes.post(member, probe)),
  );
  const close = (): Promise<void> => {
    failover.close();
    return probes.disconnect();
  };
  return { options, secure, login, failover, token: {}, close };
}

/** Sends the requests of one worker. */
export class EtcdClient {
  readonly #cluster: EtcdCluster;
  readonly #worker: number;
  readonly #http: HttpClient;

  constructor(cluster: EtcdCluster, worker: number) {
    this.#cluster = cluster;
    this.#worker = worker;
    this.#http = new HttpClient(cluster.options, cluster.secure);
  }

  /** Sends a request once. If the token has expired, the request fails and the next one authenticates again. */
  async send(
    path: string,
    body: object,
    member = this.#cluster.failover.pick(this.#worker),
  ): Promise<EtcdReply | Failed> {
    const { login, token: shared } = this.#cluster;
    if (login === undefined) return this.#post(member, path, body);
    shared.current ??= this.#authenticate(member, login);
    const pending = shared.current;
    const token = await pending;
    const reply = typeof token === 'string' ? await this.#post(member, path, body, token) : token;
    const isUnusable = typeof token !== 'string' || isTokenExpired(reply);
    // Another worker may have replaced the token already.
    if (isUnusable && shared.current === pending) delete shared.current;
    return reply;
  }

  /** Like `send`, but retries after an expired token. Only for requests that are not measured. */
  async sendUnmeasured(path: string, body: object, member?: number): Promise<EtcdReply | Failed> {
    const reply = await this.send(path, body, member);
    return isTokenExpired(reply) ? this.send(path, body, member) : reply;
  }

  /** Closes the worker's connections, which makes etcd cancel a request in flight. */
  disconnect(): Promise<void> {
    return this.#http.disconnect();
  }

  /**
   * Resolves with an empty token if authentication is disabled on the server. etcd's official clients also
   * continue in that case.
   */
  async #authenticate(member: number, { user: name, password }: Required<Login>): Promise<string | Failed> {
    const reply = await this.#post(member, '/v3/auth/authenticate', { name, password });
    if (!('kind' in reply)) return reply.token ?? '';
    return /not enabled/.test(reply.message ?? '') ? '' : reply;
  }

  async #post(member: number, path: string, body: object, token = ''): Promise<EtcdReply | Failed> {
    const response = await this.#http.post(member, {
      path,
      headers: token === '' ? headers : { ...headers, authorization: token },
      body: JSON.stringify(body),
    });
    if (!isServing(response)) this.#cluster.failover.markDown(member);
    if (!('kind' in response)) return readReply(response);
    if (response.definite) await sleep(reconnectPauseMs);
    return response;
  }
}

function isServing(response: HttpResponse | Failed): boolean {
  return !('kind' in response) && response.status < 500;
}

function isTokenExpired(reply: EtcdReply | Failed): boolean {
  return 'kind' in reply && /invalid auth token|auth store is old/.test(reply.message ?? '');
}

function readReply({ status, body }: HttpResponse): EtcdReply | Failed {
  const text = body.toString('utf8');
  const reply = parseObject(text);
  const code = `http_${status}`;
  if (status !== 200) {
    const detail = text.slice(0, 200).trim();
    const definite =
      typeof reply?.code === 'number' ? isDefiniteGrpcError(reply.code, text) : isDefiniteStatus(status);
    return { kind: 'failed', code, definite, message: `status ${status}${detail && `: ${detail}`}` };
  }
  if (reply?.header !== undefined) return reply;
  const message = /^\s*</.test(text) ? 'the reply is an HTML page' : 'the reply has no etcd response header';
  return { kind: 'failed', code, definite: false, message };
}

function parseObject(text: string): (EtcdReply & { code?: unknown }) | undefined {
  try {
    return JSON.parse(text) ?? undefined;
  } catch {
    return undefined;
  }
}

const grpc = { invalidArgument: 3, permissionDenied: 7, resourceExhausted: 8, unauthenticated: 16 };

/**
 * Whether the error proves that the request had no effect. This uses the gRPC code, because the corresponding
 * HTTP status varies between versions of the gateway.
 */
function isDefiniteGrpcError(code: number, text: string): boolean {
  // "database space exceeded" also has this code, but is not definite: etcd applies the write that exceeds
  // the quota before it reports the error.
  if (code === grpc.resourceExhausted) return /too many requests|larger than max/.test(text);
  return code === grpc.invalidArgument || code === grpc.permissionDenied || code === grpc.unauthenticated;
}
