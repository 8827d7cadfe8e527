/**
 * Detects whether a node is busy with requests, so that transfers can yield to them. It counts client chunks
 * and peer messages in windows of 100 ms.
 */

const spanMs = 100;
/** This is 500 per second, so that monitoring and admin commands do not count as load. */
const eventsMin = 50;
/**
 * How long a node stays busy after its last busy window, because requests that a transfer delays look like no
 * load. A longer time would slow transfers that start after the load has ended.
 */
const holdMs = 200;

export class RequestLoad {
  /** Incremented for each event that someone is waiting on. */
  events = 0;
  isBusy = false;
  #spanEndMs = 0;
  #busyUntilMs = 0;

  /** Call this every few milliseconds. */
  tick(nowMs: number): void {
    // A window can count as busy before it has ended.
    if (this.events >= eventsMin) this.#busyUntilMs = nowMs + holdMs;
    this.isBusy = nowMs < this.#busyUntilMs;
    if (nowMs < this.#spanEndMs) return;
    this.events = 0;
    this.#spanEndMs = nowMs + spanMs;
  }
}
