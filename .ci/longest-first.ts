// The order in which test files begin. One that takes two minutes and begins last keeps everybody waiting for it alone, so
// the long ones come first, those that compute between those that wait; then the other end-to-end tests; then the rest.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Half a minute or more. */
const longest = [
  'server/e2e/chaos.e2e',
  'server/testing/simulation/register-run',
  'bench/run/open-loop.e2e',
  'server/testing/simulation/runs/simulated-run',
  'bench/run/faults.e2e',
  'server/testing/simulation/mutations/mutations',
  'server/e2e/redis-suite.e2e',
  'bench/run/bench.e2e',
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((a, b) => placeOf(a) - placeOf(b));
  }
}

function placeOf({ moduleId }: TestSpecification): number {
  const place = longest.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
  if (place >= 0) return place;
  return moduleId.endsWith('.e2e.test.ts') ? longest.length : longest.length + 1;
}
