import { expect, test } from 'vitest';
import { isDefiniteRedisError } from './error-effects.js';

test.each([
  ["OOM command not allowed when used memory > 'maxmemory'.", 'SET'],
  ['ERR syntax error', 'SET ? ? EX'],
  ['MOVED 3999 127.0.0.1:6381', 'EVALSHA ? 1 ?'],
  ['TRYAGAIN Multiple keys request during rehashing of slot', 'MSET ? ? ? ?'],
])('"%s" proves that %s had no effect', (error, command) => {
  expect(isDefiniteRedisError(error, command)).toBe(true);
});

test.each([
  ['ERR unknown', 'SET'],
  ['ERR Connection timed out', 'SET'],
  ['ERR Invalid argument', 'SET'],
  ['ERR max daily request limit exceeded', 'SET'],
  ['upstream failure', 'SET'],
  ["OOM command not allowed when used memory > 'maxmemory'.", 'MSET ? ? ? ?'],
  ['TRYAGAIN later', 'FCALL F 1 ?'],
  ['ERR wrong number of arguments script: 1a2b, on @user_script:1.', 'EVAL ? 0'],
  ['WRONGTYPE Operation against a key', 'JSON.MSET ? ? ?'],
])('after "%s", %s may have had an effect', (error, command) => {
  expect(isDefiniteRedisError(error, command)).toBe(false);
});
