// memtier_benchmark: SET and GET in a fixed ratio, or commands of the user, on Redis or memcached.
import type { BenchConfigInput } from '../schema.js';
import { redisAccess, redisAccessFlags } from './redis-access.js';
import { bare, type FlagTable, GivenFlags, valued } from './tool-flags.js';
import { pipelined, settings, type Tool, type Translate } from './translation.js';

const inReport = 'the report and the folder of the run have that.';
const otherLoad = 'rkv has no such load';

const flags = {
  ...redisAccessFlags,
  host: valued('-s', '--server', '-h', '--host'),
  socket: valued('-S', '--unix-socket'),
  protocol: valued('-P', '--protocol'),
  sni: valued('--sni'),
  database: valued('--select-db'),
  clients: valued('-c', '--clients'),
  threads: valued('-t', '--threads'),
  requests: valued('-n', '--requests'),
  seconds: valued('--test-time'),
  ratio: valued('--ratio'),
  pipeline: valued('--pipeline'),
  rate: valued('--rate-limiting'),
  size: valued('-d', '--data-size'),
  sizeRange: valued('--data-size-range'),
  sizeList: valued('--data-size-list'),
  sizePattern: valued('--data-size-pattern'),
  randomData: bare('-R', '--random-data'),
  expiry: valued('--expiry-range'),
  prefix: valued('--key-prefix'),
  smallest: valued('--key-minimum'),
  largest: valued('--key-maximum'),
  pattern: valued('--key-pattern'),
  deviation: valued('--key-stddev'),
  median: valued('--key-median'),
  zipf: valued('--key-zipf-exp'),
  command: valued('--command'),
  commandRatio: valued('--command-ratio'),
  commandPattern: valued('--command-key-pattern'),
  clusterMode: bare('--cluster-mode'),
  ...withoutEffect(),
  ...ofOtherLoads(),
} as const satisfies FlagTable;

function withoutEffect() {
  return {
    ipVersion: {
      names: ['-4', '--ipv4', '-6', '--ipv6'],
      leftOut: 'for one of them, write the address itself.',
    },
    runs: {
      names: ['-x', '--run-count'],
      takes: 'value',
      leftOut:
        'rkv runs the load once; repeat the command, and rkv bench compare shows what differs beyond chance.',
    },
    output: {
      names: ['-o', '--out-file', '--json-out-file', '--hdr-file-prefix', '--client-stats'],
      takes: 'value',
      leftOut: inReport,
    },
    print: {
      names: ['-D', '--debug', '--show-config', '--hide-histogram', '--print-all-runs'],
      leftOut: inReport,
    },
    percentiles: {
      names: ['--print-percentiles'],
      takes: 'value',
      leftOut: 'percentiles.csv has all of them.',
    },
    statsd: {
      names: ['--statsd-host', '--statsd-port', '--statsd-prefix', '--statsd-run-label', '--graphite-port'],
      takes: 'value',
      leftOut: 'for figures while it runs, write -- --sink prometheus:9464.',
    },
    seeds: {
      names: ['--distinct-client-seed'],
      leftOut: 'every worker has a seed of its own.',
    },
    randomize: { names: ['--randomize'], leftOut: 'for other draws, write -- --random-seed 1,2,3.' },
    reconnect: {
      names: ['--reconnect-on-error'],
      leftOut: 'rkv connects again by itself.',
    },
    reconnecting: {
      names: ['--max-reconnect-attempts', '--reconnect-backoff-factor', '--connection-timeout'],
      takes: 'value',
      leftOut: 'rkv connects again by itself.',
    },
    jitter: {
      names: ['--thread-conn-start-min-jitter-micros', '--thread-conn-start-max-jitter-micros'],
      takes: 'value',
      leftOut: 'connections are open before the load begins.',
    },
    breakdown: {
      names: ['--command-stats-breakdown'],
      takes: 'value',
      leftOut: 'each command has figures of its own.',
    },
  } as const satisfies FlagTable;
}

