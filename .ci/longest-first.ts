// Starts the slowest test files first, so that the run does not end with one worker busy and the others idle.
// CPU-bound files alternate with files that mostly wait.
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The slowest files of the whole test suite, including the end-to-end tests. */
const longest = [
  'drivers/redis/cluster/redis-cluster.e2e',
  'server/e2e/chaos.e2e',
  'server/testing/simulation/register-run',
  'bench/run/open-loop.e2e',
  'server/testing/simulation/runs/simulated-run',
  'bench/stores/failover-examples.e2e',
  'bench/run/faults.e2e',
  'server/testing/simulation/mutations/mutations',
  'server/e2e/services.e2e',
  'server/testing/simulation/services/service-run',
  'server/e2e/redis-suite.e2e',
  'bench/run/bench.e2e',
  'bench/testing/defects/defects.e2e',
  'server/e2e/restarts-page.e2e',
  'bench/run/verify.e2e',
  'bench/experiments/suite/decide-loads',
  'bench/experiments/series/warm-up.e2e',
  'bench/experiments/suite/suite.e2e',
  'bench/experiments/profile/native-profile.e2e',
  'drivers/write-a-driver.e2e',
  'server/e2e/restarts.e2e',
  'bench/stores/own-network.e2e',
  'server/e2e/tutorial.e2e',
  'server/e2e/extension-pages.e2e',
  'bin/smoke',
  'server/storage/lmdb/bad-disk',
  'bench/load/loop-contract',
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
