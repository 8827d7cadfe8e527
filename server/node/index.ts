/** A node assembled from the pure components, and the environment that it needs. */

export { type AdminVerb, adminVerbs } from '../admin/admin-verbs.js';
export { type JoinContext, type JoinResult, joinResult, parseJoinPlace } from '../admin/join.js';
export { allRights, defaultUser, rightsOf, userRights } from '../commands/access.js';
export type { ClientSession } from '../commands/client-session.js';
export { productVersion } from '../commands/info-commands.js';
export type {
  Access,
  ClientPort,
  Environment,
  JoinOffer,
  JoinPlace,
  LogEvent,
  LoginResult,
  OutputPort,
  SavedCluster,
} from '../environment.js';
export {
  clientTimesDefault,
  type LinkTimes,
  linkTimesDefault,
  type MembershipTimes,
  membershipTimesDefault,
  type NodeLimits,
  type NodeOptions,
  nodeLimitsDefault,
} from '../node-options.js';
export type { IncomingLink, IncomingPort } from '../peers/peer.js';
export { freshClusterId } from './cluster-membership.js';
export { clockReservation } from './node-disk.js';
export { RkvNode } from './rkv-node.js';
