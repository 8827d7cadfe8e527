// Translates the flags of memtier_benchmark that reshape its requests: reads of several keys, WAITs between writes, and
// a SCAN that follows its cursor. Combinations that memtier_benchmark rejects or ignores are refused.
import { bare, type FlagTable, type GivenFlags, valued } from './tool-flags.js';

export const memtierRequestFlags = {
  protocol: valued('-P', '--protocol'),
  pipeline: valued('--pipeline'),
  clusterMode: bare('--cluster-mode'),
  multiGet: valued('--multi-key-get'),
  waitRatio: valued('--wait-ratio'),
  replicas: valued('--num-slaves'),
  waitTimeout: valued('--wait-timeout'),
  scan: bare('--scan-incremental-iteration'),
} as const satisfies FlagTable;

type Given = GivenFlags<typeof memtierRequestFlags>;

/**
 * One kind of request. Each client sends `weight` such requests in a row, and then moves on to the next kind.
 */
export interface Request {
  readonly name: string;
  readonly weight: number;
  /** memtier_benchmark's key pattern: R (random), G (Gaussian), Z (Zipf), S (sequential) or P (parallel). */
  readonly pattern: string;
  /** The words of a command as Latin-1 strings. Omitted for the built-in SET and GET. */
  readonly words?: readonly string[];
  /** rkv's placeholders to send instead of the words at these positions. */
  readonly placeholders?: Readonly<Record<number, string>>;
}

/** A command has at most 10,000 words. */
const keysMax = 9999;

/** Applies the flags to the requests of `--command`, or to the SETs and GETs of `--ratio`, in that order. */
export function reshapeRequests(given: Given, requests: readonly Request[]): readonly Request[] {
  const flags = (['scan', 'multiGet', 'waitRatio'] as const).filter((name) => given.has(name));
  for (const name of ['replicas', 'waitTimeout'] as const)
    if (given.has(name) && !given.has('waitRatio'))
      given.refuse(name, 'has no effect without --wait-ratio; remove it');
  const hasCommands = requests.some(({ words }) => words !== undefined);
  const isMemcached = given.text('protocol') === 'memcache_text';
  for (const name of flags) {
    if (given.has('clusterMode'))
      given.refuse(name, 'memtier_benchmark does not support it with --cluster-mode');
    else if (name !== 'scan' && hasCommands) given.refuse(name, 'does not apply to --command; remove it');
    else if (name === 'multiGet' && !isMemcached)
      given.refuse(name, 'needs -P memcache_text; for Redis use --command "MGET __key__ __key__ __key__"');
    else if (name !== 'multiGet' && isMemcached) given.refuse(name, 'needs the redis protocol');
    else if (name !== 'multiGet' && given.number('pipeline', 1) > 1) given.refuse(name, 'needs --pipeline 1');
    else if (name === 'scan') return withCursor(given, requests);
    else return (name === 'multiGet' ? withMultiGets : withWaits)(given, requests[0]!, requests[1]!);
  }
  return requests;
}

function withCursor(given: Given, requests: readonly Request[]): readonly Request[] {
  const [name, cursor] = requests[0]?.words ?? [];
  if (requests.length !== 1 || name?.toUpperCase() !== 'SCAN' || cursor !== '0')
    given.refuse('scan', 'needs exactly one --command, which starts with SCAN 0');
  given.notes.push('rkv reports the first SCAN of an iteration together with the later ones.');
  return requests.map((request) => ({ ...request, placeholders: { 1: '{cursor}' } }));
}

/** The GETs of `--ratio` count keys, so the last request of each round may have fewer. */
function withMultiGets(given: Given, set: Request, get: Request): readonly Request[] {
  const size = Math.min(given.number('multiGet', 1), get.weight);
  if (size > keysMax) given.refuse('multiGet', `rkv sends at most ${keysMax} keys in one request`);
  if (size === 0 || size > keysMax) return [set, get];
  const of = (name: string, keys: number, weight: number): Request => ({
    ...get,
    name,
    weight,
    words: ['get', ...new Array<string>(keys).fill('__key__')],
  });
  const rest = get.weight % size;
  if (rest > 0 && /[SP]/.test(get.pattern))
    given.refuse('multiGet', 'with sequential keys, it must divide the number of GETs in --ratio');
  return [set, of('get', size, Math.floor(get.weight / size)), of('get_rest', rest, rest > 0 ? 1 : 0)];
}

/** For SETS:WAITS, memtier_benchmark sends a WAIT first, and then one after every floor(SETS / WAITS) + 1 SETs. */
function withWaits(given: Given, set: Request, get: Request): readonly Request[] {
  const ratio = given.text('waitRatio')!;
  const [, sets = 0, waits = 0] = (/^(\d+):(\d+)$/.exec(ratio) ?? []).map(Number);
  if (sets + waits === 0) given.refuse('waitRatio', `"${ratio}" is not SETS:WAITS; for example 10:1`);
  if (waits === 0) return [set, get];
  const round = Math.floor(sets / waits) + 1;
  const gets = (get.weight * round) / set.weight;
  if (!Number.isInteger(gets)) {
    given.refuse('waitRatio', `sends a WAIT after every ${round} SETs; choose a --ratio with that many SETs`);
    return [set, get];
  }
  const placeholders = { 1: replicasOf(given), 2: timeoutOf(given) };
  const wait: Request = { name: 'wait', weight: 1, pattern: 'R', words: ['WAIT', '', ''], placeholders };
  given.notes.push(
    'A WAIT that too few replicas acknowledge fails as unmet_wait. memtier_benchmark counts it as a success.',
  );
  if (gets === 0) return [wait, { ...set, weight: round }];
  given.notes.push(
    `Each client repeats ${round} SETs, a WAIT and ${gets} GETs. memtier_benchmark also starts with a WAIT, and keeps the order of --ratio.`,
  );
  return [{ ...set, weight: round }, wait, { ...get, weight: gets }];
}

function replicasOf(given: Given): string {
  const [from, to] = rangeOf(given, 'replicas', 'replicas') ?? [0, 0];
  return from === to ? String(from) : `{int:${from}:${to}}`;
}

/** The timeouts are normally distributed over their range. */
function timeoutOf(given: Given): string {
  const [from, to] = rangeOf(given, 'waitTimeout', 'milliseconds') ?? [0, 0];
  const count = to - from + 1;
  const [mean, deviation] = [2, 6].map((parts) => ((count - 1) / parts / count).toPrecision(4));
  return from === to ? String(from) : `{normal_int:${count}:${mean}:${deviation}:${from}}`;
}

export function rangeOf<Flags extends FlagTable>(
  given: GivenFlags<Flags>,
  name: keyof Flags & string,
  unit: string,
): [number, number] | undefined {
  const text = given.text(name);
  const [, from, to] = /^(\d+)-(\d+)$/.exec(text ?? '') ?? [];
  if (from !== undefined) return [Math.min(Number(from), Number(to)), Math.max(Number(from), Number(to))];
  if (text !== undefined) given.refuse(name, `"${text}" is not FROM-TO in ${unit}`);
  return undefined;
}
