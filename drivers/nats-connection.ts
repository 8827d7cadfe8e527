// Connects to NATS servers, for the nats driver and for agents: their greeting, logins and TLS. What is not given comes from
// the environment variables of the `nats` tool.
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import type { NatsConnection, NodeConnectionOptions, TlsOptions } from '@nats-io/transport-node';
import { decodeText, TextEncodingError } from '../platform/decode-text.js';
import type { SecureOptions } from './wire/login.js';

export interface NatsServers extends Omit<NodeConnectionOptions, 'user' | 'pass' | 'tls'> {
  /** `host:port`, with IPv6 in brackets; tried one after the other. */
  readonly servers: string[];
  /** How long to wait for a greeting, and for the login. */
  readonly timeout: number;
  /** A name without a password is a token, as in the `nats` tool. */
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  /** Undefined: without TLS, unless the environment names certificates. */
  readonly secure?: SecureOptions | undefined;
}

/** Rejects with an error for people, whose message does not name the server. */
export async function openNatsConnection({
  secure,
  user,
  pass,
  ...options
}: NatsServers): Promise<NatsConnection> {
  const nats = await import('@nats-io/transport-node');
  await Promise.any(options.servers.map((server) => untilGreeted(server, options.timeout))).catch(
    ({ errors: [first] }: AggregateError) => {
      throw first;
    },
  );
  const tls = tlsOptions(options.servers, secure);
  try {
    return await nats.connect({ ...options, ...(await loginOptions({ user, pass }, nats)), ...tls });
  } catch (error) {
    const { message } = error as Error;
    // A server that requires a certificate reports it after the handshake, when the client no longer reads.
    if (message !== 'timeout' || process.env.NATS_CERT || secure?.cert !== undefined) throw error;
    throw new Error(`${message}; if the server requires a certificate, set NATS_CERT and NATS_KEY`);
  }
}

const portDefault = 4222;

/**
 * Checks that a NATS server is at `host`, which may have a port. Without this check, the client would keep a silent
 * connection open, and with it the process. Rejects with an Error for people.
 */
export function untilGreeted(host: string, timeoutMs: number): Promise<void> {
  const { hostname, port } = new URL(`nats://${host}`);
  return new Promise((resolve, reject) => {
    const socket = connect(Number(port) || portDefault, hostname.replace(/^\[|\]$/g, ''));
    const end = (problem?: string): void => {
      socket.destroy();
      if (problem === undefined) resolve();
      else reject(new Error(problem));
    };
    socket.setTimeout(timeoutMs, () => end(`no greeting within ${timeoutMs / 1000} s; is it a NATS server?`));
    socket.once('data', (data) =>
      end(data.toString('latin1', 0, 5) === 'INFO ' ? undefined : 'it is not a NATS server'),
    );
    socket.once('close', () => end('the connection was closed; is it a NATS server?'));
    socket.once('error', ({ code, message }: NodeJS.ErrnoException) =>
      end(
        code === 'ECONNREFUSED'
          ? 'the connection was refused; start nats-server there, or check the address'
          : message,
      ),
    );
  });
}

async function loginOptions(
  given: { user: string | undefined; pass: string | undefined },
  nats: typeof import('@nats-io/transport-node'),
): Promise<Partial<NodeConnectionOptions>> {
  const { NATS_USER, NATS_PASSWORD, NATS_CREDS, NATS_NKEY } = process.env;
  const hasOwn = given.user !== undefined || given.pass !== undefined;
  if (NATS_CREDS && !hasOwn)
    return {
      authenticator: nats.credsAuthenticator(Buffer.from(await readLoginFile('NATS_CREDS', NATS_CREDS))),
    };
  if (NATS_NKEY && !hasOwn) {
    const seed = nkeySeedOf(await readLoginFile('NATS_NKEY', NATS_NKEY));
    if (seed === undefined)
      throw new Error(
        `the file ${NATS_NKEY} of NATS_NKEY has no seed, a line that begins with SU; create one with nk -gen user`,
      );
    return { authenticator: nats.nkeyAuthenticator(Buffer.from(seed)) };
  }
  const user = given.user ?? (NATS_USER || undefined);
  const pass = given.pass ?? (NATS_PASSWORD || undefined);
  if (user !== undefined && pass !== undefined) return { user, pass };
  const token = user ?? given.pass;
  return token === undefined ? {} : { token };
}

async function readLoginFile(variable: string, path: string): Promise<string> {
  try {
    return decodeText(await readFile(path));
  } catch (error) {
    const { message } = error as Error;
    const problem = error instanceof TextEncodingError ? message : `cannot be read: ${message}`;
    throw new Error(`the file ${path} of ${variable} ${problem}`);
  }
}

/** The seed alone, beside the public key, or between lines of dashes, as the tools of NATS write it. */
export function nkeySeedOf(text: string): string | undefined {
  return /\bS[A-Z][A-Z2-7]{56}\b/.exec(text)?.[0];
}

function tlsOptions(
  servers: readonly string[],
  secure: SecureOptions | undefined,
): Partial<NodeConnectionOptions> {
  const { NATS_CA, NATS_CERT, NATS_KEY } = process.env;
  if (secure === undefined && !NATS_CA && !NATS_CERT) return {};
  const { ca, cert, key, serverName } = secure ?? {};
  const hosts = servers.map((server) => new URL(`nats://${server}`).hostname.replace(/^\[|\]$/g, ''));
  const names = serverName === undefined ? hosts : [serverName];
  const tls: TlsOptions & Pick<ConnectionOptions, 'checkServerIdentity'> = {
    ...(ca ? { ca: ca.toString() } : NATS_CA ? { caFile: NATS_CA } : {}),
    ...(cert ? { cert: cert.toString() } : NATS_CERT ? { certFile: NATS_CERT } : {}),
    ...(key ? { key: key.toString() } : NATS_KEY ? { keyFile: NATS_KEY } : {}),
    // For a server that is given by IP address, the client would look for "localhost" in the certificate.
    checkServerIdentity: (_, certificate) => {
      const problems = names.map((name) => checkServerIdentity(name, certificate));
      return problems.includes(undefined) ? undefined : problems[0];
    },
  };
  return { tls };
}
