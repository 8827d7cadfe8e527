import { expect, test } from 'vitest';
import { parseCommand } from '../../bench/commands/command-template.js';
import { checkConnectionCommands } from './connection-commands.js';

function check(texts: readonly string[], connections: 'shared' | 'per-worker', workers = 2): () => void {
  const operations = texts.map(
    (name) => ({ name, kind: 'get', commands: parseCommand(name).commands }) as const,
  );
  const options = { endpoints: [], connections, timeoutMs: 1000, concurrentWorkers: workers, settings: {} };
  return () => checkConnectionCommands({ operations, options, workers });
}

test.each([
  ['subscribe news', /^SUBSCRIBE cannot be measured/],
  ['PING ; CLIENT REPLY OFF', /^CLIENT REPLY cannot be measured/],
  ['MONITOR', /^MONITOR cannot be measured/],
  ['MULTI ; SET {key} 1', /^MULTI has no EXEC/],
])('%s is refused on any connection', (text, message) => {
  expect(check([text], 'per-worker')).toThrow(message);
});

test.each([
  [['BLPOP queue 1'], 'BLPOP blocks'],
  [['SET {key} 1 ; WAIT 1 100'], 'WAIT blocks'],
  [['XREAD COUNT 1 BLOCK 10 STREAMS s $'], 'XREAD blocks'],
  [['WATCH {key} ; GET {key}', 'MULTI ; SET {key} 1 ; EXEC'], 'WATCH holds'],
  [['MULTI', 'EXEC'], 'MULTI takes in'],
])('%j needs a connection for each worker', (texts, reason) => {
  expect(check(texts, 'shared')).toThrow(new RegExp(`^${reason}.*add --connections per-worker$`));
  expect(check(texts, 'per-worker')).not.toThrow();
  expect(check(texts, 'shared', 1)).not.toThrow();
});

test.each([
  'WATCH {key} ; MULTI ; BLPOP queue 1 ; EXEC',
  'XREAD COUNT 1 STREAMS s 0',
  'SET subscribe monitor',
  'PUBLISH news {value}',
])('%s may share a connection', (text) => {
  expect(check([text], 'shared')).not.toThrow();
});
