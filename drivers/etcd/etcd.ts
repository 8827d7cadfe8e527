// The etcd driver, for etcd 3.4 and later through its JSON gateway. `get`, `put` and `delete` are a range, put and
// deleterange of one key; `scan` is a range with a limit; `cas` and `incr` are transactions.
// See docs/reference/drivers/etcd.md.
import * as z from 'zod';
import type { Outcome } from '../../bench/config/driver.js';
import { parseCounter } from '../../bench/verify/index.js';
import { sharedStores } from '../embedded/shared-store.js';
import {
  type Endpoint,
  endOfPrefix,
  type Failed,
  foundKeysMax,
  type KeyValueStore,
  keyValueDriver,
  notACounter,
  readSettings,
  scanLength,
} from '../key-value.js';
import {
  clientCertificateHint,
  foreignMessage,
  placeOf,
  silenceMessage,
  tlsMessage,
  unreachableMessage,
} from '../wire/connect-errors.js';
import { UnreachableError } from '../wire/connection.js';
import { type Login, loginOf, loginSettings, secureOptionsOf } from '../wire/login.js';
import {
  EtcdClient,
  type EtcdCluster,
  type EtcdReply,
  etcdCluster,
  probeKey,
  rangePath,
} from './etcd-client.js';

const settingsSchema = loginSettings.extend({ serializable: z.boolean().default(false) });
/** As a `range_end`, a zero byte means "through the last key". */
const lastKey = Buffer.alloc(1).toString('base64');
const txnPath = '/v3/kv/txn';
/** An `incr` gives up after this many transactions that found the counter changed. */
const incrAttemptsMax = 1000;
const share = sharedStores<EtcdCluster>();

export const etcdDriver = keyValueDriver({
  name: 'etcd',
  description: 'range, put and deleterange on etcd, through its JSON gateway',
  operations: ['get', 'put', 'delete', 'get_own_puts', 'scan'],
  atomicOperations: ['cas', 'incr'],
  defaultEndpoint: '127.0.0.1:2379',
  logsIn: true,
  async connect(workerId, options) {
    const settings = readSettings('etcd', settingsSchema, options);
    const serializable = settings.serializable && options.authoritativeReads !== true;
    const cluster = await share([serializable, ...options.endpoints.map(placeOf)].join(), options, async () =>
      etcdCluster(
        { options, login: await etcdLogin(settings), secure: await secureOptionsOf(settings.tls) },
        serializable,
      ),
    );
    const client = new EtcdClient(cluster, workerId - 1);
    const close = async (): Promise<void> => {
      await client.disconnect();
      await cluster.close();
    };
    try {
      await cluster.failover.open(workerId - 1, (member) => checkMember(client, cluster, member));
    } catch (error) {
      await close();
      throw error;
    }
    return {
      operations: operationsOn(client, serializable),
      maintenance: maintenanceOf(client, options.endpoints.map(placeOf).join(', ')),
      cancel: () => void client.disconnect(),
      close,
    };
  },
});

async function checkMember(client: EtcdClient, cluster: EtcdCluster, member: number): Promise<void> {
  const reply = await client.sendUnmeasured(rangePath, { key: probeKey, serializable: true }, member);
  if (!('kind' in reply)) return;
  // The user may lack permission for the probe key, but still have permission for the keys that the run uses.
  if (cluster.login !== undefined && /permission denied/.test(reply.message ?? '')) return;
  throw openError(reply, cluster.options.endpoints[member]!, cluster.secure !== undefined);
}

function operationsOn(client: EtcdClient, serializable: boolean): KeyValueStore['operations'] {
  const range = async (body: object): Promise<Outcome> => {
    const reply = await client.send(rangePath, serializable ? { ...body, serializable } : body);
    if ('kind' in reply) return reply;
    const [first] = reply.kvs ?? [];
    if (first === undefined) return { kind: 'missing', ...deletionAt(reply) };
    return { kind: 'ok', value: Buffer.from(first.value ?? '', 'base64') };
  };
  return {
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
    scan: (key, drawValue) => range({ key: base64(key), range_end: lastKey, limit: scanLength(drawValue()) }),
    cas: async (key, drawValue, expected) => {
      const unchanged = expected
        ? { target: 'VALUE', value: base64(expected) }
        : { target: 'CREATE', create_revision: 0 };
      const reply = await client.send(txnPath, putIf(key, unchanged, drawValue()));
      return 'kind' in reply ? reply : { kind: reply.succeeded === true ? 'ok' : 'mismatch' };
    },
    incr: (key) => increment(client, key),
  };
}

function putIf(key: Buffer, comparison: object, value: Buffer): object {
  return {
    compare: [{ key: base64(key), result: 'EQUAL', ...comparison }],
    success: [{ request_put: { key: base64(key), value: base64(value) } }],
  };
}

/**
 * etcd cannot add to a value, so its clients read it and write the sum if the key's revision is unchanged. A transaction that
 * finds a newer revision changes nothing and returns the newer value.
 */
