// redis-benchmark: its tests are a workload of that name, and a command of the user becomes one here.
import { redisTestsOf, workerTag } from '../config/workloads-redis-benchmark.js';
import type { BenchConfigInput } from '../schema.js';
import { redisAccess, redisAccessFlags } from './redis-access.js';
import { bare, GivenFlags, valued } from './tool-flags.js';
import { pipelined, settings, type Tool, type Translate } from './translation.js';

const flags = {
  ...redisAccessFlags,
  host: valued('-h'),
  socket: valued('-s'),
  database: valued('--dbnum'),
  sni: valued('--sni'),
  clients: valued('-c'),
  requests: valued('-n'),
  size: valued('-d'),
  keyspace: valued('-r'),
  pipeline: valued('-P'),
  threads: valued('--threads'),
  tests: valued('-t'),
  keepAlive: valued('-k'),
  cluster: bare('--cluster'),
  rate: valued('--rps'),
  seed: { names: ['--seed'], takes: 'value', leftOut: 'for other draws, write -- --random-seed 1,2,3.' },
  resp3: { names: ['-3'], leftOut: 'rkv speaks RESP2, whose replies to these commands are the same.' },
  errors: { names: ['-e'], leftOut: 'the report has every error, with its count.' },
  quiet: { names: ['-q'], leftOut: 'for less text, write -- --quiet.' },
  csv: { names: ['--csv'], leftOut: 'each run has CSV files in its folder.' },
  precision: {
    names: ['--precision'],
    takes: 'value',
    leftOut: 'latencies are measured in microseconds.',
  },
  loop: { names: ['-l'], refused: 'rkv runs each test once; repeat the command in a loop of your shell' },
  idle: {
    names: ['-I'],
    refused: 'rkv opens no connections without a load; use a long --think-time with rkv bench run',
  },
  standardInput: { names: ['-x'], refused: 'write the last argument into the command' },
  tracking: {
    names: ['--enable-tracking'],
    refused:
      'rkv does not track keys, which costs the server time; leave it out in both tools to compare them',
  },
} as const;

const translate: Translate = (words) => {
  const given = new GivenFlags(flags, words, { tool: 'redis-benchmark', style: 'exact' });
  const { endpoint, secrets, ...access } = redisAccess(given, {
    tool: 'redis-benchmark',
    host: given.text('host') ?? '127.0.0.1',
    socket: given.text('socket'),
    database: given.text('database'),
    serverName: given.text('sni'),
  });
  const threads = Math.max(1, given.number('threads', 1, 0));
  const rate = given.number('rate', 0, 0);
  const depth = given.number('pipeline', 1);
  const keys = given.number('keyspace', 1, 0) || 1;
  if (given.text('keepAlive') === '0')
    given.refuse('keepAlive', 'rkv keeps its connections; leave out -k 0, which measures how fast they open');
  const load =
    given.words.length > 0
      ? ownCommand(given, keys)
      : { workload: workloadOf(given, keys), valueGenerator: `fixed_char:${given.number('size', 3)}` };
  if (keys === 1 && given.words.length === 0)
    given.notes.push(
      'Without -r, all requests go to one key, as in redis-benchmark; -r 100000 is closer to a real load.',
    );
  if (given.has('cluster') && (given.words.length === 0 || given.words.join().includes('{tag}')))
    given.notes.push(
      given.words.length > 0
        ? '{tag} is a hash tag for each worker; redis-benchmark has one for each master.'
        : 'A test of a list, set or hash has one key, which one master serves; redis-benchmark has one on each master.',
    );
  const config = settings({
    driver: 'redis',
    ...pipelined(endpoint, { connections: given.number('clients', 50), threads, depth }),
    ...access,
    threads: threads === 1 ? undefined : threads,
    mode: rate > 0 ? { rate } : undefined,
    maxOperations: given.number('requests', 100_000),
    ...load,
  });
  given.check();
  return { config, notes: given.notes, secrets };
};

export const redisBenchmarkTool: Tool = { flags, example: '-t set,get -n 100000 -r 10000', translate };

function workloadOf(given: GivenFlags<typeof flags>, keys: number): string {
  const names = (given.text('tests') ?? '').toLowerCase().split(',').filter(Boolean);
  const inline = names.includes('ping_inline');
  if (inline || names.includes('ping') || names.length === 0)
    given.notes.push('PING_INLINE is left out: rkv sends every command as an array, as PING_MBULK does.');
  const tests = names.filter((name) => name !== 'ping_inline');
  if (inline && tests.length === 0) given.refuse('tests', 'rkv sends no inline commands; use -t ping');
  const text = [
    'redis-benchmark',
    ...(tests.length > 0 ? [tests.join(',')] : []),
    ...(keys > 1 ? [keys] : []),
  ];
  redisTestsOf(text.join(':'));
  return text.join(':');
}

/** `lpush mylist __rand_int__`, where the placeholder is twelve digits. */
function ownCommand(given: GivenFlags<typeof flags>, keys: number): BenchConfigInput {
  const { words } = given;
  const tag = given.has('cluster') ? workerTag : '{{tag}';
  const digits = `{to_binstr:~12..0b(uniform_int:0:${keys})}`;
  const command = words.map((word) =>
    word
      .replaceAll('{', '{{')
      .replaceAll('{{tag}', () => tag)
      .replaceAll('__rand_int__', () => digits),
  );
  const hasData = words.some((word) => word.includes('__data__'));
  return {
    operations: [{ name: words[0]!.toLowerCase(), command }],
    ...(hasData && { valueGenerator: `fixed_char:${given.number('size', 3)}` }),
  };
}
