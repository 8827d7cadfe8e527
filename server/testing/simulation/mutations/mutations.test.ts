/** Each mutation is found: the invariant that it breaks fails within a few seeds, or in its scenario. */
import { afterEach, describe, expect, it } from 'vitest';
import { limitInlining } from '../../../../platform/v8-flags.js';
import { runPlanned } from '../planned/planned-run.js';
import { drawPlannedSettings } from '../planned/planned-settings.js';
import { failuresOf, type PlannedResult, type RunResult } from '../runs/run-result.js';
import { drawSettings } from '../runs/settings.js';
import { simulate } from '../runs/simulated-run.js';
import { runScenario } from '../scenario.js';
import { drawServiceSettings, runServices } from '../services/service-run.js';
import type { ScenarioMutation, SeedMutation } from './mutation.js';
import { type PlannedMutation, plannedMutations } from './planned-mutations.js';
import { scenarioMutations } from './scenario-mutations.js';
import { seedMutations } from './seed-mutations.js';
import { serviceMutations } from './service-mutations.js';

limitInlining();
const durationMs = 10_000;
let restore = () => {};
afterEach(() => restore());

/** Returns the run for the first seed that violates an invariant. */
function brokenBySeeds({ settings, seeds }: SeedMutation): RunResult {
  for (let seed = 1; seed <= seeds; seed++) {
    const result = simulate({ settings: settings(drawSettings({ seed, durationMs })) });
    if (failuresOf(result).length > 0) return result;
  }
  throw new Error(`none of ${seeds} seeds breaks an invariant`);
}

/** Runs the scenario without the indentation that it has in the source. */
const resultOf = ({ scenario }: ScenarioMutation) => runScenario(scenario.trim().replaceAll(/\n +/g, '\n'));

function expectFound(mutation: PlannedMutation, run: (seed: number) => PlannedResult): void {
  restore = mutation.apply();
  const seeds = Array.from({ length: mutation.seeds }, (_, i) => i + 1);
  const seed = seeds.find((one) => mutation.breaks.includes(run(one).violations[0]?.id ?? ''));
  restore();
  expect(seed).toBeDefined();
  expect(run(seed!).violations).toEqual([]);
}

describe('a mutation', () => {
  it.each(seedMutations)('$name is found by seeds, and that run passes without it: $bug', (mutation) => {
    restore = mutation.apply();
    const found = brokenBySeeds(mutation);
    expect(mutation.breaks).toContain(failuresOf(found)[0]!.id);
    restore();
    // Stop where the failing run stopped, because later events say nothing about this mutation.
    const same = simulate({ settings: found.settings, untilMs: found.simulatedMs });
    expect(failuresOf(same)).toEqual([]);
  });

  it.each(plannedMutations)('$name is found by planned changes, which pass without it: $bug', (mutation) =>
    expectFound(mutation, (seed) => runPlanned({ ...drawPlannedSettings(seed), ...mutation.settings })),
  );

  it.each(serviceMutations)(
    '$name is found by a run of services, which passes without it: $bug',
    (mutation) =>
      expectFound(mutation, (seed) => runServices({ ...drawServiceSettings(seed), ...mutation.settings })),
  );

  it.each(scenarioMutations)('$name is found by its scenario, which passes without it: $bug', (mutation) => {
    expect(resultOf(mutation)).toMatchObject({ mistakes: [], broken: [] });
    restore = mutation.apply();
    expect(mutation.breaks).toContain(resultOf(mutation).broken[0]);
  });
});
