/**
 * `member-status`, `ring-status`, `ring` and `ringready`: the cluster's state as this node knows it, as text for people
 * and as data for programs.
 */
import {
  type ClusterState,
  futureOwners,
  hasLeft,
  isComplete,
  memberStatusText,
  ringEpoch,
  ringReadiness,
  ringReadyText,
  ringStatusText,
  ringText,
  shownStatus,
} from '../membership/index.js';
import { type NodeName, partitionName } from '../ring/index.js';
import { type AdminResult, adminReply, refusedReply } from './admin-verbs.js';

export function memberStatus(state: ClusterState): AdminResult {
  return adminReply(memberStatusText(state), { members: membersData(state) });
}

interface RingStatusFacts {
  state(): ClusterState;
  readonly isUp: (name: NodeName) => boolean;
  /** Why the node that is asked serves no clients; undefined if it does. */
  closedBecause(): string | undefined;
  isDiskFull(name: NodeName): boolean;
}

export function ringStatus({
  state: stateNow,
  isUp,
  closedBecause,
  isDiskFull,
}: RingStatusFacts): AdminResult {
  const state = stateNow();
  const { claimant } = state.decision;
  const unreachable = membersData(state).filter(({ name, status }) => status !== 'down' && !isUp(name));
  const because = closedBecause();
  const warning = because === undefined ? '' : `WARNING: This node serves no clients: ${because}.\n\n`;
  const diskFull = [...state.members.keys()].filter(isDiskFull).sort();
  const diskWarnings = diskFull.map(
    (name) =>
      `WARNING: The disk of '${name}' is full, so it rejects new values. Delete keys or free space.\n\n`,
  );
  return adminReply(warning + diskWarnings.join('') + ringStatusText(state, isUp), {
    claimant,
    claimantIsUp: isUp(claimant),
    ringReady: ringReadiness(state, isUp).kind,
    transitions: transitionsData(state),
    unreachable: unreachable.map(({ name }) => name),
    closedBecause: because ?? null,
    diskFull,
  });
}

/** `ring`, with or without a legend. */
export function ring(state: ClusterState, option = 'text'): AdminResult {
  const kind = option.toLowerCase();
  if (kind !== 'legend' && kind !== 'text') return refusedReply('usage', 'Usage: ring [LEGEND|TEXT]');
  const { clusterId, ringSize, decision } = state;
  const data = { clusterId, ringSize, epoch: ringEpoch(decision), owners: decision.owners };
  return adminReply(ringText(state, { hasLegend: kind === 'legend' }), data);
}

export function ringReady(state: ClusterState, isUp: (name: NodeName) => boolean): AdminResult {
  const readiness = ringReadiness(state, isUp);
  return adminReply(ringReadyText(readiness), { ...readiness });
}

/** All members, sorted by name. Shares of the ring are from 0 to 1; `pending` is the one after all transfers. */
export function membersData(state: ClusterState) {
  const { decision, members } = state;
  const future = futureOwners(decision);
  const share = (owners: readonly string[], name: string) =>
    owners.filter((owner) => owner === name).length / owners.length;
  return [...members]
    .filter(([, { status }]) => status !== 'invalid')
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, { address }]) => ({
      name,
      status: shownStatus(state, name),
      ring: hasLeft(state, name) ? 0 : share(decision.owners, name),
      pending:
        decision.transitions.length === 0 && decision.resize === undefined ? null : share(future, name),
      address,
    }));
}

/** Each partition that is on its way from one member to another. */
function transitionsData(state: ClusterState) {
  return state.decision.transitions.map((transition) => ({
    partition: partitionName(transition.position, state.ringSize),
    owner: transition.owner,
    nextOwner: transition.nextOwner,
    isComplete: isComplete(state, transition),
  }));
}
