// Holds the sessions of an in-process store from one load of a run to the next, because closing them could close the
// store or discard its records. bench/run/run-sessions.ts decides when that is needed.
import { within } from './guards/probe-session.js';
import { closeMsMax } from './load-plan.js';
import type { OpenLoad } from './open-load.js';

export class KeptSessions {
  readonly #loads: OpenLoad[] = [];

  /** A store that admits one client at a time gets a second attempt, without the earlier sessions. */
  async open(openLoad: () => Promise<OpenLoad>): Promise<OpenLoad> {
    try {
      return await openLoad();
    } catch (error) {
      if (this.#loads.length === 0) throw error;
      await this.close();
      return openLoad();
    }
  }

  keep(load: OpenLoad): void {
    this.#loads.push(load);
  }

  /** Closes the newest sessions first, so that those which only read cannot overwrite what earlier ones flush. */
  async close(): Promise<void> {
    for (const load of this.#loads.splice(0).reverse())
      await within(closeMsMax, load.close()).catch(() => {});
  }
}
