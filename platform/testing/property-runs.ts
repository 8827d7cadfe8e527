// The seed and the number of inputs of every randomized test.

/** The default is fixed, so that a test run depends only on the code. fast-check gets it from .ci/fixed-seed.ts. */
export const testSeed: number = Number(process.env.RKV_SEED ?? 20_260_101);

/** Returns how many inputs a test should try: `usual`, unless FUZZ_RUNS is set. */
export function propertyRuns(usual: number): number {
  return Number(process.env.FUZZ_RUNS ?? usual);
}
