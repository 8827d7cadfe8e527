// Converts the literal text of another tool's command to rkv's template syntax, so that it is sent unchanged.
import { isUtf8 } from 'node:buffer';
import { bytesOfText } from '../../workload/custom-commands/raw-bytes.js';
import { splitAsRedisCli } from '../../workload/custom-commands/split-words.js';

/** Escapes braces, and the placeholders of other tools that rkv's templates would otherwise replace. */
export function literalText(text: string): string {
  return text.replaceAll('{', '{{').replace(/_(?=_(?:key|data|rand_int)__)/g, '{constant:_}');
}

/** Like `literalText`, for bytes held in a Latin-1 string. Binary data becomes a hexadecimal constant. */
export function literalBytes(latin1: string): string {
  const bytes = Buffer.from(latin1, 'latin1');
  return isUtf8(bytes) ? literalText(bytes.toString()) : `{constant:hex:${bytes.toString('hex')}}`;
}

/** Returns the bytes of each word as a Latin-1 string, or undefined if the quotes are unbalanced. */
export function splitQuoted(command: string): string[] | undefined {
  return splitAsRedisCli(command)?.map((word) => bytesOfText(word).toString('latin1'));
}
