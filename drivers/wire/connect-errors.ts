// Why a server cannot be used, in the same words for every driver: the place, the reason, and what to do.
import { machineLimitMessage } from '../../platform/machine-limits.js';
import { openSslCause } from '../../platform/tls-failure.js';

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
  const hint = 'start the store, or name another one with --endpoint HOST:PORT';
  return (
    tlsMessage(endpoint, reason) ??
    machineLimitMessage(place, reason) ??
    `cannot connect to ${place} (${reason}); ${hint}`
  );
}

export const clientCertificateHint =
  'name a client certificate that it trusts with --tls-cert FILE and --tls-key FILE';

/** Undefined when `reason` is not about TLS. */
export function tlsMessage(endpoint: Endpoint, reason: string): string | undefined {
  const place = placeOf(endpoint);
  const ofOpenSsl = openSslCause(reason);
  const cause = ofOpenSsl ?? reason;
  const leaveOut = 'leave out --tls, or what asks for it in the URL or in a variable';
  if (/does not support '?(SSL|secure connection|TLS)/i.test(cause))
    return `${place} has no TLS (${cause}); ${leaveOut}`;
  if (/wrong version number|packet length too long/.test(cause))
    return `${place} does not answer in TLS; ${leaveOut}`;
  // An alert comes from the server, so it is about the certificate of the client.
  if (/alert .*(certificate|unknown ca)/.test(cause))
    return `${place} refuses the client (${cause}); ${clientCertificateHint}`;
  if (/does not match certificate/.test(cause))
    return `the certificate of ${place} is not trusted (${cause}); connect by a name that it has, or give that with --tls-server-name`;
  if (/certificate (has expired|is not yet valid)/.test(cause))
    return `the certificate of ${place} is not trusted (${cause}); renew it, or check the clock of this machine`;
  if (/certificate/i.test(cause))
    return `the certificate of ${place} is not trusted (${cause}); name its authority with --tls-ca FILE`;
  if (ofOpenSsl === undefined) return undefined;
  return `the TLS handshake with ${place} fails (${cause}); check that it has TLS 1.2 or later, or ${clientCertificateHint}`;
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
