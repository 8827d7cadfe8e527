import { expect, test } from 'vitest';
import { propertyRuns } from '../../platform/testing/property-runs.js';
import { Xoshiro128 } from '../statistics/random/index.js';
import { type Block, meetDeadlines } from './meet-deadlines.js';

/** Tries every order of the blocks, each starting as early as it can. Unknown puts are blocks that may be left out. */
function bruteForce(rest: readonly Block[], time: number, deadline: number): boolean {
  if (deadline === Infinity && rest.every(({ first }) => first === Infinity)) return true;
  return rest.some((next, index) => {
    const start = Math.max(time, next.call);
    const end = Math.max(start, next.last);
    if (start > Math.min(deadline, next.first) || rest.some((other) => other !== next && other.first < end))
      return false;
    return bruteForce(rest.toSpliced(index, 1), end, next.deadline);
  });
}

test('agrees with brute force', () => {
  const count = propertyRuns(10_000);
  const verdicts = { met: 0, missed: 0 };
  for (let seed = 1; seed <= count; seed++) {
    const random = new Xoshiro128([seed, 2, 3]);
    const below = (limit: number): number => (random.next() >>> 8) % limit;
    const spread = 2 + below(14);
    const blocks = Array.from({ length: 1 + below(8) }, (_, i): Block => {
      const call = 4 * i - below(spread);
      const [first, last] = [4 * i + below(spread), below(2) === 0 ? call : 4 * i + below(3)];
      return {
        id: i + 1,
        call,
        first,
        last,
        deadline: below(3) === 0 ? Infinity : Math.max(first, last) + below(6),
      };
    }).sort((a, b) => a.call - b.call);
    const calls = Array.from({ length: below(4) }, () => below(24)).sort((a, b) => a - b);
    const puts = calls.map(
      (call): Block => ({ id: -1, call, first: Infinity, last: call, deadline: Infinity }),
    );
    const never = { call: -Infinity, first: -Infinity, last: -Infinity };
    const initial: Block = { id: 0, ...never, deadline: below(2) === 0 ? Infinity : below(6) };
    const relaxed = blocks.map((block) => ({ ...block, deadline: Infinity }));
    if (!bruteForce(relaxed, -Infinity, Infinity)) continue;
    const verdict = bruteForce([...blocks, ...puts], -Infinity, initial.deadline) ? 'met' : 'missed';
    verdicts[verdict]++;
    const found = meetDeadlines([initial, ...blocks], calls, 1e6);
    const isRight =
      verdict === 'met' ? found === undefined : typeof found === 'object' && found.deadline < Infinity;
    if (!isRight) expect.fail(`seed ${seed} is ${verdict}: ${JSON.stringify(found)}`);
  }
  expect(Math.min(verdicts.met, verdicts.missed) / count).toBeGreaterThan(0.2);
}, 600_000);
