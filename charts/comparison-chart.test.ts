import { expect, test } from 'vitest';
import { comparisonChart } from './comparison-chart.js';
import { toSvg } from './render.js';
import { sampleComparison } from './testing/samples.js';

function chartOf(effects: readonly number[], high: number | null = null): Promise<string> {
  const metrics = effects.map((effect, i) => ({
    metric: `m${i}`,
    a: 1,
    b: 1 + effect,
    effect,
    finding: 'unknown' as const,
    interval: { low: effect, high },
  }));
  return toSvg(
    comparisonChart({ ...sampleComparison(), noise: [], sides: [{ label: 'b', runs: 4, metrics }] }),
  );
}

test('equal ratios are equally far apart', async () => {
  const svg = await chartOf([-0.75, 0, 3]);
  const points = svg.matchAll(/mark-symbol[^>]*><path[^>]* transform="translate\(([\d.]+)/g);
  const [quarter = 0, same = 0, fourfold = 0] = [...points].map(([, x]) => Number(x));
  expect(same - quarter).toBeGreaterThan(100);
  expect(fourfold - same).toBeCloseTo(same - quarter, 3);
});

test('an absurd interval, as version 0.1 stored them, is cut off', async () => {
  const svg = await chartOf([5], 5.9e58);
  expect(svg).toContain('6× to &gt;1000×');
  expect(svg).toContain('>10×<');
});
