// Converts the literal text of another tool's command to rkv's template syntax, so that it is sent unchanged.
import { isUtf8 } from 'node:buffer';

/** Escapes braces, and the placeholders of other tools that rkv's templates would otherwise replace. */
export function literalText(text: string): string {
  return text.replaceAll('{', '{{').replace(/_(?=_(?:key|data|rand_int)__)/g, '{constant:_}');
}

/** Like `literalText`, for bytes held in a Latin-1 string. Binary data becomes a hexadecimal constant. */
export function literalBytes(latin1: string): string {
  const bytes = Buffer.from(latin1, 'latin1');
  return isUtf8(bytes) ? literalText(bytes.toString()) : `{constant:hex:${bytes.toString('hex')}}`;
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/**
 * Splits a command as redis-cli and memtier_benchmark do: a quoted part may start inside a word, and must end the word. Returns
 * the bytes of each word as a Latin-1 string, or undefined if the quotes are unbalanced.
 */
export function splitQuoted(command: string): string[] | undefined {
  const text = Buffer.from(command)
    .toString('latin1')
    .replace(/[ \t\r\n]+$/, '');
  const word =
    /[ \t\r\n]*([^ \t\r\n"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?=[ \t\r\n]|$)/sy;
  const words: string[] = [];
  for (let at = 0; at < text.length; at = word.lastIndex) {
    const [whole, bare, double = '', single = ''] = word.exec(text) ?? [];
    // A match of white space alone means that the next word is malformed.
    if (whole === undefined || /^[ \t\r\n]*$/.test(whole)) return undefined;
    const unescaped = double.replace(
      /\\(?:x([\da-fA-F]{2})|(.))/gs,
      (_, hex: string | undefined, one: string) =>
        hex === undefined ? (escapes[one] ?? one) : String.fromCharCode(Number.parseInt(hex, 16)),
    );
    words.push(bare + unescaped + single.replaceAll("\\'", "'"));
  }
  return words;
}
