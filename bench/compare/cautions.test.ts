import { expect, test } from 'vitest';
import { sampleResults } from '../../charts/testing/samples.js';
import type { Results } from '../../results/schema.js';
import { runCautions } from './cautions.js';

function unstable(reason: string): Results {
  const results = sampleResults();
  return {
    ...results,
    total: { ...results.total, failed: 0 },
    verdict: { kind: 'UNSTABLE', reasons: [reason] },
  };
}

test('runs with the same thing to do get one warning, with all that was found', () => {
  const runs = [
    unstable('Run 20 s or more: 3 windows are too few'),
    unstable('Run 30 s or more: 2 windows are too few, and 732 operations are too few'),
  ];
  expect(runCautions([{ label: 'a', runs }])).toEqual([
    'both runs of a are UNSTABLE: Run 20 s or more: 3 windows are too few, and 732 operations are too few',
  ]);
});
