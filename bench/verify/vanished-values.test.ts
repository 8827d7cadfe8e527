// A value from before the run is known only from reads. If it disappears, that is a lost write, not a phantom.
import { expect, test } from 'vitest';
import { checkHistory } from './check-history.js';
import { earlierValueId, History, kindDelete, kindPut, kindRead, sawNothing, valueId } from './history.js';
import { violationsOf } from './verification.js';

const auditor = 99;
const old = earlierValueId(1, 7);

/** Operations of one key, each from its number in the list to half a microsecond later. */
function check(...operations: readonly (readonly [kind: number, worker: number, value: number])[]) {
  const history = new History(20);
  operations.forEach(([kind, worker, value], at) => {
    history.add({ kind, worker, key: 1, value, callUs: at, returnUs: at + 0.5 });
  });
  const { counts, examples } = checkHistory(history, { auditor });
  const found = Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
  return {
    found,
    examples,
    broken: (['integrity', 'no-lost-writes'] as const).filter((one) => violationsOf(one, counts).length > 0),
  };
}

test('a value from before the run that is gone at the end has vanished, which is no phantom', () => {
  const gone = check(
    [kindRead, 1, old],
    [kindRead, 2, sawNothing],
    [kindRead, 1, old],
    [kindRead, 1, sawNothing],
    [kindRead, 2, sawNothing],
    [kindRead, auditor, sawNothing],
  );
  expect(gone.found).toEqual({ vanished: 1, 'monotonic-reads': 1, 'not-linearizable': 1 });
  expect(gone.broken).toEqual(['no-lost-writes']);
  const vanished = gone.examples.find(({ kind }) => kind === 'vanished')!;
  expect(vanished.atSeconds, 'the first read after which it was never seen again').toBeCloseTo(3.5e-6, 8);
  expect(vanished.detail).toContain('lost, expired or evicted');
});

test('one that a read missed, and that was there at the end, has not', () => {
  const missed = check([kindRead, 1, old], [kindRead, 1, sawNothing], [kindRead, auditor, old]);
  expect(missed.found).toEqual({ 'monotonic-reads': 1, 'not-linearizable': 1 });
  expect(missed.broken).toEqual([]);
});

test('nothing has vanished that the run itself has replaced or deleted', () => {
  const written = [kindPut, 1, valueId(1, 1)] as const;
  const lost = check([kindRead, 1, old], written, [kindRead, auditor, sawNothing]);
  expect(lost.found).toEqual({ 'lost-write': 1, 'not-linearizable': 1 });
  const deleted = check([kindRead, 1, old], [kindDelete, 1, sawNothing], [kindRead, auditor, sawNothing]);
  expect(deleted.found).toEqual({});
});
