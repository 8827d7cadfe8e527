// Reads a driver's credentials and TLS settings. The password comes from a file, an environment variable or
// the store's URL, and is never written to results.
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import * as z from 'zod';
import { decodeMarked, decodeSecret, TextEncodingError } from '../../platform/decode-text.js';

const file = z.string().min(1);
/**
 * Either a boolean or the paths of PEM files. `serverName` is the name to expect in the server's certificate,
 * and defaults to the host.
 */
const tlsSetting = z.union([
  z.boolean(),
  z
    .strictObject({
      ca: file.optional(),
      cert: file.optional(),
      key: file.optional(),
      serverName: z.string().min(1).optional(),
    })
    .refine(
      ({ cert, key }) => (cert === undefined) === (key === undefined),
      'cert and key must be set together; pass both --tls-cert and --tls-key',
    ),
]);

/** The `driverOptions` of drivers that support authentication. */
export const loginSettings = z.strictObject({
  user: z.string().min(1).optional(),
  password: z.string().optional(),
  passwordFile: file.optional(),
  tls: tlsSetting.optional(),
});

export interface Login {
  /** Omitted for the server's default user. */
  readonly user?: string;
  readonly password: string;
}

export interface SecureOptions {
  readonly ca?: Buffer | undefined;
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
  readonly serverName?: string | undefined;
}

/**
 * Returns the credentials from the settings, falling back to the environment `variables`, or undefined if
 * there is no password. Rejects if a user has no password, or if the password file cannot be read.
 */
export async function loginOf(
  settings: z.output<typeof loginSettings>,
  variables: { readonly user?: string; readonly password: string },
  fileHint = 'pass --password-file',
): Promise<Login | undefined> {
  const user = settings.user ?? variableOf(variables.user);
  const password =
    settings.passwordFile === undefined
      ? (settings.password ?? variableOf(variables.password))
      : await readPasswordFile(settings.passwordFile);
  if (password !== undefined) return user === undefined ? { password } : { user, password };
  if (settings.user === undefined) return undefined;
  const hint = `set ${variables.password}, or ${fileHint}`;
  throw new Error(`the user ${settings.user} needs a password; ${hint}`);
}

function variableOf(name: string | undefined): string | undefined {
  const value = name === undefined ? undefined : process.env[name];
  return value === '' ? undefined : value;
}

async function readPasswordFile(path: string): Promise<string> {
  const bytes = await readFile(path).catch((error: Error) => {
    throw new Error(`the password file ${path} cannot be read: ${error.message}`);
  });
  const password = decoded(`the password file ${path}`, () => decodeSecret(bytes));
  if (password === '') throw new Error(`the password file ${path} is empty; write the password into it`);
  return password;
}

/** Loads the TLS files, or returns undefined if TLS is off. Rejects if a file is unusable. */
export async function secureOptionsOf(
  setting: z.output<typeof tlsSetting> | undefined,
): Promise<SecureOptions | undefined> {
  if (setting === undefined || setting === false) return undefined;
  if (setting === true) return {};
  const { ca, cert, key, serverName } = setting;
  const files = {
    ca: await readTlsFile('ca', ca),
    cert: await readTlsFile('cert', cert),
    key: await readTlsFile('key', key),
  };
  try {
    if (cert !== undefined) createSecureContext(files);
  } catch (error) {
    const { reason, message } = error as Error & { reason?: string };
    throw new Error(
      `the certificate ${cert} and the key ${key} cannot be used (${reason ?? message}); pass the key of that certificate, without a passphrase`,
    );
  }
  return { ...files, serverName };
}

async function readTlsFile(
  setting: 'ca' | 'cert' | 'key',
  path: string | undefined,
): Promise<Buffer | undefined> {
  if (path === undefined) return undefined;
  const bytes = await readFile(path).catch((error: Error) => {
    throw new Error(`the file ${path} of tls.${setting} cannot be read: ${error.message}`);
  });
  // Removes any byte order mark, because OpenSSL does not recognize a certificate that follows one.
  const text = decoded(`the file ${path} of tls.${setting}`, () => decodeMarked(bytes));
  const kind = setting === 'key' ? 'PRIVATE KEY' : 'CERTIFICATE';
  if (text.includes(`${kind}-----`)) return text;
  throw new Error(
    `the file ${path} of tls.${setting} has no ${kind.toLowerCase()} in PEM format; pass a file with a line like -----BEGIN ${kind}-----`,
  );
}

function decoded<T>(file: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw error instanceof TextEncodingError ? new Error(`${file} ${error.message}`) : error;
  }
}

/**
 * Returns the TLS options that set the expected server name. An IP address is checked against the
 * certificate, but must not be sent in the Server Name Indication (SNI).
 */
export function serverNameOf(
  host: string,
  { serverName = host }: SecureOptions,
): { servername?: string; checkServerIdentity: typeof checkServerIdentity } {
  return {
    ...(isIP(serverName) === 0 && { servername: serverName }),
    // The check is explicit, because the socket may lead to a fault proxy, and libraries replace `servername`.
    checkServerIdentity: (_, certificate) => checkServerIdentity(serverName, certificate),
  };
}
