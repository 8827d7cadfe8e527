/**
 * The state of the links with one member, which peer-links.ts acts on. A member is up while both its incoming
 * and outgoing connections are open and it is not suspected.
 */
import type { OutputPort } from '../environment.js';
import type { MemberAddress } from '../membership/index.js';
import { type Checksum, FrameReader, FrameWriter, linkProtocolOldest } from '../protocol/index.js';
import type { NodeName } from '../ring/index.js';

/**
 * A larger batch is sent before the tick ends, so the other side can start on it and the memory can be
 * reused.
 */
export const batchBytesMax = 256 * 1024;

export class Peer {
  /** The member number that this node assigned to it. */
  readonly member: number;
  /** The messages queued during this tick. */
  readonly frames: FrameWriter;
  address: MemberAddress;
  /** The outgoing connection, which carries all requests and replies to the member. */
  port: OutputPort | undefined;
  /** Why the last outgoing connection closed or failed to open. */
  closedBecause: string | undefined;
  /** Whether a connection attempt is in progress. */
  isConnecting = false;
  /** The incoming connection, once its hello has arrived. */
  incoming: IncomingLink | undefined;
  /** The incarnation of the peer's process, taken from its hello message. */
  incarnation = 0;
  /** A higher incarnation that it had earlier. This is kept until the next hello reports it back. */
  laterIncarnation: number | undefined;
  /** Its last incarnation that answered a heartbeat, and so has received this node's hello. */
  answeredIncarnation = 0;
  /** The newest link protocol that both nodes support. Features of newer versions must not be sent. */
  protocolVersion = linkProtocolOldest;
  /** When data was last received from it. */
  receivedMs = 0;
  /** The time in its last heartbeat on this link, if there has been one. */
  clockMs: number | undefined;
  /** The ring epoch that its requests use, or 0 until it announces one. */
  ringEpoch = 0;
  /** When it went down. This is meaningless while it is up. */
  downSinceMs: number;
  /** When the next connection attempt may start, and the backoff after that. */
  retryAtMs = 0;
  retryWaitMs: number;
  isUp = false;
  isDirty = false;

  constructor(options: {
    member: number;
    address: MemberAddress;
    nowMs: number;
    retryFirstMs: number;
    checksum: Checksum;
  }) {
    this.member = options.member;
    this.address = options.address;
    this.downSinceMs = options.nowMs;
    this.retryWaitMs = options.retryFirstMs;
    this.frames = new FrameWriter(options.checksum);
  }

  /** Without a connection the messages are dropped, and their requests finish by quorum or timeout. */
  sendFrames(): void {
    const frames = this.frames.take();
    if (frames !== undefined) this.frames.release(this.port === undefined || this.port.write(frames));
  }
}

/** The receiving end of a link. The node never writes to it. */
export interface IncomingPort {
  /** Returns an error if the other end may not use this node name. Undefined if any name is allowed. */
  readonly nameProblem?: (name: NodeName) => string | undefined;
  destroy(): void;
}

/** A connection that another node has opened to this one. */
export class IncomingLink {
  readonly port: IncomingPort;
  readonly reader: FrameReader;
  /** The other node's name, once its hello has arrived. */
  name: NodeName | undefined;
  /** Its member number, or -1 until it is known to be a member. */
  member = -1;
  /** From its hello: its incarnation, and the newest link protocol that both nodes support. */
  incarnation = 0;
  protocolVersion = linkProtocolOldest;
  /** Its cluster ID, if that is a different cluster that may list this node as a member. */
  foreignCluster: string | undefined;
  /** When data was last received on this link. */
  receivedMs = 0;
  /** Everything still to arrive was sent after this time on this node's clock. Only tracked for members. */
  sentAfterMs = 0;
  isClosed = false;

  constructor(port: IncomingPort, checksum: Checksum) {
    this.port = port;
    this.reader = new FrameReader(checksum);
  }
}
