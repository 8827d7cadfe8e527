import { expect, test } from 'vitest';
import { nullDriver } from './null.js';
import { runLoad } from './wire/testing/run-load.js';

test('fails the operations that fail in basho_bench', { tags: 'slow' }, async () => {
  const operations = { do_something: 7, an_error: 1, another_error: 2 };
  const { total } = await runLoad(nullDriver, [], { operations, order: 'sequence', concurrentWorkers: 1 });
  expect(total).toMatchObject({ ok: 70, failed: 30 });
});
