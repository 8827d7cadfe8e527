// The Redis commands that a replay may send as captured, and where their keys are. This is an allowlist of commands that
// touch only the keys they name, so a capture can never make rkv flush, reconfigure or block the server.
import { ShapeWord, type ShapeWords } from './trace.js';

/** Given the words of a command, returns whether the word at an index is a key. */
type KeySpec = (words: readonly Buffer[]) => (index: number) => boolean;

const keyRange =
  (first: number, last: number): KeySpec =>
  (words) =>
  (index) =>
    index >= first && index <= (last < 0 ? words.length + last : last);

/** The word at `countAt` says how many keys follow it. Any word before it is a destination key. */
const countedKeys =
  (countAt: number): KeySpec =>
  (words) =>
  (index) =>
    index !== countAt && index <= countAt + Number(words[countAt]?.toString());

/** The first half of the words after STREAMS are keys, and the second half are IDs. */
const streamKeys: KeySpec = (words) => {
  const at = words.findIndex((word) => textOf(word) === 'streams');
  return (index) => at > 0 && index > at && index <= (at + words.length - 1) / 2;
};

const groups: readonly (readonly [KeySpec, string])[] = [
  [
    keyRange(1, 1),
    `get getex getdel getset getrange set setnx setex psetex setrange append strlen incr incrby incrbyfloat decr decrby
     getbit setbit bitcount bitpos bitfield bitfield_ro expire pexpire persist ttl pttl expiretime pexpiretime type dump
     hget hmget hgetall hset hsetnx hmset hdel hexists hincrby hincrbyfloat hkeys hvals hlen hstrlen hrandfield hscan
     hexpire hpexpire hpersist httl hpttl hgetdel hgetex hsetex
     lpush rpush lpushx rpushx lpop rpop llen lrange lindex lset linsert lrem ltrim lpos
     sadd srem spop scard smembers sismember smismember srandmember sscan
     zadd zincrby zrem zcard zcount zlexcount zscore zmscore zrank zrevrank zrange zrevrange zrangebyscore zrevrangebyscore
     zrangebylex zrevrangebylex zremrangebyrank zremrangebyscore zremrangebylex zpopmin zpopmax zrandmember zscan
     pfadd geoadd geopos geodist geohash geosearch georadius_ro georadiusbymember_ro
     xadd xlen xrange xrevrange xdel xtrim xack xpending xclaim xautoclaim
     json.get json.set json.del json.merge json.type json.numincrby json.arrappend`,
  ],
  [keyRange(1, 2), 'rename renamenx smove lmove rpoplpush zrangestore geosearchstore lcs'],
  [
    keyRange(1, -1),
    'mget del unlink exists touch sinter sunion sdiff sinterstore sunionstore sdiffstore pfcount pfmerge',
  ],
  [keyRange(2, -1), 'bitop'],
  [keyRange(2, 2), 'xgroup xinfo object'],
  [() => (index) => index % 2 === 1, 'mset msetnx'],
  [countedKeys(1), 'zunion zinter zdiff zintercard sintercard lmpop zmpop'],
  [countedKeys(2), 'zunionstore zinterstore zdiffstore'],
  [streamKeys, 'xread xreadgroup'],
];

const keySpecs = new Map(
  groups.flatMap(([spec, names]) => names.split(/\s+/).map((name) => [name, spec] as const)),
);

interface DataCommand {
  readonly words: ShapeWords;
  /** The first key. */
  readonly key: Buffer;
  /** The words that are stored as arguments, in order. */
  readonly values: readonly Buffer[];
}

/**
 * Splits a captured command into its shape (see trace-commands.ts) and its arguments. Returns undefined if
 * the command must not be replayed.
 */
export function dataCommandOf(name: string, captured: readonly Buffer[]): DataCommand | undefined {
  const isKey = keySpecs.get(name)?.(captured);
  if (isKey === undefined) return undefined;
  const keyAt = captured.findIndex((_, index) => index > 0 && isKey(index));
  if (keyAt < 0) return undefined;
  const leading = captured.slice(1, keyAt).map(textOf);
  if (name.startsWith('xread') && leading.includes('block')) return undefined;
  const values: Buffer[] = [];
  const words = captured.map((word, index): ShapeWords[number] => {
    if (index === keyAt) return ShapeWord.key;
    // A cluster driver asks the server which words of a command are keys. The words that determine the key
    // positions must therefore stay literal instead of becoming placeholders.
    if (index === 0 || index === layoutWordAt(name, keyAt)) return word.toString('latin1');
    values.push(word);
    return isKey(index) ? ShapeWord.otherKey : ShapeWord.argument;
  });
  return { words, key: captured[keyAt]!, values };
}

/** Returns the index of the key count, subcommand or STREAMS keyword, or 0 if the command has none. */
function layoutWordAt(name: string, keyAt: number): number {
  return /^z(?:union|inter|diff)store$/.test(name) ? 2 : keyAt - 1;
}

/**
 * Rewrites absolute expiry times as relative ones. A captured deadline has passed by the time of the replay, so sending it
 * unchanged would delete the key at once.
 */
export function withRelativeExpiry(words: readonly Buffer[], nowMs: number): readonly Buffer[] {
  const name = textOf(words[0]!);
  const remaining = (at: number, unit: string): Buffer => {
    const deadlineMs = Number(words[at]?.toString()) * (/^h?p/.test(unit) ? 1 : 1000);
    return Buffer.from(String(Math.max(1, Math.round(deadlineMs - nowMs))));
  };
  if (/^h?p?expireat$/.test(name) && words.length > 2)
    return words.with(0, Buffer.from(name[0] === 'h' ? 'HPEXPIRE' : 'PEXPIRE')).with(2, remaining(2, name));
  const at = expiryOptionAt(words);
  const option = at < 0 ? '' : textOf(words[at]!);
  return option.endsWith('at')
    ? words.with(at, Buffer.from('PX')).with(at + 1, remaining(at + 1, option))
    : words;
}

/** Returns the time to live of a string write whose expiry is relative, or 0 if it has none. */
export function ttlMsOf(words: readonly Buffer[]): number {
  const name = textOf(words[0]!);
  const at = name.endsWith('setex') ? 1 : expiryOptionAt(words);
  if (at < 0) return 0;
  const isSeconds = name === 'setex' || (name === 'set' && textOf(words[at]!) === 'ex');
  return Number(words[at + 1]?.toString()) * (isSeconds ? 1000 : 1) || 0;
}

/** The index of the first word that can be an option, for commands that take EX, PX, EXAT or PXAT. */
const firstOptionAt = new Map(Object.entries({ set: 3, getex: 2, hgetex: 2, hsetex: 2 }));

function expiryOptionAt(words: readonly Buffer[]): number {
  const first = firstOptionAt.get(textOf(words[0]!)) ?? words.length;
  for (let at = first; at + 1 < words.length && textOf(words[at]!) !== 'fields'; at++)
    if (/^[ep]x(?:at)?$/.test(textOf(words[at]!))) return at;
  return -1;
}

/**
 * Returns a command name or an option in lower case. Words over 40 bytes are truncated, because no command
 * name or option is that long.
 */
export function textOf(word: Buffer): string {
  return word.toString('latin1', 0, 40).toLowerCase();
}
