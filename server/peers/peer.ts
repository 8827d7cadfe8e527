/**
 * The links with one other member, as plain state; peer-links.ts decides on it. A member is up while both connections
 * are open, the one to it and the one from it, and it is not suspected.
 */
import type { OutputPort } from '../environment.js';
import type { MemberAddress } from '../membership/index.js';
import { type Checksum, FrameReader, FrameWriter, linkProtocolOldest } from '../protocol/index.js';
import type { NodeName } from '../ring/index.js';

/** A longer batch leaves before its tick ends: the other side begins with it, and its memory can be used again. */
export const batchBytesMax = 256 * 1024;

export class Peer {
  /** The number that this node has given to it. */
  readonly member: number;
  /** Messages of this tick. */
  readonly frames: FrameWriter;
  address: MemberAddress;
  /** The connection to it: all messages for it go there, requests and replies alike. */
  port: OutputPort | undefined;
  /** Why the last one ended, or could not be opened. */
  closedBecause: string | undefined;
  /** An attempt to connect is under way. */
  isConnecting = false;
  /** The connection from it, once its hello has come. */
  incoming: IncomingLink | undefined;
  /** The incarnation of its process, from its hello. */
  incarnation = 0;
  /** A higher incarnation that it had before this one, until the next hello tells it so. */
  laterIncarnation: number | undefined;
  /** Its last incarnation that has answered a heartbeat, and so has had the hello of this node. */
  answeredIncarnation = 0;
  /** The newest link protocol that both nodes know; what a newer one brought may not be sent. */
  protocolVersion = linkProtocolOldest;
  /** When something was last received from it. */
  receivedMs = 0;
  /** Its clock, from its last heartbeat on this link; undefined before the first. */
  clockMs: number | undefined;
  /** The epoch of the ring by which it sends its requests; 0 before it has announced one. */
  ringEpoch = 0;
  /** Since when it has been down; meaningless while it is up. */
  downSinceMs: number;
  /** When the next attempt to connect may begin, and the wait after that. */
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

  /** Without a connection the messages are lost, and their requests end by quorum or deadline. */
  sendFrames(): void {
    const frames = this.frames.take();
    if (frames !== undefined) this.frames.release(this.port === undefined || this.port.write(frames));
  }
}

/** The receiving end of a link; the node never writes to it. */
export interface IncomingPort {
  /** Why the node at the other end may not have a name; absent where every name is allowed. */
  readonly nameMistake?: (name: NodeName) => string | undefined;
  destroy(): void;
}

/** A connection that another node has opened to this one. */
export class IncomingLink {
  readonly port: IncomingPort;
  readonly reader: FrameReader;
  /** The node at the other end; undefined until its hello has come. */
  name: NodeName | undefined;
  /** Its member number; -1 until its hello has come, and while this node does not know it as a member. */
  member = -1;
  /** The incarnation of that node's process, and the newest link protocol that both know, from its hello. */
  incarnation = 0;
  protocolVersion = linkProtocolOldest;
  /** The id of its cluster if that is another one, which may have this node among its members. */
  foreignCluster: string | undefined;
  /** When something was last received on it. */
  receivedMs = 0;
  /** Whatever comes on it was sent after this time, by this node's clock; kept for members alone. */
  sentAfterMs = 0;
  isClosed = false;

  constructor(port: IncomingPort, checksum: Checksum) {
    this.port = port;
    this.reader = new FrameReader(checksum);
  }
}
