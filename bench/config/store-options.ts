// A driver's options from the URL of its store, and from the layers of a configuration.
import type { Driver } from '../driver.js';
import type { BenchConfig } from '../schema.js';
import { isStoreUrl, parseStoreUrl } from './store-url.js';

type Options = Readonly<Record<string, unknown>>;

/** The drivers that take a name without a password for a secret, and where else their password may be. */
const passwordVariables: Readonly<Record<string, string>> = {
  redis: 'REDISCLI_AUTH',
  nats: 'NATS_PASSWORD',
  http: 'RKV_PASSWORD',
};

/**
 * The settings of the URL with the `given` ones over them. The one word of `redis://secret@host`, `nats://token@host` or
 * `https://token@host` is a secret. It becomes a setting for one, since results keep the name of a user, and errors show it.
 */
export function mergedOptions(
  { name: driver, logsIn }: Driver,
  ofUrl: Options,
  given: Options,
): Record<string, unknown> {
  const options = { ...ofUrl, ...given };
  const { user, ...others } = options;
  const variable = Object.hasOwn(passwordVariables, driver) ? passwordVariables[driver] : undefined;
  if (logsIn !== true || variable === undefined || user === undefined) return options;
  const hasPassword = 'password' in others || 'passwordFile' in others || Boolean(process.env[variable]);
  // The nats tool also takes --user alone for a token.
  const isSecret = !hasPassword && (driver === 'nats' || given.user === undefined);
  if (!isSecret) return options;
  if (driver !== 'http') return { ...others, password: user };
  // As curl sends it: a user with an empty password.
  const authorization = `Basic ${Buffer.from(`${user}:`).toString('base64')}`;
  return { ...others, headers: { authorization, ...(others.headers as object | undefined) } };
}

type OptionLayer = Pick<Partial<BenchConfig>, 'driverOptions' | 'login'>;

/** The options of earlier layers, without those that the URL of a later layer sets. */
export function belowUrl(
  { driverOptions, login }: OptionLayer,
  [first = '']: readonly string[],
): OptionLayer {
  const address = isStoreUrl(first) ? parseStoreUrl(first) : undefined;
  if (typeof address !== 'object') return {};
  const named = Object.keys(address.settings);
  const replaced = named.includes('password') ? [...named, 'passwordFile'] : named;
  return {
    ...(driverOptions && { driverOptions: without(driverOptions, replaced) }),
    ...(login && { login: without(login, replaced) }),
  };
}

/** The options of an earlier run, without those that a URL replaces: login, TLS, database and path. */
export function withoutAddress(options: Options): Record<string, unknown> {
  return without(options, ['user', 'passwordFile', 'tls', 'database', 'options', 'path']);
}

function without(options: Options, names: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => !names.includes(name)));
}
