// Removes secrets from texts that go into results: commands, URLs, header lines and messages. Results are published, and kept
// for years. A text that only looks like a secret is removed as well. A placeholder such as `{key}` stays: a replay needs it.

export const notKept = '(not kept)';

/** How the names of secrets end, in headers, flags, variables, options and queries. */
const names =
  'pass(?:word|wd|phrase|code)?|pwd|secret|token|jwt|credentials?|cookie|signature|sig|auth(?:orization)?|session[-_]?id|(?:api|app|application|auth|access|account|license|master|private|secret|subscription)[-_]?key|\\bx-[\\w-]{0,60}key';
const secretName = new RegExp(`(?:${names})$`, 'i');

/** A placeholder such as `{value}`, or the rest of a key: `auth:user:{key}`. */
const noPlaceholder = `(?!["']?\\{[a-z][^\\s"']*\\}|[\\w:.-]*\\{key\\b)`;
const word = `(?:"[^"]*"|'[^']*'|[^\\s"']+)`;

/** What stands before a secret in a command. */
const leads = [
  // --password value
  `(?<![\\w-])--?[\\w-]*(?:${names})\\s+(?!-)`,
  // A header whose words stand apart: X-Api-Key: value, Authorization: Bearer value
  `(?:${names}):\\s+`,
  '\\bauthorization:\\s+[\\w-]+\\s+',
  // curl -u user:password, etcdctl --user=user:password
  `(?:^|\\s)(?:-u\\s*|--(?:proxy-)?user[\\s=]+)["']?[^\\s:'"]+:`,
  '\\b(?:redis|valkey|keydb)-(?:cli|benchmark)\\b.*\\s-a\\s+',
  // Case does not count here, and -P3306 is a port.
  '\\b(?:mysql|mariadb)[\\w-]*\\s(?:.*\\s)?-p(?!\\d{1,5}(?!\\S))',
  '\\bsshpass\\s+-p\\s*',
  // Redis: AUTH user password, CONFIG SET requirepass password, ACL SETUSER user >password
  `(?:^|(?:-cli|\\bhello|\\bmigrate)\\s(?:.*\\s)?)auth2?\\s+(?!fail|error|required)(?:${word}\\s+)?`,
  '\\b(?:requirepass|masterauth)\\s+',
  '\\bsetuser\\s.*\\s["\']?>',
  // SQL: PASSWORD 'password', IDENTIFIED BY 'password'
  `\\b(?:password|identified\\s+(?:with\\s+\\S+\\s+)?by)\\s+(?=')`,
].join('|');
// The cheap test comes first: looking back from each blank of a long row of them would take seconds.
const behindLead = `(?=\\S)(?<=${leads})${noPlaceholder}`;

const patterns: readonly (readonly [RegExp, string])[] = [
  // https://user:password@host, and https://token@host
  [/(:\/\/[^\s/:@'"]*:)[^\s/'"]+(?=@)/g, `$1${notKept}`],
  [/(:\/\/)[^\s/:@'"]{16,}(?=@)/g, `$1${notKept}`],
  // Headers whose value has several words: Authorization: Token value, Cookie: a=1; b=2
  [/(\b(?:authorization|cookie):[ \t]+)[^\s"'][^"'\r\n]*/gi, `$1${notKept}`],
  [/\b((?:bearer|basic|digest|apikey)\s+)[\w.~+/=:-]{4,}/gi, `$1${notKept}`],
  // password=value, "token": "value", X-Api-Key: value
  [
    new RegExp(
      `((?:${names})["']?\\s*[=:]\\s*)(?!\\s*(?:bearer|basic|digest|apikey)\\s|\\(not kept\\))${noPlaceholder}("[^"]*"|'[^']*'|[^\\s"'&;,]+)`,
      'gi',
    ),
    `$1${notKept}`,
  ],
  [new RegExp(`${behindLead}(?<!\\(not )(?:\\(not kept\\)|${word})`, 'gi'), notKept],
  // Tokens that show what they are: of JSON Web Tokens, and long ones of letters in both cases and digits.
  [/\beyJ[\w-]+(?:\.[\w-]+)*/g, notKept],
  [/(?<![\w-])(?=[\w-]*[a-z])(?=[\w-]*[A-Z])(?=[\w-]*\d)[\w-]{20,}/g, notKept],
];

/** Whether an option or a header of this name holds a secret. The name of a file with one is no secret. */
export function isSecretName(name: string): boolean {
  return secretName.test(name);
}

export function textWithoutSecrets(text: string): string {
  return patterns.reduce((left, [pattern, kept]) => left.replace(pattern, kept), text);
}

/** The words of a command, where a secret may be a word of its own, or the end of one. */
export function commandWithoutSecrets(words: readonly string[]): string[] {
  const secretStart = new RegExp(behindLead, 'gi');
  let before = '';
  return words.map((one) => {
    secretStart.lastIndex = before.length;
    const at = (secretStart.exec(before + one)?.index ?? Number.NaN) - before.length;
    before += `${one} `;
    // A word with blanks before the secret is a command of its own, as behind sh -c.
    const isOwn = at >= 0 && !/\s/.test(one.slice(0, at));
    return isOwn ? `${one.slice(0, at)}${notKept}` : textWithoutSecrets(one);
  });
}
