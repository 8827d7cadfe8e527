/** The result of a run, including any invariant violations. */
import type { Fault } from '../faults/action.js';
import type { ProbeCounts } from './probing.js';
import type { RunSettings } from './settings.js';

export interface Violation {
  /** The invariant's ID in ../INVARIANTS.md, such as `I41`. */
  readonly id: string;
  readonly message: string;
  readonly atMs: number;
  /**
   * Why the invariant is not guaranteed in these circumstances. If undefined, the violation fails the run.
   */
  readonly notPromised: string | undefined;
}

export interface RunResult {
  readonly settings: RunSettings;
  /** All scheduled actions, including those that never ran because the run ended early. */
  readonly actions: readonly Fault[];
  readonly violations: readonly Violation[];
  /** A hash of all events of the run, as 16 hexadecimal digits. Two runs of one seed have the same hash. */
  readonly hash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly operations: {
    readonly ok: number;
    readonly failed: number;
    readonly unknown: number;
    readonly acknowledgedWrites: number;
  };
  /** The number of injected faults of each kind. */
  readonly faults: ReadonlyMap<string, number>;
  readonly probes: ProbeCounts;
}

/** The result of a run of planned changes without faults. */
export interface PlannedResult extends Pick<RunResult, 'violations' | 'simulatedMs'> {
  /** The kinds of the changes that were made. */
  readonly changes: readonly string[];
  readonly requests: number;
}

/** The violations that make the run a failure. */
export function failuresOf({ violations }: Pick<RunResult, 'violations'>): Violation[] {
  return violations.filter(({ notPromised }) => notPromised === undefined);
}
