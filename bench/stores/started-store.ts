// A store that rkv has started for a run: one or more server processes that faults can act on.
import type { Undo } from '../faults/fault-runner.js';
import type { ClusterFault } from '../faults/index.js';
import type { Pinning } from './pin-cores.js';

export interface StartedStore {
  endpoints: { host: string; port: number }[];
  /** The store's description in the report. */
  description: string;
  product: string;
  pinning?: Pinning | undefined;
  /** Names of the servers that exited unexpectedly, as opposed to being stopped by a fault. */
  readonly lost: readonly string[];
  /** The current process ID of each server. */
  pids(): number[];
  /** Stops the servers. It is safe to call more than once. */
  stop(): Promise<void>;
  /** Injects the fault and resolves with a function that undoes it. Rejects with the reason if it cannot be injected. */
  perform(fault: ClusterFault): Promise<Undo | undefined>;
}
