import { expect, test } from 'vitest';
import { untilInStep } from './in-step.js';

test('after a delay of ten slices, both loads still take every turn, and end together', () => {
  const clocks = [0, 0];
  const turns = [0, 0];
  for (let round = 0; clocks.some((nowUs) => nowUs < 40_000); round++)
    for (const load of [0, 1].filter((one) => clocks[one]! < 40_000)) {
      const untilUs = untilInStep({
        nowUs: clocks[load]!,
        latestUs: Math.max(...clocks),
        endUs: 40_000,
        stepUs: 400,
      });
      expect(untilUs - clocks[load]!).toBeLessThan(800);
      clocks[load] = untilUs + (round === 20 && load === 0 ? 4000 : 0);
      turns[load]!++;
    }
  expect(Math.abs(turns[0]! - turns[1]!)).toBeLessThanOrEqual(1);
});
