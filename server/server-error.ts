import { RkvError } from '../platform/rkv-error.js';

export type ServerErrorCode =
  | 'port-in-use'
  | 'bad-address'
  | 'bad-members'
  | 'bad-quorum'
  | 'bad-data'
  | 'bad-users'
  | 'bad-limit'
  | 'bad-config'
  | 'bad-secret'
  | 'bad-tls'
  | 'untrusted'
  | 'unprotected'
  | 'not-ready'
  | 'process-died'
  | 'refused'
  | 'disconnected'
  | 'error-reply'
  | 'timeout';

/**
 * An error from starting or talking to a server, usually one that the user can fix. The CLI prints its
 * message without a stack trace, so the message says what is wrong and what to do.
 *
 * @example
 * try {
 *   await client.put('key', 'value');
 * } catch (error) {
 *   if (error instanceof ServerError && error.definite) console.log('Not written, so it is safe to retry');
 * }
 */
export class ServerError extends RkvError {
  override readonly name = 'ServerError';
  readonly code: ServerErrorCode;
  /** True if the failed request definitely had no effect. */
  readonly definite: boolean;

  constructor(code: ServerErrorCode, message: string, options: ErrorOptions & { definite?: boolean } = {}) {
    super(message, options);
    this.code = code;
    this.definite = options.definite ?? false;
  }
}

/** Creates an error for something that was rejected before it had any effect, such as invalid input. */
export function definiteError(code: ServerErrorCode, message: string, cause?: unknown): ServerError {
  return new ServerError(code, message, { definite: true, cause });
}
