import type { Stacks } from '../../../results/stacks.js';
import type { Edge } from '../../load/v8-sampler.js';

/** A profiler that is sampling a store. */
export interface Recorder {
  mark(edge: Edge): void;
  /** Resolves with the CPU time between the marks. */
  stop(): Promise<Recording>;
  /** Ends the profiler and removes its files, whether or not it was stopped. */
  close(): Promise<void>;
}

export interface Recording {
  readonly stacks: Stacks;
  /** Describes the store and the load, once the run has ended. */
  readonly measured?: string;
  /** What the stacks lack, and what to do about it. */
  readonly notes: readonly string[];
}
