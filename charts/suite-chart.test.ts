import { expect, test } from 'vitest';
import type { LoadReport } from '../results/suite.js';
import { toSvg } from './render.js';
import { suiteChart } from './suite-chart.js';

function load(name: string, metric: string, effect: number): LoadReport {
  const change = {
    effect,
    interval: { low: effect - 0.01, high: effect + 0.01 },
    outcome: 'failed' as const,
  };
  return {
    name,
    shape: '',
    state: 'worse',
    pairs: 9,
    metrics: [{ metric, values: [1, 1 + effect], change }],
  };
}

test('half the throughput is drawn where twice the CPU time is', { tags: 'slow' }, async () => {
  const chart = suiteChart({
    suite: 'kv',
    sides: ['old', 'new'].map((label) => ({ label, version: null, started: true })),
    confidence: 0.95,
    tolerance: 0.05,
    seconds: 1,
    loads: [load('works', 'store_cpu_us_per_op', 1), load('waits', 'rate', -0.5)],
    repeat: '',
    conclusion: { outcome: 'failed', exitCode: 4, headline: 'FAILED: new is worse', checks: [] },
  });
  for (const name of ['works', 'waits'])
    expect(JSON.stringify(chart)).toMatch(new RegExp(`"name":"${name}"[^}]*"at":0\\.693`));
  const svg = await toSvg(chart);
  expect(svg).toContain('throughput -50% (-51% to -49%), worse');
  expect(svg).not.toContain('PASSED');
});
