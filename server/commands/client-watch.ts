/** Enforces the time limits of clients. */
import type { LogEvent } from '../environment.js';
import type { ClientTimes } from '../node-options.js';
import type { ClientSession } from './client-session.js';

/** How often clients are checked for timeouts. */
const checkMs = 250;

type Lateness = 'request-not-whole' | 'not-logged-in' | 'idle';

/**
 * Disconnects clients that take too long to send a request or to log in, or that are idle for too long. It
 * uses the time of the last tick, to avoid reading the clock on every request.
 */
export class ClientWatch {
  readonly #times: ClientTimes;
  readonly #log: (event: LogEvent) => void;
  readonly #closed: Record<Lateness, number> = { 'request-not-whole': 0, 'not-logged-in': 0, idle: 0 };
  #nowMs: number;
  #checkAtMs = 0;

  constructor(times: ClientTimes, nowMs: number, log: (event: LogEvent) => void) {
    this.#times = times;
    this.#nowMs = nowMs;
    this.#log = log;
  }

  /** Called when a client has sent data. `hasRun` is true if the data completed at least one request. */
  received(client: ClientSession, hasRun: boolean): void {
    client.receivedMs = this.#nowMs;
    if (!client.reader.isWaiting || client.isPaused) client.partialSinceMs = 0;
    else if (hasRun || client.partialSinceMs === 0) client.partialSinceMs = this.#nowMs;
  }

  tick(nowMs: number, clients: Iterable<ClientSession>): void {
    this.#nowMs = nowMs;
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + checkMs;
    for (const client of clients) {
      const reason = this.#lateness(client);
      if (reason === undefined) continue;
      this.#closed[reason]++;
      client.isCutOff = true;
      const from = client.port.address ?? '';
      this.#log({ level: 'warn', event: 'client-too-slow', client: client.id, from, reason });
      client.port.destroy();
    }
  }

  counters(): readonly (readonly [string, number])[] {
    return [
      ['clients_slow_total', this.#closed['request-not-whole']],
      ['clients_not_logged_in_total', this.#closed['not-logged-in']],
      ['clients_idle_total', this.#closed.idle],
    ];
  }

  #lateness(client: ClientSession): Lateness | undefined {
    const { clientRequestMs, clientLoginMs, clientIdleMs } = this.#times;
    const nowMs = this.#nowMs;
    // A client cannot time out while it is paused or waiting for this node.
    if (client.isExclusive || client.isPaused || client.isCutOff) return undefined;
    if (client.rights === 0 && nowMs - client.loggedOutSinceMs > clientLoginMs) return 'not-logged-in';
    if (client.partialSinceMs > 0 && nowMs - client.partialSinceMs > clientRequestMs)
      return 'request-not-whole';
    const isIdle = clientIdleMs > 0 && client.replies.outstanding === 0;
    return isIdle && nowMs - client.receivedMs > clientIdleMs ? 'idle' : undefined;
  }
}
