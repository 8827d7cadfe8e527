// Why a server cannot be used, in the same words for every driver: the place, the reason, and what to do.
import { machineLimitMessage } from '../../server/machine-limits.js';

interface Endpoint {
  /** Or the path of a unix socket. */
  readonly host: string;
  readonly port: number;
}

/** An endpoint as `--endpoint` takes it. */
export function placeOf({ host, port }: Endpoint): string {
  if (host.startsWith('/')) return host;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** No connection came about; `reason` is that of the socket or of TLS. */
export function unreachableMessage(endpoint: Endpoint, reason: string): string {
  const place = placeOf(endpoint);
  if (/certificate/i.test(reason))
    return `the certificate of ${place} is not trusted (${reason}); name its authority with --tls-ca FILE`;
  const leaveOut = 'leave out --tls, or what asks for it in the URL or in a variable';
  if (/does not support '?(SSL|secure connection|TLS)/i.test(reason))
    return `${place} has no TLS (${reason}); ${leaveOut}`;
  // OpenSSL's own words are several lines about its source code.
  if (/wrong version number|packet length too long/.test(reason))
    return `${place} does not answer in TLS; ${leaveOut}`;
  const hint = 'start the store, or name another one with --endpoint HOST:PORT';
  return machineLimitMessage(place, reason) ?? `cannot connect to ${place} (${reason}); ${hint}`;
}

/** Something listens there, so nobody has to start it. `does` is `sends no reply within 5 s` or the like. */
export function silenceMessage(
  endpoint: Endpoint,
  does: string,
  server: string,
  hints: readonly string[] = [],
): string {
  const check = `check that it is ${server} and works, or name another store with --endpoint HOST:PORT`;
  return [`${placeOf(endpoint)} accepts the connection, but ${does}`, ...hints, check].join('; ');
}

/** What answers there speaks another protocol. */
export function foreignMessage(endpoint: Endpoint, server: string, reason?: string): string {
  const why = reason === undefined ? '' : `: ${reason}`;
  return `${placeOf(endpoint)} does not answer as ${server} does${why}; name the store with --endpoint HOST:PORT`;
}
