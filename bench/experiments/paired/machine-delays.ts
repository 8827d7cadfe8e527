// Watches what the machine does to pairs in slices: how much other programs run, and when a core stalls.
import { notIdleMs } from '../../../platform/cpu-times.js';
import { StallWatch } from '../../stores/probes/stall-watch.js';
import type { MachinePhase } from './undisturbed-rate.js';

/** The kernel reports idle time in steps of this size, so this much of other programs' time may be rounding. */
const tickUs = 10_000;

/** One watch serves all pairs of a series. Call `stop` however the series ends. */
export class MachineDelays {
  /** The processes of the stores in the current pair. */
  storePids: readonly number[] = [];
  readonly #watch: StallWatch | undefined;

  constructor() {
    if (process.platform !== 'linux') return;
    this.#watch = new StallWatch({ storePids: () => this.storePids });
    this.#watch.start(performance.now());
  }

  /** Returns a counter of the CPU time outside rkv. Only the difference between two readings is meaningful. */
  readOutsideUs(): number {
    const { user, system } = process.cpuUsage();
    return 1000 * notIdleMs(performance.now()) - user - system;
  }

  /** `outsideUs` is the CPU time outside rkv during the phase, of which the stores used `storesUs`. */
  phaseOf({ outsideUs, storesUs }: { outsideUs: number; storesUs: number }): MachinePhase {
    return { othersUs: outsideUs - storesUs - tickUs, stalls: this.#watch?.freezes ?? [] };
  }

  stop(): void {
    this.#watch?.stop();
  }
}
