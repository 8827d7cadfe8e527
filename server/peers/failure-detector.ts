/**
 * Decides when a member is considered down: when it has been silent for `suspectMs`, or when its messages may
 * be more than `lateMs` old.
 *
 * A stopped member is silent, but a slow link is not, because its backlog keeps arriving. Each heartbeat
 * therefore carries the sender's time and echoes the latest time received from the other side. Everything
 * after it was sent later than the echoed time on the receiver's own clock, so clocks need not agree. A link
 * that might deliver anything older than `lateMs` is closed, so no message takes effect later than that.
 *
 * peer-links.ts opens connections and closes those of suspected members.
 */
import type { LinkTimes } from '../node-options.js';
import { flagHeard, type LinkMessage } from '../protocol/index.js';
import type { IncomingLink, Peer } from './peer.js';

export class FailureDetector {
  readonly #times: LinkTimes;
  #heartbeatAtMs = 0;
  #tickedMs: number | undefined;

  constructor(times: LinkTimes) {
    this.#times = times;
  }

  /** Returns the reason if a peer or non-member has been silent for too long, otherwise undefined. */
  silence({ receivedMs }: Pick<Peer | IncomingLink, 'receivedMs'>, nowMs: number): string | undefined {
    const { suspectMs } = this.#times;
    return nowMs - receivedMs > suspectMs ? `nothing was received for ${suspectMs} ms` : undefined;
  }

  /**
   * Returns the reason if a member's messages may be too old and its link must be closed, otherwise
   * undefined.
   */
  lateness({ sentAfterMs }: IncomingLink, nowMs: number): string | undefined {
    const { lateMs } = this.#times;
    return nowMs - sentAfterMs > lateMs
      ? `its messages may have been sent more than ${lateMs} ms ago`
      : undefined;
  }

  /**
   * Discounts time during which this node itself was stalled, because the others' messages are still waiting
   * to be read. Call this on every tick, before `silence`.
   */
  excusePause(links: Iterable<Peer | IncomingLink>, nowMs: number): void {
    const pausedMs = nowMs - (this.#tickedMs ?? nowMs);
    this.#tickedMs = nowMs;
    if (pausedMs < this.#times.heartbeatMs) return;
    for (const link of links) link.receivedMs = Math.min(link.receivedMs + pausedMs, nowMs);
  }

  /** Returns true once per heartbeat interval. */
  isHeartbeatDue(nowMs: number): boolean {
    if (nowMs < this.#heartbeatAtMs) return false;
    this.#heartbeatAtMs = nowMs + this.#times.heartbeatMs;
    return true;
  }

  onHeartbeat(
    { flags, slot, generation }: LinkMessage,
    { link, peer, nowMs }: { link: IncomingLink; peer: Peer; nowMs: number },
  ): void {
    peer.clockMs = slot;
    if ((flags & flagHeard) === 0) return;
    // Times are sent modulo 2^32. A time from an earlier incarnation of this node may look very old, which
    // has no effect.
    const agoMs = (Math.floor(nowMs) - generation) >>> 0;
    link.sentAfterMs = Math.max(link.sentAfterMs, nowMs - agoMs);
  }
}
