// Resolves a role to nodes. The choice is not random, so a repeated run hits the same roles.
import type { FaultRole } from './planned-fault.js';

export interface NodeRoles {
  /** The nodes that say that they lead, the most recently elected first. */
  leaders: readonly number[];
  followers: readonly number[];
}

export interface ClusterState extends NodeRoles {
  /** The number of members, including those that are down. */
  members: number;
  /** The members that no other fault holds, in ascending order. */
  free: readonly number[];
  /** False if the store has no roles, or rkv cannot ask for them. */
  hasRoles: boolean;
}

/**
 * Returns the nodes in ascending order, or undefined if too few have the role right now. A minority is the largest
 * one, and avoids the leaders. A majority is the smallest one, and starts with the leaders.
 */
export function chooseNodes(role: FaultRole, state: ClusterState): number[] | undefined {
  const { members, free, hasRoles } = state;
  const leaders = state.leaders.filter((node) => free.includes(node));
  const followers = state.followers.filter((node) => free.includes(node));
  const ranked = [...leaders, ...free.filter((node) => !leaders.includes(node))];
  const first = (nodes: readonly number[], count: number): number[] | undefined =>
    count > 0 && nodes.length >= count ? nodes.slice(0, count).sort((a, b) => a - b) : undefined;
  if (role === 'all') return first(free, free.length);
  // During an election, the node that is about to win still looks like a follower.
  if (hasRoles && state.leaders.length === 0) return undefined;
  if (role === 'leader') return first(hasRoles ? leaders : free, 1);
  if (role === 'follower') return first(followers, 1);
  if (role === 'majority') return first(ranked, Math.floor(members / 2) + 1);
  return first(ranked.toReversed(), Math.floor((members - 1) / 2));
}
