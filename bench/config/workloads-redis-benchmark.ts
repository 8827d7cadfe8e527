// The built-in tests of redis-benchmark as workloads, such as `redis-benchmark:set`. They use that tool's
// commands and defaults: 50 connections, 3-byte values, and a single key unless a key count is given.

import { ConfigurationError } from '../../platform/configuration-error.js';
import { suggestion } from '../../platform/nearest-name.js';
import { readNumber } from '../../platform/numbers.js';
import type { BenchConfigInput } from './schema.js';

type Operation = Exclude<NonNullable<BenchConfigInput['operations']>, Record<string, number>>[number];
type OwnOperation = Omit<Extract<Operation, { name: string }>, 'name'>;

export interface RedisTest {
  /** The name that `-t` accepts. */
  readonly name: string;
  /** The title that redis-benchmark prints. */
  readonly title: string;
  /** Whether the rkv server supports the command. */
  readonly isOnRkv: boolean;
  /** The command has several keys, so it needs a hash tag on a Redis Cluster. */
  readonly hasSeveralKeys?: true;
  operation(numbers: Numbers): OwnOperation;
  /** Adds the elements that the test reads or pops: `count` of them, or one per operation. */
  readonly filledWith?: { readonly command: string; readonly count?: number };
}

/** Generates the twelve digits that replace `__rand_int__`. */
interface Numbers {
  /** Returns a key generator that puts the number after `before`. */
  key(before: string): unknown[];
  /** The placeholder for a number in any other argument. */
  readonly inText: string;
  readonly count: number;
  /** The run's key prefix, for a key that is not written as `{key}`. */
  readonly prefix: string;
  readonly isCluster: boolean;
}

/**
 * Replaces redis-benchmark's `{tag}`. rkv uses one hash tag per worker, whereas the tool uses one per master.
 */
export const workerTag = '{{{worker}}';

/** A workload name with this suffix runs on a Redis Cluster. */
export const clusterPart = 'cluster';

const mylist = ['constant', 'mylist'];
const ranges = { lrange_100: 100, lrange_300: 300, lrange_500: 500, lrange_600: 600 };

export const redisTests: readonly RedisTest[] = [
  { name: 'ping', title: 'PING_MBULK', isOnRkv: true, operation: () => ({ command: ['PING'] }) },
  {
    name: 'set',
    title: 'SET',
    isOnRkv: true,
    operation: ({ key }) => ({ operation: 'put', keyGenerator: key('key:') }),
  },
  { name: 'get', title: 'GET', isOnRkv: true, operation: ({ key }) => ({ keyGenerator: key('key:') }) },
  {
    name: 'incr',
    title: 'INCR',
    isOnRkv: true,
    operation: ({ key }) => ({ command: ['INCR', '{key}'], keyGenerator: key('counter:') }),
  },
  ...['lpush', 'rpush'].map((name) => onList(name, '{value}')),
  ...['lpop', 'rpop'].map((name) => ({
    ...onList(name),
    filledWith: { command: 'LPUSH mylist {value}' },
  })),
  onSet('sadd', 'myset', ({ inText }) => [`element:${inText}`]),
  onSet('hset', 'myhash', ({ inText }) => [`element:${inText}`, '{value}']),
  {
    ...onSet('spop', 'myset', () => []),
    filledWith: { command: 'SADD myset element:{key}' },
  },
  onSet('zadd', 'myzset', ({ inText, count }) => [count === 1 ? '0' : inText, `element:${inText}`]),
  {
    ...onSet('zpopmin', 'myzset', () => []),
    filledWith: { command: 'ZADD myzset {int:1:1000000000} element:{key}' },
  },
  ...Object.entries(ranges).map(([name, count]) => ({
    ...onList(name),
    title: `${name.toUpperCase()} (first ${count} elements)`,
    operation: onList('lrange', '0', String(count - 1)).operation,
    filledWith: { command: 'LPUSH mylist {value}', count },
  })),
  onTenKeys('mset', '{value}'),
  // Older versions of redis-benchmark do not have these two tests.
  onTenKeys('mget'),
  onSet('xadd', 'mystream', () => ['*', 'myfield', '{value}']),
];

function onTenKeys(name: string, ...behindEach: string[]): RedisTest {
  return {
    name,
    title: `${name.toUpperCase()} (10 keys)`,
    isOnRkv: true,
    hasSeveralKeys: true,
    operation: ({ key, inText, prefix, isCluster }) => {
      // On a cluster, all keys of a command must be in the same slot.
      const other = `${prefix}key:${isCluster ? `${workerTag}:` : ''}${inText}`;
      const keys = [isCluster ? other : '{key}', ...Array<string>(9).fill(other)];
      const command = [name.toUpperCase(), ...keys.flatMap((one) => [one, ...behindEach])];
      return { command, keyGenerator: key('key:') };
    },
  };
}

