// Says what a comparison's gate does not cover. These checks are not required, so they never change the exit code.
import type { Check } from '../../../results/checks.js';
import type { Metric } from '../../statistics/index.js';
import { clearlyWorse, detailsOf, worseText } from '../series/clearly-worse.js';
import type { ComparisonRules, Side } from './comparison.js';

interface Gated extends ComparisonRules {
  readonly gated: readonly Metric[];
  /** The labels of the sides that fail anyway. Whatever else is worse there is mostly a consequence. */
  readonly failed: readonly string[];
}

/** Returns a failed check for everything outside the gate in which a side is clearly worse than the first. */
export function ungatedChecks([baseline, ...others]: readonly Side[], rules: Gated): Check[] {
  const skipped = rules.gated.map(({ name }) => name);
  const confidence = 1 - (1 - rules.confidence) / others.length;
  const tests = { confidence, skipped, tolerance: rules.tolerance, isPaired: rules.design === 'pairs' };
  return others
    .filter(({ label }) => !rules.failed.includes(label))
    .flatMap(({ label, runs }) =>
      clearlyWorse(baseline!.runs.map(detailsOf), runs.map(detailsOf), tests).map((worse): Check => {
        // --metric replaces the default gate, so the advice repeats that gate.
        const flags = [worse.metric.name, ...skipped].map((name) => `--metric ${name}`).join(' ');
        return {
          kind: 'comparison',
          name: `${worse.metric.name} of ${label}`,
          outcome: 'failed',
          reason: `${worseText(worse)}; to gate on it, use ${flags}`,
          required: false,
        };
      }),
    );
}
