// The nats driver: a bucket of NATS KV, through the packages `@nats-io/kv`, which is installed beside rkv, and
// `@nats-io/transport-node`.
// Semantics: `put` has succeeded when the bucket's stream has stored the value. A delete leaves a marker in place of the
// value, which takes room until the bucket drops it; a get that finds a marker is `missing`. Any replica may answer a read
// where the bucket allows it, as new ones do, so a read may be stale with several. A refusal of the server is a definite
// failure under its number; a timeout and a lost connection leave open whether a write took effect.
// NATS allows letters, digits and - / _ . in a key, with no dot at an end or beside another. Any other byte becomes `=` and
// its two hexadecimal digits: `user:7` is kept as `user=3A7`.
import type { KV, Kvm } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import * as z from 'zod';
import type { DriverOptions, Outcome } from '../bench/driver.js';
import {
  createOnce,
  endpointOf,
  foundKeysMax,
  importPackage,
  type KeyValueStore,
  keyValueDriver,
  pauseBeforeReconnect,
  readSettings,
} from './key-value.js';
import { openNatsConnection } from './nats-connection.js';
import { sharedStores } from './shared-store.js';
import { foreignMessage, silenceMessage, unreachableMessage } from './wire/connect-errors.js';
import { loginOf, loginSettings, secureOptionsOf } from './wire/login.js';

const settingsSchema = loginSettings.extend({
  bucket: z
    .string()
    .regex(/^[-\w]+$/)
    .default('rkv_bench'),
  /** Of a bucket that is created. */
  storage: z.enum(['file', 'memory']).default('file'),
  replicas: z.number().int().min(1).max(5).default(1),
});
type Settings = z.output<typeof settingsSchema>;

const share = sharedStores();
const ok: Outcome = { kind: 'ok' };

export const natsDriver = keyValueDriver({
  name: 'nats',
  description: 'get, put and delete on a bucket of NATS KV; needs the package @nats-io/kv',
  operations: ['get', 'put', 'delete', 'get_own_puts'],
  defaultEndpoint: '127.0.0.1:4222',
  logsIn: true,
  connect(workerId, options) {
    const { host, port } = endpointOf(workerId, options);
    const server = `${host.includes(':') ? `[${host}]` : host}:${port}`;
    const place = options.connections === 'per-worker' ? `worker ${workerId}` : server;
    return share(place, options, () => openStore(server, workerId, options));
  },
});

async function openStore(server: string, workerId: number, options: DriverOptions): Promise<KeyValueStore> {
  const settings = readSettings('nats', settingsSchema, options);
  const { Kvm } = await importPackage<typeof import('@nats-io/kv')>('nats', '@nats-io/kv@3');
  const connection = await connect(server, settings, options);
  try {
    const kvm = new Kvm(connection);
    const bucket = await openBucket(kvm, { server, workerId, settings });
    return {
      operations: operationsOn(bucket, connection),
      maintenance: maintenanceOf(kvm, bucket, settings.bucket),
      close: () => connection.close(),
    };
  } catch (error) {
    await connection.close();
    throw refusalOf(server, error as Error);
  }
}

async function connect(
  server: string,
  settings: Settings,
  { timeoutMs }: DriverOptions,
): Promise<NatsConnection> {
  const hasPassword = settings.password !== undefined || settings.passwordFile !== undefined;
  const login = hasPassword ? await loginOf(settings, { password: 'NATS_PASSWORD' }) : undefined;
  const secure = await secureOptionsOf(settings.tls);
  return openNatsConnection({
    name: 'rkv bench',
    servers: [server],
    timeout: timeoutMs,
    user: settings.user,
    pass: login?.password,
    secure,
    // Other members of a cluster may be elsewhere in the network than the server that is measured.
    ignoreClusterUpdates: true,
    reconnectTimeWait: 250,
    maxReconnectAttempts: -1,
  }).catch((error: Error) => {
    throw refusalOf(server, error);
  });
}

/** Why the server cannot be used, and what to do. */
function refusalOf(server: string, error: Error): Error {
  const { message } = error;
  if (/authorization violation|authentication/i.test(message))
    return new Error(
      `NATS on ${server} refuses the login (${message}); name the user with --user and --password-file, or a file with NATS_CREDS or NATS_NKEY`,
    );
  if (/jetstream.*not enabled|no responders/i.test(message))
    return new Error(
      `NATS on ${server} has no JetStream, which keeps the buckets; start nats-server with -js`,
    );
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(server) ?? [];
  const endpoint = { host, port: Number(port) };
  // What to do stands behind it.
  const reason = message.split(';')[0]!;
  if (reason.startsWith('no greeting'))
    return new Error(silenceMessage(endpoint, `sends ${reason}`, 'a NATS server'));
  if (/not a NATS server|connection was closed/.test(reason))
    return new Error(foreignMessage(endpoint, 'a NATS server'));
  return new Error(unreachableMessage(endpoint, reason));
}