function ofOtherLoads() {
  return {
    staircase: {
      names: ['--clients-start', '--clients-step', '--step-duration'],
      takes: 'value',
      refused: `${otherLoad}; leave these flags out, and write -- --ramp-up 10s to start the clients one by one`,
    },
    reconnectInterval: {
      names: ['--reconnect-interval'],
      takes: 'value',
      refused: 'rkv keeps its connections; leave it out',
    },
    multiGet: {
      names: ['--multi-key-get'],
      takes: 'value',
      refused: 'write the command, for example --command "MGET __key__ memtier-1 memtier-2"',
    },
    offset: {
      names: ['--data-offset'],
      takes: 'value',
      refused: 'write the commands, for example --command "SETRANGE __key__ 100 __data__"',
    },
    wait: {
      names: ['--wait-ratio', '--num-slaves', '--wait-timeout'],
      takes: 'value',
      refused: 'write the command, for example --command "WAIT 1 100"',
    },
    imported: {
      names: ['--data-import', '--monitor-input', '--monitor-pattern'],
      takes: 'value',
      refused: 'rkv bench replay runs the output of redis-cli MONITOR again',
    },
    verified: {
      names: ['--data-verify', '--verify-only', '--generate-keys', '--no-expiry'],
      refused: 'leave it out, and write -- --verify to check every read',
    },
    scan: {
      names: ['--scan-incremental-iteration'],
      refused: 'rkv does not follow cursors; leave it out, and each SCAN is sent as it is written',
    },
    scans: {
      names: ['--scan-incremental-max-iterations'],
      takes: 'value',
      refused: 'rkv does not follow cursors; leave it out',
    },
  } as const satisfies FlagTable;
}

type Given = GivenFlags<typeof flags>;

const translate: Translate = (words) => {
  const given = new GivenFlags(flags, words, { tool: 'memtier_benchmark', style: 'getopt' });
  for (const word of given.words) given.refuse('command', `"${word}" is no flag; put a command in quotes`);
  const isMemcached = readProtocol(given) === 'memcached';
  const { endpoint, secrets, ...access } = redisAccess(given, {
    tool: 'memtier_benchmark',
    host: given.text('host') ?? 'localhost',
    socket: given.text('socket'),
    database: given.text('database'),
    serverName: given.text('sni'),
  });
  const threads = given.number('threads', 4);
  const clients = given.number('clients', 50);
  const connections = { connections: threads * clients, threads, depth: given.number('pipeline', 1) };
  const load = settings({
    driver: isMemcached ? 'memcached' : 'redis',
    ...pipelined(endpoint, connections),
    ...access,
    threads: threads === 1 ? undefined : threads,
    ...lengthOf(given, threads * clients),
    ...rateOf(given, connections.depth),
    ...operationsOf(given),
    valueGenerator: valuesOf(given),
  });
  given.check();
  return { config: load, notes: given.notes, secrets };
};

export const memtierBenchmarkTool: Tool = { flags, example: '--ratio=1:10 --test-time=30', translate };

function readProtocol(given: Given): 'redis' | 'memcached' {
  const protocol = given.text('protocol') ?? 'redis';
  if (protocol === 'memcache_text') return 'memcached';
  if (protocol === 'resp3') given.notes.push('resp3: rkv speaks RESP2, whose replies are the same.');
  else if (!['redis', 'resp2'].includes(protocol))
    given.refuse('protocol', `rkv does not speak ${protocol}; use redis or memcache_text`);
  return 'redis';
}

/** A time, or a number of requests for each connection. */
function lengthOf(given: Given, connections: number): BenchConfigInput {
  if (given.has('seconds')) return { duration: `${given.number('seconds', 60)}s` };
  if (given.text('requests') !== 'allkeys')
    return { maxOperations: given.number('requests', 10_000) * connections };
  // In parallel, the clients go through the keys together; otherwise each goes through all of them.
  const isParallel = (given.text('commandPattern') ?? given.text('pattern') ?? '')
    .toUpperCase()
    .startsWith('P');
  return { maxOperations: keyCount(given) * (isParallel ? 1 : connections) };
}

function rateOf(given: Given, depth: number): BenchConfigInput {
  if (!given.has('rate')) return {};
  const rate = given.number('rate', 1000);
  given.notes.push(
    'In an open loop, latencies count from when a request was due, which memtier_benchmark does not do: a server that stalls shows.',
  );
  return { ratePerWorker: rate / depth };
}

