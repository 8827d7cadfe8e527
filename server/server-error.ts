/**
 * The error of starting or reaching a server: something that the user can correct. The command line prints its message
 * without a stack trace, so the message says what was given, what is right and what to do.
 */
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

export class ServerError extends RkvError {
  override readonly name = 'ServerError';
  readonly code: ServerErrorCode;
  /** Whether the request that failed certainly had no effect. */
  readonly definite: boolean;

  constructor(code: ServerErrorCode, message: string, options: ErrorOptions & { definite?: boolean } = {}) {
    super(message, options);
    this.code = code;
    this.definite = options.definite ?? false;
  }
}

/** The error of something that was refused before it had any effect, as wrong input is. */
export function definiteError(code: ServerErrorCode, message: string, cause?: unknown): ServerError {
  return new ServerError(code, message, { definite: true, cause });
}
