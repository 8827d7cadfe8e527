// What is said before the first write where the store cannot be asked what it holds.
import { expect, test } from 'vitest';
import type { Driver } from '../driver.js';
import { runBench } from '../embedding.js';
import { withFolder } from '../testing/run-rkv.js';

const refuse = () => Promise.reject(new Error('the store refuses the login'));

/** The notes of a run of one put, and its error. */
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

test('a store that refuses the load has its refusal said, and no writes', async () => {
  expect(await notesOf(refuse)).toBe('the store refuses the login');
});

test('one that takes the load has its writes said all the same', async () => {
  expect(await notesOf(() => ({ run: () => ({ kind: 'ok' }) }))).toMatch(/^This run writes keys 1 to 100000/);
});

test('an address that is given several times is named once', async () => {
  const notes = await notesOf(() => ({ run: () => ({ kind: 'ok' }) }), Array(5).fill('127.0.0.1:1'));
  expect(notes).toMatch(/^This run writes keys 1 to 100000 of 127.0.0.1:1\.$/m);
});
