// Splits a command line into words by the rules of redis-cli. There are two additions: an unquoted `;` separates commands, and
// a word with inner quotes that redis-cli would reject, such as {"a":1}, is taken literally.
import { escapeByte } from './raw-bytes.js';

export const separator = ';';

const space = String.raw`\t-\r `;
const doubleQuoted = String.raw`"(?<double>(?:[^"\\]|\\.)*)"`;
const singleQuoted = String.raw`'(?<single>(?:\\'|[^'])*)'`;
const quoted = `(?<prefix>[^${space}"']*)(?:${doubleQuoted}|${singleQuoted})`;
const bare = `(?<bare>[^${space}"'][^${space}]*)`;
const token = `[${space}]*(?:${quoted}|${bare}|$)(?=[${space}]|$)`;

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Returns the words of each command. A `\xHH` escape becomes a raw byte, so it never starts a placeholder. */
export function splitWords(line: string): string[][] {
  const commands: string[][] = [[]];
  const pattern = new RegExp(token, 'sy');
  while (pattern.lastIndex < line.length) {
    const at = pattern.lastIndex;
    const groups = pattern.exec(line)?.groups;
    if (groups === undefined)
      throw new Error(`a quote is not closed, or not followed by a space, in ${line.slice(at).trim()}`);
    const { prefix, double, single, bare } = groups;
    const words = commands.at(-1)!;
    if (bare === separator) commands.push([]);
    else if (bare !== undefined) words.push(bare);
    else if (double !== undefined) words.push(prefix + unescaped(double));
    else if (single !== undefined) words.push(prefix + single.replaceAll("\\'", "'"));
  }
  return commands;
}

function unescaped(text: string): string {
  return text.replace(/\\(?:x([\da-fA-F]{2})|(.))/gs, (_, hex: string | undefined, letter: string) =>
    hex === undefined ? (escapes[letter] ?? letter) : escapeByte(Number.parseInt(hex, 16)),
  );
}
