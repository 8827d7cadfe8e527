import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { InProcessWatch } from './in-process.js';

test.each([
  [100, true],
  [0, false],
])('a load that ends after one turn is still sampled: %d operations in flight', async (inFlight, waits) => {
  const resources = vi.spyOn(process, 'getActiveResourcesInfo').mockReturnValue([]);
  onTestFinished(() => resources.mockRestore());
  const watch = new InProcessWatch(() => inFlight);
  watch.start();
  await nextTurn();
  expect(watch.stop()).toEqual({ waits });
});
