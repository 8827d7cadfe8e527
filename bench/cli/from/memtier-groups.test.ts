import { expect, test } from 'vitest';
import { memtierBenchmarkTool } from './memtier-benchmark.js';

const groupsOf = async (line: string) =>
  (await memtierBenchmarkTool.translate(line.split(' '))).config.groups;
const stepped = '-t 2 -c 10 --clients-start 2 --clients-step 5 --step-duration 3';

test('each thread adds clients in steps up to --clients, as far as the time allows', async () => {
  const steps = { step1: { workers: 4 }, step2: { workers: 10, start: '3s' } };
  expect(await groupsOf(`${stepped} --test-time 6`)).toEqual(steps);
  expect(await groupsOf(`${stepped} --test-time 60`)).toEqual({
    ...steps,
    step3: { workers: 6, start: '6s' },
  });
});

test('--reconnect-interval counts the requests of each client', async () => {
  expect(await groupsOf('--reconnect-interval 7 --test-time 6')).toEqual({ clients: { reconnectAfter: 7 } });
});

test.each([
  ['--reconnect-interval 7', /use --test-time/],
  ['--reconnect-interval 7 --test-time 6 --pipeline 2', /remove --pipeline/],
  ['--clients-start 2 --test-time 6', /go together/],
  [`${stepped} --test-time 6 --key-pattern P:P`, /S and P/],
])('rejects %s', (line, message) => expect(groupsOf(line)).rejects.toThrow(message));
