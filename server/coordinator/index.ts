/**
 * Single-key requests: quorums, and the coordinator that sends requests to a key's vnodes and counts their
 * replies.
 */

export { type ConditionalUpdate, type UpdateOutcome, updateOf } from './conditional-update.js';
export { Coordinator } from './coordinator.js';
export { FullDisks } from './full-disks.js';
export { Handover, type HandoverMember } from './handover.js';
export { KeyRouter } from './key-router.js';
export { readFloat } from './long-double.js';
export {
  type Consistency,
  cappedQuorum,
  consistencies,
  consistencyDefault,
  isConsistency,
  type Quorum,
  type QuorumOutcome,
  type QuorumParameters,
  type QuorumReason,
  type QuorumResult,
  quorumDefault,
  quorumProblem,
  replicasMax,
} from './quorum.js';
export { readRepairLimitsDefault } from './read-repair.js';
export { majority, type ReplicaMessages, type Vote } from './replica-round.js';
export {
  immediateTicket,
  type ReplyReceiver,
  type RequestOrigin,
  RequestOutcome,
} from './request-outcome.js';
export { type RequestRing, type RingHolder, requestRing, viewOf } from './request-ring.js';
export { type RequestLimits, Requests, requestLimitsDefault } from './requests.js';
export {
  appendOperand,
  changeKind,
  expireIf,
  expireOperand,
  notFloatText,
  notIntegerText,
  overwriteOperand,
  readInteger,
  valueTooLargeText,
} from './value-change.js';
