// Allowlists of HTTP statuses and socket errors that prove a request had no effect. Any other failure may have had one.

/**
 * Statuses that reject a request before it is processed (RFC 9110, section 15.5, and RFC 6585). 408, 409, 422, 429 and 499
 * are not listed, because servers and proxies also send them after a write was applied or forwarded.
 */
const definiteStatuses = new Set([
  400, 401, 403, 404, 405, 407, 410, 411, 412, 413, 414, 415, 417, 421, 426, 428, 431,
]);

export function isDefiniteStatus(status: number): boolean {
  return definiteStatuses.has(status);
}

/**
 * Whether a socket error happened before the connection was established. The error code is not enough to
 * decide this, because EHOSTUNREACH also occurs on established connections.
 */
export function isConnectError(error: unknown): boolean {
  // Node.js reports an AggregateError when every address of a host name fails.
  if (error instanceof AggregateError) return error.errors.every(isConnectError);
  const { code, syscall } = error as NodeJS.ErrnoException;
  return syscall === 'connect' || syscall === 'getaddrinfo' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
