// Finds the keys whose plain values a command reads, for the common Redis and memcached commands.
import type { StoreCommand } from './command-template.js';

/** The position of the first key, and whether all later words are keys too. */
const readers = new Map<string, { from: number; hasMany: boolean }>();
for (const [names, from, hasMany] of [
  ['getex getdel getset getrange substr getbit bitcount bitpos strlen ttl pttl type mg', 1, false],
  ['get gets mget exists', 1, true],
  ['gat gats', 2, true],
] as const)
  for (const name of names.split(' ')) readers.set(name, { from, hasMany });

/** Returns the words that name such keys, or undefined if the command does not read plain values. */
export function readWords(words: StoreCommand): StoreCommand | undefined {
  const reader = readers.get(String(words[0]).toLowerCase());
  return reader && words.slice(reader.from, reader.hasMany ? undefined : reader.from + 1);
}