async function increment(client: EtcdClient, key: Buffer): Promise<Outcome> {
  const range = { key: base64(key) };
  let read = await client.send(rangePath, range);
  if ('kind' in read) return { ...read, definite: true };
  for (let attempt = 0; attempt < incrAttemptsMax; attempt++) {
    const [found] = read.kvs ?? [];
    const count = found === undefined ? 0 : parseCounter(Buffer.from(found.value ?? '', 'base64'));
    if (Number.isNaN(count)) return notACounter;
    const unchanged = { target: 'MOD', mod_revision: found?.mod_revision ?? 0 };
    const reply: EtcdReply | Failed = await client.send(txnPath, {
      ...putIf(key, unchanged, Buffer.from(String(count + 1))),
      failure: [{ request_range: range }],
    });
    if ('kind' in reply) return reply;
    if (reply.succeeded === true) return { kind: 'ok' };
    read = reply.responses?.[0]?.response_range ?? {};
  }
  const message = `other writers changed the counter ${incrAttemptsMax} times in a row`;
  return { kind: 'failed', code: 'contention', definite: true, message };
}

function maintenanceOf(client: EtcdClient, place: string): KeyValueStore['maintenance'] {
  const ask = async (path: string, body: object): Promise<EtcdReply> => {
    const reply = await client.sendUnmeasured(path, body);
    if (!('kind' in reply)) return reply;
    const { code, message = code } = reply;
    throw new Error(
      /permission denied/.test(message)
        ? `etcd on ${place} denies this user access to the key prefix; choose a --key-prefix that the user can read and write`
        : `a request to etcd on ${place} failed (${message})`,
    );
  };
  const rangeOf = (prefix: Buffer): object => {
    const end = endOfPrefix(prefix);
    return { key: base64(prefix), range_end: end === undefined ? lastKey : base64(end) };
  };
  return {
    countKeys: async () => {
      const all = { key: lastKey, range_end: lastKey, count_only: true };
      return Number((await ask(rangePath, all)).count ?? 0);
    },
    findKeys: async (prefix) => {
      const { kvs = [] } = await ask(rangePath, { ...rangeOf(prefix), limit: foundKeysMax, keys_only: true });
      return kvs.map(({ key = '' }) => Buffer.from(key, 'base64'));
    },
    deleteKeys: async (prefix) => Number((await ask('/v3/kv/deleterange', rangeOf(prefix))).deleted ?? 0),
  };
}

/** Falls back to etcdctl's variables, where `ETCDCTL_USER=root:secret` may also hold the password. */
async function etcdLogin(settings: Parameters<typeof loginOf>[0]): Promise<Required<Login> | undefined> {
  const [, user, password] = /^([^:]+):(.*)$/s.exec(process.env.ETCDCTL_USER ?? '') ?? [];
  const given =
    user === undefined || settings.user !== undefined ? settings : { password, ...settings, user };
  const login = await loginOf(given, { user: 'ETCDCTL_USER', password: 'ETCDCTL_PASSWORD' });
  if (login === undefined) return undefined;
  if (login.user === undefined)
    throw new Error('etcd needs a user name with the password; pass one with --user');
  return { user: login.user, password: login.password };
}

/** Returns an `UnreachableError` if another member might work. */
function openError({ code, message = code }: Failed, endpoint: Endpoint, isSecure: boolean): Error {
  const place = placeOf(endpoint);
  if (/user name is empty/.test(message))
    return new Error(`etcd on ${place} requires authentication; pass --user and --password-file`);
  if (/authentication failed/.test(message))
    return new Error(`etcd on ${place} rejected the credentials (${message}); check the user and password`);
  if (/^http_50[234]$/.test(code))
    return new UnreachableError(
      `etcd on ${place} is unavailable (${message}); check the health of the cluster`,
    );
  if (code.startsWith('http_') || /does not match the HTTP/.test(message))
    return new Error(foreignMessage(endpoint, 'etcd', message));
  if (code === 'UND_ERR_HEADERS_TIMEOUT')
    return new UnreachableError(silenceMessage(endpoint, 'sends no reply', 'etcd'));
  if (/other side closed|ECONNRESET|EPIPE|socket disconnected/i.test(`${code} ${message}`)) {
    const advice = isSecure
      ? `if it does not use TLS, remove --tls; if it verifies clients, ${clientCertificateHint}`
      : 'if it uses TLS, add --tls';
    return new UnreachableError(`${place} closed the connection without a reply (${message}); ${advice}`);
  }
  const tlsProblem = tlsMessage(endpoint, message, code);
  return tlsProblem === undefined
    ? new UnreachableError(unreachableMessage(endpoint, message))
    : new Error(tlsProblem);
}

/**
 * Returns the store's revision at the time of the reply. The key's last delete happened at or before this
 * revision, which lets `--verify` identify the delete.
 */
function deletionAt({ header }: EtcdReply): { deletion?: number } {
  return header?.revision === undefined ? {} : { deletion: Number(header.revision) };
}

function base64(bytes: Buffer): string {
  return bytes.toString('base64');
}
