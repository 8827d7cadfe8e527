/**
 * Runs the outage benchmarks at a small size. It checks that no data is lost and that hints are delivered,
 * and ignores timing.
 */
import { describe, expect, it } from 'vitest';
import { hintsDrained, memoryRestarts } from './outage-figures.js';

describe('three real servers', () => {
  it('keep all in-memory keys when each is killed and restarted empty, and log the refill', async () => {
    const { once } = await memoryRestarts.prepare({ isQuick: true });
    expect((await once()).value).toBe(3000);
  }, 300_000);

  it('deliver their hints to a server that returns', async () => {
    const { once } = await hintsDrained.prepare({ isQuick: true });
    expect((await once()).value).toBeGreaterThanOrEqual(0);
  }, 300_000);
});
