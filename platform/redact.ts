// Redacts credentials in commands, URLs, headers and messages before they are stored, because results are
// shared and archived. Text that merely looks like a secret is redacted too. Placeholders such as `{key}` are
// kept, because a replay needs them.

export const redactedMarker = '(not kept)';

/** Suffixes that mark a header, flag, variable, option or query parameter as secret. */
const names =
  'pass(?:word|wd|phrase|code)?|pwd|secret|token|jwt|credentials?|cookie|signature|sig|auth(?:orization)?|session[-_]?id|(?:api|app|application|auth|access|account|license|master|private|secret|subscription)[-_]?key|\\bx-[\\w-]{0,60}key';
const secretName = new RegExp(`(?:${names})$`, 'i');

/** Excludes placeholders such as `{value}` and key templates such as `auth:user:{key}`. */
const noPlaceholder = `(?!["']?\\{[a-z][^\\s"']*\\}|[\\w:.-]*\\{key\\b)`;
const word = `(?:"[^"]*"|'[^']*'|[^\\s"']+)`;

/** Patterns that precede a secret in a command. */
const leads = [
  // --password value
  `(?<![\\w-])--?[\\w-]*(?:${names})\\s+(?!-)`,
  // A header split into separate arguments: X-Api-Key: value
  `(?:${names}):\\s+`,
  '\\bauthorization:\\s+[\\w-]+\\s+',
  // curl -u user:password, etcdctl --user=user:password
  `(?:^|\\s)(?:-u\\s*|--(?:proxy-)?user[\\s=]+)["']?[^\\s:'"]+:`,
  '\\b(?:redis|valkey|keydb)-(?:cli|benchmark)\\b.*\\s-a\\s+',
  // The pattern ignores case, so it must not match the port flag -P3306.
  '\\b(?:mysql|mariadb)[\\w-]*\\s(?:.*\\s)?-p(?!\\d{1,5}(?!\\S))',
  '\\bsshpass\\s+-p\\s*',
  // Redis: AUTH user password, CONFIG SET requirepass password, ACL SETUSER user >password
  `(?:^|(?:-cli|\\bhello|\\bmigrate)\\s(?:.*\\s)?)auth2?\\s+(?!fail|error|required)(?:${word}\\s+)?`,
  '\\b(?:requirepass|masterauth)\\s+',
  '\\bsetuser\\s.*\\s["\']?>',
  // SQL: PASSWORD 'password', IDENTIFIED BY 'password'
  `\\b(?:password|identified\\s+(?:with\\s+\\S+\\s+)?by)\\s+(?=')`,
].join('|');
// Test for a non-space character first, because running the lookbehind at every position in a long sequence
// of spaces would take seconds.
const behindLead = `(?=\\S)(?<=${leads})${noPlaceholder}`;

const patterns: readonly (readonly [RegExp, string])[] = [
  // https://user:password@host, and https://token@host
  [/(:\/\/[^\s/:@'"]*:)[^\s/'"]+(?=@)/g, `$1${redactedMarker}`],
  [/(:\/\/)[^\s/:@'"]{16,}(?=@)/g, `$1${redactedMarker}`],
  // Headers whose value has several words: Authorization: Token value, Cookie: a=1; b=2
  [/(\b(?:authorization|cookie):[ \t]+)[^\s"'][^"'\r\n]*/gi, `$1${redactedMarker}`],
  [/\b((?:bearer|basic|digest|apikey)\s+)[\w.~+/=:-]{4,}/gi, `$1${redactedMarker}`],
  // password=value, "token": "value", X-Api-Key: value
  [
    new RegExp(
      `((?:${names})["']?\\s*[=:]\\s*)(?!\\s*(?:bearer|basic|digest|apikey)\\s|\\(not kept\\))${noPlaceholder}("[^"]*"|'[^']*'|[^\\s"'&;,]+)`,
      'gi',
    ),
    `$1${redactedMarker}`,
  ],
  [new RegExp(`${behindLead}(?<!\\(not )(?:\\(not kept\\)|${word})`, 'gi'), redactedMarker],
  // Tokens that are recognizable by their form: JWTs, and long strings that mix upper case, lower case and
  // digits.
  [/\beyJ[\w-]+(?:\.[\w-]+)*/g, redactedMarker],
  [/(?<![\w-])(?=[\w-]*[a-z])(?=[\w-]*[A-Z])(?=[\w-]*\d)[\w-]{20,}/g, redactedMarker],
];

/** Whether an option or header with this name holds a secret. The path of a password file is not a secret. */
export function isSecretName(name: string): boolean {
  return secretName.test(name);
}

export function redactText(text: string): string {
  return patterns.reduce((left, [pattern, kept]) => left.replace(pattern, kept), text);
}

/** Redacts a command's arguments. A secret can be a whole argument or the end of one. */
export function redactCommand(words: readonly string[]): string[] {
  const secretStart = new RegExp(behindLead, 'gi');
  let before = '';
  return words.map((one) => {
    secretStart.lastIndex = before.length;
    const at = (secretStart.exec(before + one)?.index ?? Number.NaN) - before.length;
    before += `${one} `;
    // An argument with spaces before the secret is itself a command line, as after `sh -c`.
    const isOwn = at >= 0 && !/\s/.test(one.slice(0, at));
    return isOwn ? `${one.slice(0, at)}${redactedMarker}` : redactText(one);
  });
}
