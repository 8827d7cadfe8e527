// Keeps the sessions of an in-process store open from one load of a run to the next. Closing them could close the store,
// or discard its records.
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

  async close(): Promise<void> {
    await Promise.allSettled(this.#loads.splice(0).map((load) => load.close()));
  }
}
