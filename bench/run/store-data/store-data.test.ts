// Tests the notice printed before the first write when the store's contents cannot be queried.
import { expect, test } from 'vitest';
import type { Driver } from '../../config/driver.js';
import { runBench } from '../../embedding.js';
import { withFolder } from '../../testing/run-rkv.js';

const refuse = () => Promise.reject(new Error('the store refuses the login'));

/** Runs a single put and returns the run's notes and error. */
function notesOf(open: NonNullable<Driver['open']>, endpoints = ['127.0.0.1:1']): Promise<string> {
  return withFolder(async (testDir) => {
    const driver: Driver = { name: 'x', defaultEndpoint: '127.0.0.1:1', openMaintenance: refuse, open };
    const notes: string[] = [];
    await runBench(
      { driver, endpoints, operations: { put: 1 }, maxOperations: 1, testDir },
      { onNote: (line) => void notes.push(line) },
    ).catch((error: Error) => notes.push(error.message));
    return notes.join('\n');
  });
}

test('if a store rejects the load, the error is reported and no writes are announced', async () => {
  expect(await notesOf(refuse)).toBe('driver x could not open a session: the store refuses the login');
});

test('if a store accepts the load, the writes are still announced', { tags: 'slow' }, async () => {
  expect(await notesOf(() => ({ run: () => ({ kind: 'ok' }) }))).toMatch(/^This run writes keys 1 to 100000/);
});

test('a repeated address is listed once', { tags: 'slow' }, async () => {
  const notes = await notesOf(() => ({ run: () => ({ kind: 'ok' }) }), Array(5).fill('127.0.0.1:1'));
  expect(notes).toMatch(/^This run writes keys 1 to 100000 of 127.0.0.1:1\.$/m);
});
