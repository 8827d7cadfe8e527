// Where pgbench connects, as libpq reads it: the database's place on the command line may hold a name, a URL, or
// `host=db port=5433 dbname=shop`. What it says there wins over the flags.

/** By libpq's keywords: `host`, `port`, `dbname`, `user`, `password`, `sslmode` and others. */
export type ConnectionParameters = Readonly<Record<string, string>>;

/** The parameters, or a message that says what is wrong. It never shows the text, which may have a password. */
export function connectionParameters(text: string): ConnectionParameters | string {
  if (/^postgres(?:ql)?:\/\//.test(text)) return parametersOfUrl(text);
  return text.includes('=') ? parametersOfPairs(text) : { dbname: text };
}

function parametersOfPairs(text: string): ConnectionParameters | string {
  const pair = /\s*(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|(?!')((?:\\.|[^\s\\])*))/sy;
  const pairs: [string, string][] = [];
  let end = 0;
  for (let found = pair.exec(text); found !== null; found = pair.exec(text)) {
    pairs.push([found[1]!, (found[2] ?? found[3]!).replace(/\\(.)/gs, '$1')]);
    end = pair.lastIndex;
  }
  if (text.slice(end).trim() === '') return Object.fromEntries(pairs);
  return `the connection string cannot be read behind character ${end}; write for example "host=db dbname=shop"`;
}

const url =
  /^\w+:\/\/(?:([^:@/]*)(?::([^@/]*))?@)?(?:\[([^\]]*)\]|([^:/?@]*))(?::([^/?@]*))?(?:\/([^?@]*))?(?:\?(.*))?$/s;

function parametersOfUrl(text: string): ConnectionParameters | string {
  const wrong = 'the URL cannot be read; in a password, @ : / % are written as %40 %3A %2F %25';
  const found = url.exec(text);
  if (found === null) return wrong;
  const [, user, password, address, name, port, dbname, query = ''] = found;
  const parts = [
    ...Object.entries({ user, password, host: address ?? name, port, dbname }),
    ...query.split('&').map((one) => one.split(/=(.*)/s)),
  ];
  try {
    return Object.fromEntries(
      parts.flatMap(([key, value]) => (value ? [[key, decodeURIComponent(value)]] : [])),
    );
  } catch {
    return wrong;
  }
}
