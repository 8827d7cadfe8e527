import { expect, test } from 'vitest';
import { wholeRunMetric } from '../statistics/metric.js';
import { couldProduce } from './evidence.js';
import { effect, flaw } from './flaw.js';
import { asProducerFlaw } from './judge-delivery.js';

test("a late producer excuses a delivery's service time, so the store is not blamed", () => {
  const late = flaw('generator-late', {
    problem: '',
    advice: '',
    effects: [effect(['response-time'], 'too-high')],
  });
  const claim = { metric: { ...wholeRunMetric('p99'), time: 'service' }, is: 'bad' } as const;
  expect(couldProduce(late, claim, 10)).toBe(false);
  expect(couldProduce(asProducerFlaw(late), claim, 10)).toBe(true);
});
