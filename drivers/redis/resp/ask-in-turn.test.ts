import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { askInTurn, turnMs } from './ask-in-turn.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

interface Server {
  readonly afterMs: number;
  readonly fails?: boolean;
}

/** Returns the index of the server that answered, or the errors, together with what happened to each server. */
async function outcomeOf(servers: readonly Server[], signal?: AbortSignal) {
  const startMs = Date.now();
  const askedAtMs: number[] = [];
  const ask = (server: Server, cancel: AbortSignal) =>
    new Promise<number>((resolve, reject) => {
      const index = askedAtMs.push(Date.now() - startMs) - 1;
      const timer = setTimeout(() => (server.fails ? reject(index) : resolve(index)), server.afterMs);
      cancel.addEventListener('abort', () => {
        clearTimeout(timer);
        reject('cancelled');
      });
    });
  const asking = askInTurn(servers, ask, signal).catch(({ errors }: AggregateError) => errors);
  await vi.runAllTimersAsync();
  return { result: await asking, askedAtMs, endMs: Date.now() - startMs };
}

test('a failure passes the turn at once, silence after turnMs, and an answer cancels the rest', async () => {
  const servers = [{ afterMs: 10, fails: true }, { afterMs: 5000 }, { afterMs: 1 }, { afterMs: 1 }];
  expect(await outcomeOf(servers)).toEqual({
    result: 2,
    askedAtMs: [0, 10, 10 + turnMs],
    endMs: 11 + turnMs,
  });
});

test('a slow server can answer after its turn', async () => {
  expect(await outcomeOf([{ afterMs: 2000 }, { afterMs: 1, fails: true }])).toMatchObject({ result: 0 });
});

test('the errors are in the order of the servers', async () => {
  const servers = [2000, 1].map((afterMs) => ({ afterMs, fails: true }));
  expect(await outcomeOf(servers)).toMatchObject({ result: [0, 1] });
});

test('an abort asks no further server', async () => {
  const stop = new AbortController();
  setTimeout(() => stop.abort(), 5);
  const outcome = await outcomeOf([{ afterMs: 2000 }, { afterMs: 1 }], stop.signal);
  expect(outcome).toEqual({ result: ['cancelled'], askedAtMs: [0], endMs: 5 });
});
