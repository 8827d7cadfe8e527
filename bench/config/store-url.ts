// Addresses of stores as the URLs that people have in their configurations: `redis://:p%40ss@host/2`,
// `postgres://app@host/shop`, `unix:/run/redis.sock`, `https://host/kv/{key}`, `sqlite:data/shop.db`. The scheme names the
// driver, and the rest becomes its settings. A message never shows a password.

import { resolve } from 'node:path';
import { nearestName } from '../../platform/nearest-name.js';
import { firstOf, isOn, tlsModeParameters, tlsModes, tlsOf, tlsSwitches } from './url-tls.js';

export interface StoreAddress {
  /** The built-in driver of the scheme; undefined for a path alone. */
  readonly driver: string | undefined;
  /** The absolute path of a unix socket, a file or a folder, with port 0; otherwise a name or an IP address. */
  readonly host: string;
  readonly port: number;
  /** As in `driverOptions`. */
  readonly settings: Settings;
}

type Settings = Readonly<Record<string, unknown>>;

interface Scheme {
  readonly driver: string;
  readonly port: number;
  readonly tls?: true;
  /** What the path behind the host says; nothing by default. */
  readonly path?: 'database number' | 'database' | 'table' | 'bucket' | 'path of keys';
  /** Parameters that it has beside those of all. */
  readonly parameters?: readonly string[];
  /** Parameters that are true or false, and settings of the same name. */
  readonly flags?: readonly string[];
}

const redis = {
  driver: 'redis',
  port: 6379,
  path: 'database number',
  parameters: ['db', 'readFrom'],
} as const;
const postgres = {
  driver: 'postgres',
  port: 5432,
  path: 'database',
  parameters: ['sslmode', 'host', 'port', 'dbname', 'options', 'schema', 'currentSchema'],
} as const;
const mysql = {
  driver: 'mysql',
  port: 3306,
  path: 'database',
  parameters: [...tlsModeParameters, 'socket', 'unix_socket', 'socketPath'],
  flags: ['allowPublicKeyRetrieval'],
} as const;
const etcd = { driver: 'etcd', port: 2379 } as const;
const nats = { driver: 'nats', port: 4222, path: 'bucket' } as const;
const schemes: Readonly<Record<string, Scheme>> = {
  redis,
  rediss: { ...redis, tls: true },
  valkey: redis,
  valkeys: { ...redis, tls: true },
  unix: redis,
  postgres,
  postgresql: postgres,
  mysql,
  mariadb: mysql,
  http: { driver: 'http', port: 80, path: 'path of keys' },
  https: { driver: 'http', port: 443, tls: true, path: 'path of keys' },
  memcached: { driver: 'memcached', port: 11211 },
  etcd,
  etcds: { ...etcd, tls: true },
  nats,
  // The scheme of NATS itself.
  tls: { ...nats, tls: true },
  dynamodb: { driver: 'dynamodb', port: 8000, path: 'table' },
  rkv: { driver: 'rkv', port: 7001 },
};

/** Stores in the load generator, whose place is a file or a folder. */
const embedded: readonly string[] = ['lmdb', 'sqlite', 'leveldb'];
const names = [...Object.keys(schemes), ...embedded];

const pathPattern = /^(\/|\.\.?\/)/;