/** Sets, then gets, again and again; or the commands in their order. */
function operationsOf(given: Given): BenchConfigInput {
  const commands = given.all('command');
  if (commands.length > 0) {
    const ratios = given.behindEach('command', 'commandRatio');
    for (const ratio of ratios.filter((one) => one !== undefined && !/^\d+$/.test(one)))
      given.refuse('commandRatio', `"${ratio}" is not a whole number; for example 3`);
    const patterns = given.behindEach('command', 'commandPattern');
    return {
      operations: commands.map((command, index) => ({
        name: nameOf(command, commands.slice(0, index)),
        command: command.replaceAll('{', '{{'),
        weight: Number(ratios[index] ?? 1),
        keyGenerator: keysOf(given, patterns[index] ?? 'R'),
      })),
      order: 'sequence',
    };
  }
  const [, sets = '1', gets = '10'] = /^(\d+):(\d+)$/.exec(given.text('ratio') ?? '1:10') ?? [];
  if (!/^\d+:\d+$/.test(given.text('ratio') ?? '1:10') || Number(sets) + Number(gets) === 0)
    given.refuse('ratio', `"${given.text('ratio')}" is not SETS:GETS; for example 1:10`);
  const [forSets = 'R', forGets = forSets] = (given.text('pattern') ?? 'R:R').split(':');
  const all = [
    { name: 'set', ...setOf(given), weight: Number(sets), keyGenerator: keysOf(given, forSets) },
    { name: 'get', weight: Number(gets), keyGenerator: keysOf(given, forGets) },
  ];
  return { operations: all.filter(({ weight }) => weight > 0), order: 'sequence' };
}

function setOf(given: Given): { operation: 'put' } | { command: string } {
  const [, from, to] = /^(\d+)-(\d+)$/.exec(given.text('expiry') ?? '') ?? [];
  const seconds = `{int:${from}:${to}}`;
  if (from !== undefined && given.text('protocol') === 'memcache_text')
    return { command: `set {key} 0 ${seconds} {value}` };
  if (from !== undefined) return { command: `SETEX {key} ${seconds} {value}` };
  if (given.has('expiry')) given.refuse('expiry', `"${given.text('expiry')}" is not FROM-TO in seconds`);
  return { operation: 'put' };
}

/** The first word of a command, with a number where another one has it. */
function nameOf(command: string, before: readonly string[]): string {
  const first = (text: string): string => text.trim().split(/\s+/)[0]!.toLowerCase();
  const alike = before.filter((one) => first(one) === first(command)).length;
  return alike === 0 ? first(command) : `${first(command)}_${alike + 1}`;
}

const largestDefault = 10_000_000;

function keyCount(given: Given): number {
  return given.number('largest', largestDefault) - given.number('smallest', 0, 0) + 1;
}

/** Numbers by a pattern of one letter, behind the prefix. */
function keysOf(given: Given, pattern: string): unknown[] {
  const from = given.number('smallest', 0, 0);
  const count = keyCount(given);
  const prefix = (given.text('prefix') ?? 'memtier-').replaceAll('~', '~~');
  return ['to_binstr', `${prefix}~b`, numbersOf(given, pattern.toUpperCase(), { from, count })];
}

function numbersOf(
  given: Given,
  pattern: string,
  { from, count }: { from: number; count: number },
): unknown[] {
  switch (pattern) {
    case 'R':
      return ['uniform_int', from, count];
    case 'G': {
      const deviation = given.number('deviation', 0, 0) || count / 6;
      const median = given.number('median', 0, 0) || from + count / 2;
      return ['normal_int', count, (median - from) / count, deviation / count, ...(from > 0 ? [from] : [])];
    }
    case 'Z': {
      const exponent = Number(given.text('zipf') ?? 1);
      if (exponent <= 1 && from <= 1) return ['zipfian_int', count, Math.min(exponent, 0.999)];
      given.refuse(
        'pattern',
        'rkv draws these keys from 0 on, with an exponent up to 1; leave out --key-minimum, or lower --key-zipf-exp',
      );
      break;
    }
    case 'P':
      return ['cyclic_int', from, count];
    case 'S':
      // Each client goes through all keys.
      return ['cyclic_int', from, count, 1];
    default:
      given.refuse('pattern', `"${pattern}" is no pattern of keys; there are R, G, Z, S and P`);
  }
  return ['uniform_int', from, count];
}

/** The letter x, unless the data are to be random. */
function valuesOf(given: Given): string {
  const isRandom = given.has('randomData');
  if (given.has('sizePattern') && given.text('sizePattern') !== 'R')
    given.refuse('sizePattern', 'rkv draws sizes at random; use R');
  const [, from, to] = /^(\d+)-(\d+)$/.exec(given.text('sizeRange') ?? '') ?? [];
  if (from !== undefined) return `range_bin:${from}:${to}`;
  if (given.has('sizeRange'))
    given.refuse('sizeRange', `"${given.text('sizeRange')}" is not FROM-TO in bytes`);
  const list = given.text('sizeList');
  if (list !== undefined) return `histogram_bin:${list.replaceAll(',', ':')}`;
  return `fixed_bin:${given.number('size', 32)}${isRandom ? '' : ':120'}`;
}
