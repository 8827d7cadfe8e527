/**
 * Detects whether a node is busy with requests, so that transfers can slow down in favour of the requests.
 * `RequestLoad` counts chunks of client input and messages from other members, in windows of 100 ms.
 */

const spanMs = 100;
/**
 * The number of events that makes a window busy. This is 500 per second, high enough that monitoring and
 * admin commands do not count as load.
 */
const eventsMin = 50;
/**
 * How long a node counts as busy after its last busy window. A transfer can delay requests so much that the
 * node briefly appears idle. A longer time would slow transfers that start after the load has ended.
 */
const holdMs = 200;

export class RequestLoad {
  /**
   * The node increments this for each chunk of client input and each request or reply from another member.
   */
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
