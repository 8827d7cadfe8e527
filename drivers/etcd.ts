// The etcd driver: etcd 3.4 and newer through its JSON gateway.
// Semantics: `get`, `put` and `delete` are a range, a put and a deleterange of one key; no key is `missing`. `scan` is a
// range from the key to the last one with a limit. Reads are linearizable; with the setting `serializable: true` they
// come from one member's memory, which is faster and may be stale. A 4xx status and a refused connection are definite
// failures; 5xx and a lost connection leave open whether a write took effect. The workers of a load thread share a token,
// since etcd takes long to check a password; when it expires, one of them gets the next.
// Keys and values travel in base64, which costs the load generator CPU time.
import * as z from 'zod';
import type { DriverOptions, Outcome } from '../bench/driver.js';
import { type Failed, failedStatus, HttpPool } from './http-pool.js';
import {
  endOfPrefix,
  endpointOf,
  foundKeysMax,
  type KeyValueStore,
  keyValueDriver,
  readSettings,
  scanLength,
} from './key-value.js';
import {
  clientCertificateHint,
  foreignMessage,
  placeOf,
  silenceMessage,
  unreachableMessage,
} from './wire/connect-errors.js';
import { type Login, loginOf, loginSettings, secureOptionsOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({ serializable: z.boolean().default(false) });
const headers = { 'content-type': 'application/json' };
/** A range that ends with a zero byte ends with the last key. */
const lastKey = Buffer.alloc(1).toString('base64');

interface Reply {
  /** The revision of the whole store at the time of the reply. */
  header?: { revision?: string };
  kvs?: { key?: string; value?: string }[];
  /** Of all keys in the range. */
  count?: string;
  /** The number of deleted keys; absent for none. */
  deleted?: string;
  token?: string;
}

export const etcdDriver = keyValueDriver({
  name: 'etcd',
  description: 'range, put and deleterange on etcd, through its JSON gateway',
  operations: ['get', 'put', 'delete', 'get_own_puts', 'scan'],
  defaultEndpoint: '127.0.0.1:2379',
  logsIn: true,
  async connect(workerId, options) {
    const { serializable, ...settings } = readSettings('etcd', settingsSchema, options);
    const login = await etcdLogin(settings);
    const secure = await secureOptionsOf(settings.tls);
    const client = new EtcdClient(new HttpPool(workerId, options, secure), tokenOf(options), login);
    const range = async (body: object): Promise<Outcome> => {
      const reply = await client.send('/v3/kv/range', serializable ? { ...body, serializable } : body);
      if ('kind' in reply) return reply;
      const [first] = reply.kvs ?? [];
      if (first === undefined) return { kind: 'missing', ...deletionAt(reply) };
      // The gateway leaves an empty value out.
      return { kind: 'ok', value: Buffer.from(first.value ?? '', 'base64') };
    };
    const first = await client.send('/v3/kv/range', { key: base64(Buffer.from('rkv')), serializable: true });
    // A user may have no right to this key, and all others.
    if ('kind' in first && !(login !== undefined && /permission denied/.test(first.message ?? ''))) {
      await client.close();
      throw refusalOf(first, endpointOf(workerId, options), secure !== undefined);
    }
    return {
      operations: {
        get: (key) => range({ key: base64(key) }),
        put: async (key, drawValue) => {
          const reply = await client.send('/v3/kv/put', { key: base64(key), value: base64(drawValue()) });
          return 'kind' in reply ? reply : { kind: 'ok' };
        },
        delete: async (key) => {
          const reply = await client.send('/v3/kv/deleterange', { key: base64(key) });
          if ('kind' in reply) return reply;
          return { kind: 'ok', ...(reply.deleted === undefined ? { deletion: null } : deletionAt(reply)) };
        },
        scan: (key, drawValue) =>
          range({ key: base64(key), range_end: lastKey, limit: scanLength(drawValue()) }),
      },
      maintenance: maintenanceOf(client, endpointOf(workerId, options)),
      close: () => client.close(),
    };
  },
});

function maintenanceOf(
  client: EtcdClient,
  endpoint: { host: string; port: number },
): KeyValueStore['maintenance'] {
  const ask = async (path: string, body: object): Promise<Reply> => {
    const reply = await client.send(path, body);
    if (!('kind' in reply)) return reply;
    const { code, message = code } = reply;
    throw new Error(
      /permission denied/.test(message)
        ? `etcd on ${placeOf(endpoint)} denies this user the keys of the prefix; choose a --key-prefix that the user may read and write`
        : `etcd on ${placeOf(endpoint)} fails (${message})`,
    );
  };
  const keysOf = (prefix: Buffer): object => {
    const end = endOfPrefix(prefix);
    return { key: base64(prefix), range_end: end === undefined ? lastKey : base64(end) };
  };
  return {
    countKeys: async () => {
      const all = { key: lastKey, range_end: lastKey, count_only: true };
      return Number((await ask('/v3/kv/range', all)).count ?? 0);
    },
    findKeys: async (prefix) => {
      const some = { ...keysOf(prefix), limit: foundKeysMax, keys_only: true };
      const { kvs = [] } = await ask('/v3/kv/range', some);
      return kvs.map(({ key = '' }) => Buffer.from(key, 'base64'));
    },
    deleteKeys: async (prefix) => Number((await ask('/v3/kv/deleterange', keysOf(prefix))).deleted ?? 0),
  };
}

/** The token that the workers of a load thread share, or the request for it; undefined before the first. */
interface SharedToken {
  current?: Promise<string | Failed>;
}

/** By the settings of a run, which are one object for all workers of a load thread. */
const tokens = new WeakMap<object, SharedToken>();

function tokenOf({ settings }: DriverOptions): SharedToken {
  const known = tokens.get(settings) ?? {};
  tokens.set(settings, known);
  return known;
}

/** Requests of one worker, with the token of its user. */
class EtcdClient {
  readonly #pool: HttpPool;
  readonly #token: SharedToken;
  readonly #login: Required<Login> | undefined;

  constructor(pool: HttpPool, token: SharedToken, login: Required<Login> | undefined) {
    this.#pool = pool;
    this.#token = token;
    this.#login = login;
  }

  /** The reply, or why there is none. A request that an expired token has stopped is sent again with a new one. */
  async send(path: string, body: object): Promise<Reply | Failed> {
    if (this.#login === undefined) return this.#post(path, body);
    const asked = this.#tokenAfter(undefined, this.#login);
    const token = await asked;
    if (typeof token !== 'string') return token;
    const reply = await this.#post(path, body, token);
    if (!('kind' in reply) || !/invalid auth token|auth store is old/.test(reply.message ?? '')) return reply;
    const next = await this.#tokenAfter(asked, this.#login);
    return typeof next === 'string' ? this.#post(path, body, next) : next;
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  /** The token after `expired`, for which another worker may have asked already. */
  #tokenAfter(expired: SharedToken['current'], login: Required<Login>): Promise<string | Failed> {
    const { current } = this.#token;
    return current === undefined || current === expired ? this.#authenticate(login) : current;
  }

  /** Asks for a token. Empty where the server has logins turned off: like etcd's own clients, then do without. */
  #authenticate({ user: name, password }: Required<Login>): Promise<string | Failed> {
    const asked = this.#post('/v3/auth/authenticate', { name, password }).then((reply) => {
      if (!('kind' in reply)) return reply.token ?? '';
      if (/not enabled/.test(reply.message ?? '')) return '';
      // The next operation tries again.
      if (this.#token.current === asked) delete this.#token.current;
      return reply;
    });
    this.#token.current = asked;
    return asked;
  }

  async #post(path: string, body: object, token = ''): Promise<Reply | Failed> {
    const response = await this.#pool.request({
      method: 'POST',
      path,
      headers: token === '' ? headers : { ...headers, authorization: token },
      body: JSON.stringify(body),
    });
    if ('kind' in response) return response;
    return response.status === 200 ? readReply(response.body) : failedStatus(response);
  }
}