/** Without the client that frameworks name in it: `jdbc:mysql://host`, `postgresql+psycopg://host`, `mysql2://host`. */
function withoutClient(text: string): string {
  return text
    .trim()
    .replace(/^jdbc:(?=[a-z]+:\D)/i, '')
    .replace(/^(postgres(?:ql)?|mysql|mariadb)\+\w+:/i, '$1:')
    .replace(/^mysql2:\/\//i, 'mysql://')
    .replace(/^redis[+-](?:unix|socket):\/\//i, 'unix://');
}

/** The scheme in lower case, and the rest behind its colon. `redis:6379` has none: that is a host with a port. */
function schemeOf(text: string): [name: string, rest: string] | undefined {
  const [, name = '', rest = ''] = /^([a-z][a-z0-9+.-]*):(.*)$/is.exec(withoutClient(text)) ?? [];
  const isUrl = rest.startsWith('/') || (names.includes(name.toLowerCase()) && !/^\d+$/.test(rest));
  return isUrl ? [name.toLowerCase(), rest] : undefined;
}

/** Whether the text is a URL or a path, and not `host:port`. */
export function isStoreUrl(text: string): boolean {
  return pathPattern.test(text.trim()) || schemeOf(text) !== undefined;
}

/** The built-in driver for the URL; undefined if the text is none, or of a scheme without a driver. */
export function driverOfUrl(text: string): string | undefined {
  const [name = ''] = schemeOf(text) ?? [];
  if (embedded.includes(name)) return name;
  return Object.hasOwn(schemes, name) ? schemes[name]!.driver : undefined;
}

/** The address, or a message that says what is wrong with the URL. */
export function parseStoreUrl(written: string): StoreAddress | string {
  const text = written.trim();
  if (pathPattern.test(text)) return { driver: undefined, host: resolve(text), port: 0, settings: {} };
  const [name = '', rest = ''] = schemeOf(text) ?? [];
  const address = embedded.includes(name)
    ? addressOfFile(name, rest)
    : addressOfServer(name, rest, withoutClient(text));
  return typeof address === 'string' ? `"${withoutPassword(text)}" ${address}` : address;
}

/** The URL with its password left out, for messages. What stands where a port belongs may be one, too. */
export function withoutPassword(text: string): string {
  return text
    .replace(/(\b(?:password|passwd|pwd|pass|token|secret)\s*=\s*)(?:'[^']*'|[^&\s]*)/gi, '$1(not shown)')
    .replace(/(:\/\/[^/@]*?:).*@/s, '$1(not shown)@')
    .replace(/^(?![^/@]*:\/\/)([^/@:]*:).*@/s, '$1(not shown)@')
    .replace(/^((?:nats|tls|rediss?|valkeys?|unix|https?):\/\/)[^/@:]*@/i, '$1(not shown)@')
    .replace(/^([^:/]+:\/\/[^/?#@[\]:]*:)(?!\d*(?:[/?#,]|$)|\(not shown\)).*$/s, '$1(not shown)');
}

/** A message without the passwords of the URLs among `words`, whichever flag they were given to. */
export function withoutPasswordsOf(words: readonly string[], message: string): string {
  const urls = words.flatMap((word) => /[a-z][\w+.-]*:\/\/.*/is.exec(word) ?? []);
  return urls.reduce((text, url) => {
    // From behind the slashes: a URL that was taken for a path has lost one of them.
    const [given, shown] = [url, withoutPassword(url)].map((one) => one.slice(url.indexOf('://') + 2));
    return text.replaceAll(given!, () => shown!);
  }, message);
}

/** `sqlite:shop.db?journalMode=wal`: what stands behind the path are settings. */
function addressOfFile(driver: string, written: string): StoreAddress | string {
  const [, path = '', query = ''] = /^(?:\/\/)?([^?]*)\??(.*)$/s.exec(written) ?? [];
  if (path === '') return `has no path; write for example ${driver}:/var/tmp/benchmark`;
  const settings = Object.fromEntries(
    [...new URLSearchParams(query)].map(([name, value]) => [
      name,
      value === 'true' ? true : value === 'false' ? false : value,
    ]),
  );
  return { driver, host: resolve(path), port: 0, settings };
}

function addressOfServer(name: string, rest: string, text: string): StoreAddress | string {
  const scheme = Object.hasOwn(schemes, name) ? schemes[name] : undefined;
  if (scheme === undefined)
    return `has the scheme ${name}, for which rkv has no driver; it has ${names.join(', ')}, and takes HOST:PORT with --driver`;
  if (name === 'unix') return addressOfSocket(scheme, rest);
  if (!rest.startsWith('//'))
    return `has no // behind the scheme; write for example ${name}://127.0.0.1:${scheme.port}`;
  const url = readUrl(text);
  if (typeof url === 'string') return url;
  // What stands behind the host may be the end of a password.
  const behindHost = url.pathname + url.search + url.hash;
  if (behindHost.includes('@') && (scheme.path !== 'path of keys' || url.username || url.password))
    return 'has an @ behind the host; in a password, @ : / # are written as %40 %3A %2F %23';
  const problem = parameterProblem(url.searchParams, scheme);
  if (problem !== undefined) return problem;
  const place = placeOf(url, scheme);
  if (place === undefined) return `has no host; write for example ${name}://127.0.0.1:${scheme.port}`;
  const behind = settingsOfPath(text, url, scheme);
  if (typeof behind === 'string') return behind;
  const [user, password] = [url.username, url.password].map(decodeURIComponent);
  const settings = {
    // To a web server, they are a part of the path.
    ...(scheme.path === 'path of keys' ? {} : loginIn(url.searchParams)),
    ...(user ? { user } : {}),
    ...(password ? { password } : {}),
    ...behind,
    ...flagsOf(url.searchParams, scheme),
    ...tlsOf(url.searchParams, scheme.tls === true),
  };
  return { driver: scheme.driver, ...place, settings };
}

/** `unix:/run/redis.sock?db=1`, also with two slashes before the path, and a login behind these. */
function addressOfSocket({ driver }: Scheme, rest: string): StoreAddress | string {
  const [, user, password, path = '', query = ''] =
    /^(?:\/\/(?:([^/:]*)(?::(.*))?@(?=\/))?)?([^?]*)\??(.*)$/s.exec(rest) ?? [];
  if (path === '') return 'has no path; write for example unix:/run/redis.sock';
  const parameters = new URLSearchParams(query);
  const database = databaseNumber(parameters.get('db') ?? '');
  if (typeof database === 'string') return database;
  const login = Object.entries({ user, password }).flatMap(([name, text]) =>
    text ? [[name, decoded(text) ?? text]] : [],
  );
  const settings = { ...loginIn(parameters), ...Object.fromEntries(login), ...database };
  return { driver, host: resolve(decoded(path) ?? path), port: 0, settings };
}

/** `?user=app&password=secret`, as libpq, JDBC and redis-py take them. */
function loginIn(parameters: URLSearchParams): Settings {
  const [user, password] = [firstOf(parameters, ['user', 'username']), parameters.get('password')];
  return { ...(user ? { user } : {}), ...(password ? { password } : {}) };
}

const ports = 'ports are 1 to 65535';

/** The URL, or what is wrong with it. */
function readUrl(text: string): URL | string {
  const [whole = '', authority = ''] = /^[^:]+:\/\/([^/?#]*)/.exec(text) ?? [];
  if (URL.canParse(text) && !authority.endsWith(':')) {
    const url = new URL(text);
    if (url.port === '0') return `has the port 0; ${ports}`;
    if (decoded(`${url.username}${url.password}`) === undefined)
      return 'has a % that begins no code; a % itself is written as %25';
    return url;
  }
  const port = /:([^:\]]*)$/.exec(authority.slice(authority.lastIndexOf('@') + 1))?.[1];
  if (port === undefined || text.slice(whole.length).includes('@'))
    return 'is not a URL; letters such as @ : / # in a password are written as %40 %3A %2F %23';
  return /^\d+$/.test(port) ? `has the port ${port}; ${ports}` : `has a port that is no number; ${ports}`;
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

const switches = ['true', 'false', '1', '0', ''];

/**
 * What is wrong with the parameters. Those of an application that mean nothing here may stay, unless they look like a known
 * one: `sslmod=require` must not connect without TLS.
 */
function parameterProblem(
  parameters: URLSearchParams,
  { path, parameters: own = [], flags = [] }: Scheme,
): string | undefined {
  // To a web server, they are a part of the path.
  if (path === 'path of keys') return undefined;
  const known = [...tlsSwitches, ...own, ...flags];
  for (const [name, value] of parameters) {
    const nearest = known.includes(name) ? undefined : nearestName(name, known);
    if (nearest !== undefined) return `has the parameter ${name}; did you mean ${nearest}?`;
    if (tlsModeParameters.includes(name) && !tlsModes.includes(value.toLowerCase()))
      return `has the ${name} "${value}"; write require, verify-full or disable`;
    if ([...tlsSwitches, ...flags].includes(name) && !switches.includes(value.toLowerCase()))
      return `has ${name}=${value}; write ${name}=true or ${name}=false`;
  }
  return undefined;
}

function flagsOf(parameters: URLSearchParams, { flags = [] }: Scheme): Settings {
  const given = [...parameters].filter(([name]) => flags.includes(name));
  return Object.fromEntries(given.map(([name, value]) => [name, isOn(value)]));
}

function placeOf(url: URL, { driver, port: usual }: Scheme): { host: string; port: number } | undefined {
  const { searchParams: parameters } = url;
  // As for libpq, what the URL leaves out comes from its variables.
  const { PGHOST, PGPORT } = driver === 'postgres' ? process.env : {};
  const port = Number(url.port || parameters.get('port') || PGPORT) || usual;
  // libpq also takes a path in place of the host, with %2F for each slash.
  const inHost = /^%2F/i.test(url.hostname) ? decoded(url.hostname) : undefined;
  const named =
    driver === 'http'
      ? null
      : (firstOf(parameters, ['host', 'socket', 'unix_socket', 'socketPath']) ??
        inHost ??
        (url.hostname === '' ? PGHOST : undefined));
  // PostgreSQL names the folder of its sockets, and the port completes the name; the others name the socket.
  if (named?.startsWith('/')) return { host: named, port: driver === 'postgres' ? port : 0 };
  const host = url.hostname.replace(/^\[|\]$/g, '') || named;
  return host ? { host, port } : undefined;
}

function settingsOfPath(text: string, url: URL, { path, driver }: Scheme): Settings | string {
  if (path === 'path of keys') return pathOfKeys(text);
  const first = decoded(url.pathname.replace(/^\//, ''));
  if (first === undefined) return 'has a % that begins no code; a % itself is written as %25';
  if (path === 'database number') {
    const database = databaseNumber(first || (url.searchParams.get('db') ?? ''));
    const readFrom = url.searchParams.get('readFrom');
    return typeof database === 'string' || readFrom === null ? database : { ...database, readFrom };
  }
  if (path === 'database') {
    const [database, table] = [url.searchParams.get('dbname') || first, url.searchParams.get('table')];
    const options = driver === 'postgres' ? sessionOptions(url.searchParams) : '';
    return {
      ...(database ? { database } : {}),
      ...(table ? { table } : {}),
      ...(options ? { options } : {}),
    };
  }
  if (first === '') return {};
  return path === undefined ? 'has a path, which means nothing to this store' : { [path]: first };
}

/** libpq's `options`, and the schema of Prisma or JDBC: without them, the same statement may find another table. */
function sessionOptions(parameters: URLSearchParams): string {
  const schema = firstOf(parameters, ['schema', 'currentSchema']);
  // Prisma's is one name, whose capitals count; JDBC's is a search path.
  const path = schema && parameters.has('schema') ? `"${schema.replaceAll('"', '""')}"` : schema;
  // `public` is searched anyway, and a pooler may refuse any option.
  const searchPath = path && schema !== 'public' && `-c search_path=${path.replace(/[\\\s]/g, '\\$&')}`;
  return [parameters.get('options'), searchPath].filter(Boolean).join(' ');
}

/** As it is written, since a URL would encode the braces of {key}. */
function pathOfKeys(text: string): Settings | string {
  const written = /^[^:]+:\/\/[^/?#]*([^#]*)/.exec(text)?.[1] ?? '';
  const [other] = /\{(?!key\})[^}]*\}/.exec(written) ?? [];
  if (other !== undefined) return `has ${other}, which is no placeholder; the key stands where {key} is`;
  if (written.includes('{key}')) return { path: written };
  if (written.includes('?')) return 'does not say where the key stands; write {key} there';
  return written === '' || written === '/' ? {} : { path: `${written.replace(/\/$/, '')}/{key}` };
}

function databaseNumber(text: string): Settings | string {
  if (text === '') return {};
  return /^\d{1,4}$/.test(text)
    ? { database: Number(text) }
    : `names the database "${text}"; write a number, such as 2`;
}
