// The login in the URL of an HTTP service, `https://user:password@host/metrics`. Clients of HTTP do not send it by themselves,
// and the URL stands in messages and results, so it is taken out.

export interface HttpAddress {
  /** As it was written, if there is no login in it. */
  readonly url: string;
  /** What the login becomes. */
  readonly headers: Readonly<Record<string, string>>;
}

export function withoutHttpLogin(given: string): HttpAddress {
  const url = new URL(given);
  const login = [url.username, url.password].map(decoded).join(':');
  if (login === ':') return { url: given, headers: {} };
  url.username = '';
  url.password = '';
  return {
    url: url.href,
    headers: { authorization: `Basic ${Buffer.from(login).toString('base64')}` },
  };
}

/** A password may have a % that begins no escape. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
