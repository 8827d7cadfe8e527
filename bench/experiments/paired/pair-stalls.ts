// Watches the machine for stalls during a series of pairs in slices.
import type { Stall } from '../../stores/probes/machine-stalls.js';
import { StallWatch } from '../../stores/probes/stall-watch.js';

/** Call `stop` however the series ends. */
export class PairStalls {
  /** The processes of the stores in the current pair. On a large machine, the watch follows their threads. */
  storePids: readonly number[] = [];
  readonly #watch =
    process.platform === 'linux' ? new StallWatch({ storePids: () => this.storePids }) : undefined;

  constructor() {
    this.#watch?.start(performance.now());
  }

  get stalls(): Stall[] {
    return this.#watch?.freezes ?? [];
  }

  stop(): void {
    this.#watch?.stop();
  }
}