function readReply(body: Buffer): Reply | Failed {
  const text = body.toString('utf8');
  try {
    const reply: unknown = JSON.parse(text);
    if (typeof reply === 'object' && reply !== null) return reply;
  } catch {
    // It is said below.
  }
  const kind = /^\s*</.test(text) ? 'a page in HTML' : 'a reply that is no object in JSON';
  return { kind: 'failed', code: 'http_200', definite: false, message: kind };
}

/** Also from the variables of etcdctl, one of which may hold both: `ETCDCTL_USER=root:secret`. */
async function etcdLogin(settings: Parameters<typeof loginOf>[0]): Promise<Required<Login> | undefined> {
  const [, user, password] = /^([^:]+):(.*)$/s.exec(process.env.ETCDCTL_USER ?? '') ?? [];
  const given =
    user === undefined || settings.user !== undefined ? settings : { password, ...settings, user };
  const login = await loginOf(given, { user: 'ETCDCTL_USER', password: 'ETCDCTL_PASSWORD' });
  if (login === undefined) return undefined;
  if (login.user === undefined) throw new Error('etcd has no password without a user; name one with --user');
  return { user: login.user, password: login.password };
}

/** Why the server cannot be used, and what to do. */
function refusalOf(
  { code, message = code }: Failed,
  endpoint: { host: string; port: number },
  isSecure: boolean,
): Error {
  const place = placeOf(endpoint);
  if (/user name is empty/.test(message))
    return new Error(`etcd on ${place} wants a login; name the user with --user and --password-file`);
  if (/authentication failed/.test(message))
    return new Error(`etcd on ${place} refuses the login (${message}); check user and password`);
  if (code.startsWith('http_') || /does not match the HTTP/.test(message))
    return new Error(foreignMessage(endpoint, 'etcd', message));
  if (code === 'UND_ERR_HEADERS_TIMEOUT')
    return new Error(silenceMessage(endpoint, 'sends no reply', 'etcd'));
  if (/other side closed|ECONNRESET|EPIPE|socket disconnected/i.test(`${code} ${message}`)) {
    const when = isSecure
      ? `without TLS, or when it checks its clients; leave out --tls, or ${clientCertificateHint}`
      : 'with TLS; add --tls';
    return new Error(`${place} closes the connection without a reply (${message}), as etcd does ${when}`);
  }
  return new Error(unreachableMessage(endpoint, message));
}

/** The key was last deleted at this revision of the store or before it; the revision names that delete. */
function deletionAt({ header }: Reply): { deletion?: number } {
  return header?.revision === undefined ? {} : { deletion: Number(header.revision) };
}

function base64(bytes: Buffer): string {
  return bytes.toString('base64');
}
