// HTTP requests of one worker, on one connection: sends them, and classifies failures as definite or indefinite. What a
// status means for an operation is left to the driver. Bodies are whole buffers.
import { Pool } from 'undici';
import type { DriverOptions, Outcome } from '../bench/driver.js';
import { withMachineLimit } from '../platform/machine-limits.js';
import { endpointOf, pauseBeforeReconnect } from './key-value.js';
import { type SecureOptions, serverNameOf } from './wire/login.js';

interface HttpRequest {
  method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  path: string;
  headers?: Record<string, string> | undefined;
  body?: Buffer | string | undefined;
}

interface HttpResponse {
  status: number;
  body: Buffer;
}

export type Failed = Extract<Outcome, { kind: 'failed' }>;

export class HttpPool {
  readonly #pool: Pool;

  /** Without `secure`, the connection is not encrypted. */
  constructor(workerId: number, options: DriverOptions, secure?: SecureOptions) {
    const { host, port } = endpointOf(workerId, options);
    const name = host.includes(':') ? `[${host}]` : host;
    const { ca, cert, key } = secure ?? {};
    this.#pool = new Pool(`${secure === undefined ? 'http' : 'https'}://${name}:${port}`, {
      ...(secure === undefined ? {} : { connect: { ca, cert, key, ...serverNameOf(host, secure) } }),
      connections: 1,
      headersTimeout: options.timeoutMs,
      bodyTimeout: options.timeoutMs,
    });
  }

  /** The response, whatever its status; a failure when there is none. */
  async request({ method, path, headers, body }: HttpRequest): Promise<HttpResponse | Failed> {
    try {
      const response = await this.#pool.request({
        method,
        path,
        ...(headers === undefined ? {} : { headers }),
        ...(body === undefined ? {} : { body }),
      });
      return { status: response.statusCode, body: Buffer.from(await response.body.arrayBuffer()) };
    } catch (error) {
      const { code = 'http', message } = error as NodeJS.ErrnoException;
      const definite = neverSent.has(code);
      if (definite) await pauseBeforeReconnect();
      return { kind: 'failed', code, definite, message: withMachineLimit(message) };
    }
  }

  async close(): Promise<void> {
    await this.#pool.destroy();
  }
}

/** Error codes after which the request certainly did not reach the server. */
const neverSent = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
  'EMFILE',
  'ENFILE',
  'EADDRNOTAVAIL',
]);

/** The failure of a status other than success. With 4xx the server refused the request; 5xx leaves its effect open. */
export function failedStatus({ status, body }: HttpResponse): Failed {
  const text = body.toString('utf8', 0, 200).trim();
  const message = text === '' ? `status ${status}` : `status ${status}: ${text}`;
  return { kind: 'failed', code: `http_${status}`, definite: status >= 400 && status < 500, message };
}
