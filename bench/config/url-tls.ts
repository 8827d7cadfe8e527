// What the parameters of a URL say about TLS, in the spellings of libpq, MySQL's clients, JDBC, Prisma and redis-py.

export const tlsModes = [
  ...['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  ...['disabled', 'preferred', 'required', 'verify_ca', 'verify_identity'],
];
export const tlsModeParameters = ['sslmode', 'ssl-mode', 'sslMode'];
/** Parameters that are true or false. */
export const tlsSwitches = ['tls', 'ssl', 'useSSL'];

const fileParameters = {
  ca: ['sslrootcert', 'ssl-ca', 'ssl_ca', 'ssl_ca_certs'],
  cert: ['sslcert', 'ssl-cert', 'ssl_cert', 'ssl_certfile'],
  key: ['sslkey', 'ssl-key', 'ssl_key', 'ssl_keyfile'],
};

/** The setting `tls`, if the URL asks for it. `isOfScheme`: as `rediss://` does. */
export function tlsOf(
  parameters: URLSearchParams,
  isOfScheme: boolean,
): { tls?: boolean | Record<string, string> } {
  const files = filesOf(parameters);
  const hasFiles = Object.keys(files).length > 0;
  const mode = firstOf(parameters, tlsModeParameters);
  const flag = firstOf(parameters, tlsSwitches);
  // `allow` and `prefer` leave the choice to the server, so they do not ask for TLS.
  const isWanted = /^(?!disable|allow|prefer)./i.test(mode ?? '') || isOn(flag ?? 'false');
  const isImplied = mode === null && flag === null && (hasFiles || parameters.has('sslaccept'));
  // An explicit false wins over PGSSLMODE.
  if (mode === 'disable' && !isOfScheme && !isWanted) return { tls: false };
  return isOfScheme || isWanted || isImplied ? { tls: hasFiles ? files : true } : {};
}

function filesOf(parameters: URLSearchParams): Record<string, string> {
  const [ca, cert, key] = Object.values(fileParameters).map((names) => firstOf(parameters, names));
  // To libpq, `system` stands for the authorities of the machine.
  return { ...(ca && ca !== 'system' ? { ca } : {}), ...(cert && key ? { cert, key } : {}) };
}

export function isOn(value: string): boolean {
  return /^(true|1|)$/i.test(value);
}

export function firstOf(parameters: URLSearchParams, given: readonly string[]): string | null {
  const name = given.find((one) => parameters.has(one));
  return name === undefined ? null : parameters.get(name);
}
