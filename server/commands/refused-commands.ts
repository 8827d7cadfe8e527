/**
 * Redis commands that rkv does not support, with the reasons. The error starts with "unknown command",
 * because clients look for that text, and then gives the reason.
 */

const reasons: readonly (readonly [names: string, reason: string])[] = [
  [
    'eval evalsha eval_ro evalsha_ro script fcall fcall_ro',
    'rkv does not support scripts, because their keys may be on different nodes. Use another store for locks that are released by a script',
  ],
  [
    'multi exec discard',
    'rkv does not support transactions, because their keys may be on different nodes. Turn them off in the client, or start the server with --non-atomic-multi to run them as plain pipelines',
  ],
  ['watch unwatch', 'rkv does not support transactions, because their keys may be on different nodes'],
  [
    'msetnx msetex rename renamenx copy lcs',
    'rkv does not support commands that combine keys, because the keys may be on different nodes',
  ],
  ['move swapdb', 'rkv only has database 0'],
  [
    'subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe publish spublish pubsub monitor',
    'rkv does not support Pub/Sub or MONITOR',
  ],
  [
    [
      'hset hsetnx hget hmset hmget hgetall hdel hexists hlen hkeys hvals hincrby hincrbyfloat hstrlen hscan hrandfield',
      'hexpire hpexpire hexpireat hpexpireat hexpiretime hpexpiretime httl hpttl hpersist hgetdel hgetex hsetex',
      'lpush rpush lpushx rpushx lpop rpop blpop brpop llen lrange lindex lset lrem ltrim linsert lmove blmove rpoplpush brpoplpush lpos lmpop blmpop',
      'sadd srem smembers sismember smismember scard spop srandmember smove sinter sunion sdiff sinterstore sunionstore sdiffstore sintercard sscan',
      'zadd zrem zscore zmscore zcard zcount zincrby zrange zrangebyscore zrevrange zrevrangebyscore zrangebylex zrevrangebylex zrank zrevrank',
      'zremrangebyscore zremrangebyrank zremrangebylex zlexcount zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zrandmember zscan',
      'zunion zinter zdiff zunionstore zinterstore zdiffstore zintercard zrangestore',
      'xadd xread xreadgroup xrange xrevrange xlen xdel xdelex xackdel xtrim xack xgroup xinfo xclaim xautoclaim xpending xsetid',
      'pfadd pfcount pfmerge geoadd geopos geodist geohash geosearch geosearchstore',
      'georadius georadius_ro georadiusbymember georadiusbymember_ro sort sort_ro',
    ].join(' '),
    'rkv only stores strings, not hashes, lists, sets or streams',
  ],
  ['setbit getbit bitcount bitpos bitop bitfield bitfield_ro', 'rkv does not support bit operations'],
  [
    'cluster readonly readwrite asking',
    'rkv is not a Redis Cluster: every node serves all keys. Use a standalone client instead of a cluster client',
  ],
  [
    'replicaof slaveof failover role wait waitaof psync sync replconf',
    'rkv manages replication itself; see rkv admin',
  ],
  [
    'save bgsave bgrewriteaof lastsave dump restore migrate',
    'rkv does not support snapshots or dumps; with --data-dir it persists every write',
  ],
  ['shutdown', 'stop the server with Ctrl-C or SIGTERM'],
  ['object memory', 'rkv does not report how a value is stored. Use STRLEN for its length'],
  ['slowlog latency', 'rkv has no slow log. Use INFO or --metrics-port for statistics'],
  ['module', 'use --vnode to add custom commands'],
];

const reasonOf = new Map(
  reasons.flatMap(([names, reason]) => names.split(' ').map((name) => [name, reason])),
);

/** Matches the commands of the modules bundled with newer Redis versions. */
const ofModule = /^(json|ft|bf|cf|cms|topk|tdigest|ts)\./;

/**
 * Returns why rkv does not support a Redis command, or undefined if `name` is not a known Redis command.
 * `name` must be in lower case.
 */
export function reasonForRefusal(name: string): string | undefined {
  return ofModule.test(name) ? 'rkv does not support Redis module commands' : reasonOf.get(name);
}
