/**
 * Decides when a member is suspected, and so taken for down: when nothing was received from it for `suspectMs`, or when
 * what is received may have been sent more than `lateMs` ago.
 *
 * A stopped member is silent; a late link need not be, since what waits in it still arrives. So a heartbeat carries its
 * sender's time, and returns the newest time that the sender has received from the other side. Whatever comes behind it
 * was sent after that time, by the receiver's own clock: no two clocks need agree. A link on which something older than
 * `lateMs` may come is ended, so no message takes effect later than that.
 *
 * Connecting, and ending the links of suspected members, is left to peer-links.ts.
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

  /** Why a peer, or a node that is no member, is suspected for its silence; undefined while it is not. */
  silence({ receivedMs }: Pick<Peer | IncomingLink, 'receivedMs'>, nowMs: number): string | undefined {
    const { suspectMs } = this.#times;
    return nowMs - receivedMs > suspectMs ? `nothing was received for ${suspectMs} ms` : undefined;
  }

  /** Why the link of a member must be ended, if its messages may be too old; undefined while they are not. */
  lateness({ sentAfterMs }: IncomingLink, nowMs: number): string | undefined {
    const { lateMs } = this.#times;
    return nowMs - sentAfterMs > lateMs
      ? `its messages may have been sent more than ${lateMs} ms ago`
      : undefined;
  }

  /**
   * Excuses silence while this node itself stood still: what the others sent meanwhile is still to be read. To be
   * called in each tick, before `silence`.
   */
  excusePause(links: Iterable<Peer | IncomingLink>, nowMs: number): void {
    const pausedMs = nowMs - (this.#tickedMs ?? nowMs);
    this.#tickedMs = nowMs;
    if (pausedMs < this.#times.heartbeatMs) return;
    for (const link of links) link.receivedMs = Math.min(link.receivedMs + pausedMs, nowMs);
  }

  /** Whether heartbeats are due; true once for each interval. */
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
    // In 32 bits, as it was sent. A time of an earlier incarnation of this node may look long ago, and changes nothing.
    const agoMs = (Math.floor(nowMs) - generation) >>> 0;
    link.sentAfterMs = Math.max(link.sentAfterMs, nowMs - agoMs);
  }
}