interface BucketOptions {
  server: string;
  workerId: number;
  settings: Settings;
}

async function openBucket(kvm: Kvm, { server, workerId, settings }: BucketOptions): Promise<KV> {
  const { bucket: name, storage, replicas } = settings;
  let allowsDirect = false;
  const exists = async (): Promise<boolean> => {
    try {
      const { streamInfo } = await (await kvm.open(name)).status();
      allowsDirect = streamInfo.config.allow_direct === true;
      return true;
    } catch (error) {
      if ((error as { code?: number }).code !== streamNotFound) throw error;
      return false;
    }
  };
  const create = async (): Promise<void> => {
    await kvm.create(name, { history: 1, storage: storage as never, replicas });
    console.error(`Created the bucket ${name} on ${server}.`);
  };
  await createOnce(workerId, exists, create);
  return kvm.open(name, { allow_direct: allowsDirect });
}

const streamNotFound = 10_059;

function operationsOn(bucket: KV, connection: NatsConnection): KeyValueStore['operations'] {
  let isConnected = true;
  void (async () => {
    for await (const { type } of connection.status()) {
      if (type === 'disconnect') isConnected = false;
      if (type === 'reconnect') isConnected = true;
    }
  })();
  const attempt = async (key: Buffer, run: (name: string) => Promise<Outcome>): Promise<Outcome> => {
    if (key.length === 0)
      return { kind: 'failed', code: 'bad_key', definite: true, message: 'NATS has no empty keys' };
    if (!isConnected) {
      await pauseBeforeReconnect();
      return { kind: 'failed', code: 'disconnected', definite: true, message: 'the connection is lost' };
    }
    try {
      return await run(natsKeyOf(key));
    } catch (error) {
      return failureOf(error as Error);
    }
  };
  return {
    get: (key) =>
      attempt(key, async (name) => {
        const entry = await bucket.get(name);
        return entry?.operation === 'PUT'
          ? { kind: 'ok', value: bufferOf(entry.value) }
          : { kind: 'missing' };
      }),
    put: (key, drawValue) =>
      attempt(key, async (name) => {
        await bucket.put(name, drawValue());
        return ok;
      }),
    delete: (key) =>
      attempt(key, async (name) => {
        await bucket.delete(name);
        return ok;
      }),
  };
}

function maintenanceOf(kvm: Kvm, bucket: KV, name: string): KeyValueStore['maintenance'] {
  /** NATS finds keys by whole words between dots, so a prefix is looked for among all of them. */
  const namesOf = async (prefix: Buffer): Promise<string[]> => {
    const found: string[] = [];
    for await (const key of await bucket.keys())
      if (keyOfName(key).subarray(0, prefix.length).equals(prefix)) found.push(key);
    return found;
  };
  return {
    place: `bucket ${name}`,
    // Markers of deletes count, too.
    countKeys: async () => (await bucket.status()).values,
    findKeys: async (prefix) => (await namesOf(prefix)).slice(0, foundKeysMax).map(keyOfName),
    deleteKeys: async (prefix) => {
      const { streams } = await kvm.js.jetstreamManager();
      const stream = `KV_${name}`;
      const { state } = await streams.info(stream);
      const names = await namesOf(prefix);
      const { state: after } = await streams.info(stream);
      // Unlike a delete, a purge leaves no marker. Each takes milliseconds, so one purge empties the whole bucket if it has no
      // other keys and nobody has written to it meanwhile.
      if (names.length > 0 && names.length === state.num_subjects && after.last_seq === state.last_seq)
        await streams.purge(stream, { seq: state.last_seq + 1 });
      else for (const key of names) await streams.purge(stream, { filter: `$KV.${name}.${key}` });
      return names.length;
    },
  };
}

/** The key that `natsKeyOf` has named so. */
export function keyOfName(name: string): Buffer {
  const text = name.replace(/=([0-9A-F]{2})/g, (_, digits) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
  return Buffer.from(text, 'latin1');
}

export function natsKeyOf(key: Buffer): string {
  return key
    .toString('latin1')
    .replace(
      /[^-/\w.]|^\.|\.$|\.(?=\.)/g,
      (byte) => `=${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
    );
}

function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

function failureOf(error: Error & { code?: number }): Outcome {
  const { name, message, code } = error;
  if (name === 'JetStreamApiError') return { kind: 'failed', code: `nats_${code}`, definite: true, message };
  if (/max_payload/i.test(message)) return { kind: 'failed', code: 'too_large', definite: true, message };
  return { kind: 'failed', code: name === 'TimeoutError' ? 'timeout' : name, definite: false, message };
}