function onList(name: string, ...more: string[]): RedisTest {
  const command = [name.toUpperCase(), '{key}', ...more];
  return {
    name,
    title: name.toUpperCase(),
    isOnRkv: false,
    operation: () => ({ command, keyGenerator: mylist }),
  };
}

function onSet(name: string, key: string, more: (numbers: Numbers) => string[]): RedisTest {
  return {
    name,
    title: name.toUpperCase(),
    isOnRkv: false,
    operation: (numbers) => ({
      command: [name.toUpperCase(), '{key}', ...more(numbers)],
      keyGenerator: ['constant', key],
    }),
  };
}

export const redisBenchmark = 'redis-benchmark';

/** These names select several tests, or a test that has another name in rkv. */
const groups: Readonly<Record<string, readonly string[]>> = {
  lrange: Object.keys(ranges),
  ping_mbulk: ['ping'],
};

export interface ChosenTest {
  readonly test: RedisTest;
  /** The size of the key space, as given by `-r`. */
  readonly keys: number;
  readonly isCluster: boolean;
  /** The workload name that selects only this test, such as `redis-benchmark:set:1000`. */
  readonly workload: string;
}

/**
 * Returns the tests of a workload such as `redis-benchmark:set,get:100000` in the tool's order, or undefined
 * for any other workload. Throws a ConfigurationError for an unknown test.
 */
export function redisTestsOf(text: string): ChosenTest[] | undefined {
  const [name, ...parts] = text.split(':');
  if (name !== redisBenchmark) return undefined;
  const refuse = (message: string): never => {
    const expected = `${redisBenchmark}:set,get:100000`;
    throw new ConfigurationError([{ path: 'workload', message, found: text, expected }]);
  };
  const written = parts.find((part) => /^\d/.test(part));
  const keys = written === undefined ? 1 : (readNumber(written) ?? 0);
  const isCluster = parts.includes(clusterPart);
  const lists = parts.filter((part) => part !== written && part !== clusterPart);
  if (lists.length > 1 || !Number.isSafeInteger(keys) || keys < 1)
    refuse(`"${text}" is not ${redisBenchmark}:TESTS:KEYS; for example ${redisBenchmark}:set,get:100000`);
  const names = lists.flatMap((list) => list.toLowerCase().split(','));
  const known = redisTests.map((test) => test.name);
  const chosen = names.flatMap((one) => {
    const found = groups[one] ?? [one];
    if (!known.includes(found[0]!))
      refuse(`${redisBenchmark} has no test "${one}"${suggestion(one, known)} It has: ${known.join(', ')}`);
    return found;
  });
  return redisTests
    .filter((test) => names.length === 0 || chosen.includes(test.name))
    .map((test) => ({
      test,
      keys,
      isCluster,
      workload: [
        redisBenchmark,
        test.name,
        ...(keys === 1 ? [] : [keys]),
        ...(isCluster ? [clusterPart] : []),
      ].join(':'),
    }));
}

const digits = '~12..0b';

/** Escapes braces, which would start a placeholder in a command. */
function asText(text: string): string {
  return text.replaceAll('{', '{{');
}

export function redisTestConfig(
  { test: { name, operation }, keys, isCluster }: ChosenTest,
  keyPrefix = '',
): BenchConfigInput {
  const numbers: Numbers = {
    count: keys,
    isCluster,
    prefix: asText(keyPrefix),
    key: (before) => ['to_binstr', `${before}${digits}`, ['uniform_int', 0, keys]],
    inText: `{to_binstr:${digits}(uniform_int:0:${keys})}`,
  };
  return {
    operations: [{ name, ...operation(numbers) }],
    valueGenerator: ['fixed_char', 3],
    concurrentWorkers: 50,
    connections: 'per-worker',
  };
}

/** Returns the `preload` setting that creates the data a test needs. */
export function redisTestData(
  { test: { name, filledWith }, keys, isCluster }: ChosenTest,
  {
    operations,
    keyPrefix = '',
    isEmpty,
  }: { operations: number; keyPrefix?: string | undefined; isEmpty: boolean },
): BenchConfigInput['preload'] {
  if (filledWith !== undefined) {
    const command = filledWith.command
      .split(' ')
      .map((word, at) => (at === 1 ? asText(keyPrefix) + word : word));
    return { keyGenerator: ['partitioned_sequential_int', filledWith.count ?? operations], command };
  }
  // On a cluster, each worker's MGET reads keys with its own hash tag, which a preload cannot write.
  if ((name !== 'get' && (name !== 'mget' || isCluster)) || !isEmpty) return undefined;
  return { keyGenerator: ['to_binstr', `key:${digits}`, ['partitioned_sequential_int', 0, keys]] };
}
