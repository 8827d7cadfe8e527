// `redis://secret@host`, `nats://token@host`, `https://token@host`: one word before the @ is a secret there. It must become
// a setting for one, since results keep the name of a user, and errors show it.

type Options = Readonly<Record<string, unknown>>;

/** By driver: the variable with which that word is a user after all. */
const passwordVariables: Readonly<Record<string, string>> = {
  redis: 'REDISCLI_AUTH',
  nats: 'NATS_PASSWORD',
  http: 'RKV_PASSWORD',
};

/** The settings of the URL with the `given` ones over them. */
export function mergedOptions(driver: string, ofUrl: Options, given: Options): Record<string, unknown> {
  const options = { ...ofUrl, ...given };
  const { user, ...others } = options;
  const variable = Object.hasOwn(passwordVariables, driver) ? passwordVariables[driver] : undefined;
  if (variable === undefined || user === undefined) return options;
  const hasPassword = 'password' in others || 'passwordFile' in others || Boolean(process.env[variable]);
  // The nats tool also takes --user alone for a token.
  const isSecret = !hasPassword && (driver === 'nats' || given.user === undefined);
  if (!isSecret) return options;
  if (driver !== 'http') return { ...others, password: user };
  // As curl sends it: a user with an empty password.
  const authorization = `Basic ${Buffer.from(`${user}:`).toString('base64')}`;
  return { ...others, headers: { authorization, ...(others.headers as object | undefined) } };
}
