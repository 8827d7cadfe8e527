/**
 * The options of a node: its limits, its times and their defaults, each with its meaning and with what a higher value
 * buys and costs. Limits of requests, coverage and transfers stand with their folders.
 */

import {
  type Consistency,
  type Quorum,
  type RequestLimits,
  requestLimitsDefault,
} from './coordinator/index.js';
import type { CoverageLimits } from './coverage/index.js';
import type { ClusterState } from './membership/index.js';
import { commandLimitsDefault } from './protocol/index.js';
import type { NodeName } from './ring/index.js';
import type { HandoffLimits } from './transfer/transfer-throttle.js';

export interface ClientTimes {
  /**
   * From the first byte of a request to its last. Lower frees what slow senders hold; higher lets slow lines through.
   */
  readonly clientRequestMs: number;
  /** From the beginning of a connection, or RESET, to the login, where there are users. */
  readonly clientLoginMs: number;
  /** A client that waits for no reply and has sent nothing for this long is closed; 0, as in Redis: never. */
  readonly clientIdleMs: number;
}

export const clientTimesDefault: ClientTimes = {
  clientRequestMs: 60_000,
  clientLoginMs: 10_000,
  clientIdleMs: 0,
};

export interface NodeLimits extends RequestLimits, ClientTimes {
  /** Bytes of one whole command: as much can one connection make the node hold before the command runs. */
  readonly clientRequestBytesMax: number;
  /** Replies that one client may wait for; at the limit it is paused until half of them are written. */
  readonly clientRepliesMax: number;
  /** Replies are sent in pieces of about this size, so that a client that is not reading is noticed. */
  readonly clientOutputBytesFlush: number;
  /** A client that has left more than this unread is closed. */
  readonly clientOutputBytesMax: number;
  /**
   * Bytes of unfinished requests and unread replies of all clients together; beyond, the client with most of them is
   * closed. Higher: more clients may be slow at once; the process needs that much memory beside its data.
   */
  readonly clientsBytesMax: number;
  /** Links of nodes that are not members, because they are joining or were removed. */
  readonly strangersMax: number;
  /** Operators' commands that may wait at once, for the cluster or for another member; more are refused. */
  readonly adminRequestsMax: number;
  /**
   * An operator's command that was passed on to another member must be done within this time; above `adminPatienceMs`.
   */
  readonly adminTimeoutMs: number;
  /**
   * Commands are not passed on to a member that has been down for this long; before, its links may still be opening.
   */
  readonly adminReachMs: number;
  /** How long an operator's command waits until all members have seen the same state. */
  readonly adminPatienceMs: number;
  /**
   * Unsent bytes for one member; beyond, the link is closed, and the requests of all clients on it fail. So it is above
   * what one client may wait for: half of `clientOutputBytesMax` and a value, from each of three vnodes, twice over while
   * the socket still counts a batch that is partly sent. Higher: a member that is stuck costs more memory for a moment.
   */
  readonly linkOutputBytesMax: number;
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
}

export const nodeLimitsDefault: NodeLimits = {
  ...requestLimitsDefault,
  ...clientTimesDefault,
  clientRequestBytesMax: commandLimitsDefault.commandBytesMax,
  clientRepliesMax: 1024,
  clientOutputBytesFlush: 256 * 1024,
  clientOutputBytesMax: 64 * 1024 * 1024,
  clientsBytesMax: 512 * 1024 * 1024,
  strangersMax: 64,
  adminRequestsMax: 256,
  adminTimeoutMs: 10_000,
  adminReachMs: 3000,
  adminPatienceMs: 3000,
  linkOutputBytesMax: 256 * 1024 * 1024,
  keyBytesMax: 64 * 1024,
  valueBytesMax: 8 * 1024 * 1024,
};

export interface LinkTimes {
  /** Interval of heartbeats on each link. Lower finds failures sooner, and costs a write each. */
  readonly heartbeatMs: number;
  /**
   * A member from which nothing was received for this long is suspected, and taken for down, though its connection may
   * look open: its process is stopped, or the network drops everything. Use several heartbeats, so that a pause for
   * garbage collection is no failure. Lower finds failures sooner; higher takes fewer slow members for down.
   */
  readonly suspectMs: number;
  /**
   * A link whose messages may have been sent longer ago than this is ended, though it is never silent. Longer than any
   * pause that a node should survive with its links; tombstones are kept for longer than this (`reapQuarantineMs`).
   */
  readonly lateMs: number;
  /** The wait before connecting again: doubles from the first to the last, and half of it is random. */
  readonly retryFirstMs: number;
  readonly retryLastMs: number;
}

export const linkTimesDefault: LinkTimes = {
  heartbeatMs: 250,
  suspectMs: 2000,
  lateMs: 10_000,
  retryFirstMs: 50,
  retryLastMs: 1000,
};

export interface MembershipTimes {
  /**
   * Interval of gossip without news; changes are gossiped at once. Lower makes up for lost messages sooner, and costs a
   * few hundred bytes each.
   */
  readonly gossipMs: number;
  /** How long the claimant must be down before another member takes over. Higher: fewer needless takeovers. */
  readonly takeoverMs: number;
  /** Interval at which a node checks for steps of membership that are due. */
  readonly stepMs: number;
  /**
   * Partitions that have arrived at their next owners wait until the ring is this old, or until all have arrived; then
   * their owners change together. Higher: fewer rings, each of which costs every member some milliseconds; but writes
   * go to both owners for longer.
   */
  readonly handoverMs: number;
}

export const membershipTimesDefault: MembershipTimes = {
  gossipMs: 1000,
  takeoverMs: 3000,
  stepMs: 100,
  handoverMs: 1000,
};

export interface NodeOptions {
  /** The name of this node. */
  readonly name: NodeName;
  /** The cluster as this node knows it at the start, with itself as a member. */
  readonly state: ClusterState;
  /** Copies that the stored records have; default: as many as the cluster keeps. */
  readonly copies?: number;
  readonly quorum: Quorum;
  /** Of plain requests; default: sloppy. */
  readonly consistency?: Consistency;
  /** A number that no other start of the node has; 32 bits, unsigned. */
  readonly incarnation: number;
  readonly limits?: Partial<NodeLimits>;
  readonly coverageLimits?: Partial<CoverageLimits>;
  readonly linkTimes?: Partial<LinkTimes>;
  readonly membershipTimes?: Partial<MembershipTimes>;
  readonly handoffLimits?: Partial<HandoffLimits>;
}
