/**
 * Joining a cluster: the offer that a member makes (the reply of RKV.STATE), its examination by the joining node, and
 * the commands of that node's operator while it waits for a cluster that it cannot reach.
 */
import * as z from 'zod';
import type { JoinOffer, JoinPlace } from '../environment.js';
import {
  type ClusterState,
  clusterUnreachableText,
  decodeState,
  encodeState,
  joinCancelledText,
  joinCluster,
  MembershipError,
  mayServe,
  membersWith,
  noLinkYetText,
  refusalText,
  unreachableVoters,
  withOwnJoinCancelled,
} from '../membership/index.js';
import { nodeIdCollision } from '../peers/member-registry.js';
import { isNodeName, type NodeName } from '../ring/index.js';
import { type AdminResult, adminReply, refusedReply } from './admin-verbs.js';

const schema = z.object({
  node: z.string().refine(isNodeName),
  n: z.int(),
  up: z.array(z.string()).default([]),
  /** Absent in older versions. */
  tls: z.boolean().optional(),
  state: z.unknown(),
});

export type JoinResult =
  | { readonly kind: 'joined'; readonly target: NodeName; readonly state: ClusterState }
  | { readonly kind: 'refused'; readonly message: string };

/**
 * The reply of RKV.STATE; `n` is the number of copies that the cluster keeps, `up` the members that can be reached,
 * `tls` whether links are encrypted.
 */
export function joinOfferText(
  facts: { node: string; n: number; up: readonly string[]; tls?: boolean },
  state: ClusterState,
): string {
  return `${JSON.stringify(facts).slice(0, -1)},"state":${encodeState(state)}}`;
}

export interface JoinContext {
  /** The state of a node that is alone so far. */
  readonly own: ClusterState;
  readonly self: NodeName;
  /** Copies that this node's cluster keeps. */
  readonly n: number;
  /** Whether this node's links are encrypted. */
  readonly linksUseTls?: boolean;
  /** HOST:PORT of the server that made the offer. */
  readonly place: string;
  /**
   * The node has just been started and has no data: then it takes the cluster's ring size, and if it is a member there
   * already, it is that member again, whose data was lost.
   */
  readonly isStarting?: boolean;
}

/** The result of a join, by the offer of the server. */
export function joinResult(offer: JoinOffer, context: JoinContext): JoinResult {
  const { place } = context;
  switch (offer.kind) {
    case 'offered':
      return takeJoinOffer(offer.text, context);
    case 'refused':
      return { kind: 'refused', message: `Failed: ${place} does not let this node join: ${offer.why}` };
    case 'failed':
      return { kind: 'refused', message: `Failed: no server answers on ${place} (${offer.why})` };
  }
}

function takeJoinOffer(offer: string, context: JoinContext): JoinResult {
  const { own, self, n, place, linksUseTls = false, isStarting = false } = context;
  const refused = (message: string) => ({ kind: 'refused', message }) as const;
  let target: NodeName;
  let theirs: ClusterState;
  let theirN: number;
  let up: readonly string[];
  let tls: boolean | undefined;
  try {
    const { state, ...facts } = schema.parse(JSON.parse(offer));
    ({ node: target, n: theirN, up, tls } = facts);
    theirs = decodeState(JSON.stringify(state));
  } catch (error) {
    if (error instanceof MembershipError)
      return refused(`Failed: the cluster of ${place} cannot be read: ${error.message}`);
    return refused(`Failed: ${place} is no rkv server of this version`);
  }
  if (target === self && own.clusterId === theirs.clusterId) return refused(refusalText('self_join', target));
  // With the same name in another cluster it is another node, and the two would replace each other.
  if (own.clusterId !== theirs.clusterId && up.includes(self))
    return refused(`Failed: a node named '${self}' runs there already: start this one with another --name`);
  if (theirN !== n)
    return refused(
      `Failed: '${target}' keeps ${theirN} copies of each value, and this node ${n}: start it with --n ${theirN}`,
    );
  if (tls !== undefined && tls !== linksUseTls)
    return refused(
      tls
        ? `Failed: '${target}' requires TLS between nodes, and this node does not use it: start it with --tls-cluster`
        : `Failed: '${target}' does not use TLS between nodes, and this node requires it: start it without --tls-cluster`,
    );
  const names = [...membersWith(theirs, 'joining', 'valid', 'leaving', 'exiting', 'down'), self];
  const collision = nodeIdCollision(names);
  if (collision !== undefined)
    return refused(
      `Failed: '${collision[0]}' and '${collision[1]}' have the same id in versions: rename one of them`,
    );
  const known = theirs.members.get(self)?.status;
  if (isStarting && known !== undefined && known !== 'invalid')
    return { kind: 'joined', target, state: theirs };
  const { ringSize } = isStarting ? theirs : own;
  const result = joinCluster({ ...own, ringSize }, theirs, self);
  if (result.kind === 'refused') {
    const advice =
      result.code === 'different_ring_sizes'
        ? `: ${theirs.ringSize}, and this node ${ringSize}; to take theirs, start this one with --join ${place}`
        : '';
    return refused(refusalText(result.code, target) + advice);
  }
  return { kind: 'joined', target, state: result.state };
}

interface JoiningNodeOptions {
  self: NodeName;
  state(): ClusterState;
  apply(state: ClusterState): void;
  isUp(name: NodeName): boolean;
  whyDown(name: NodeName): string | undefined;
}

/**
 * The join of this node to a cluster none of whose members it reaches. Commands that would succeed and change nothing
 * are refused with the reason, and the join can be cancelled.
 */
export class JoiningNode {
  readonly #options: JoiningNodeOptions;

  constructor(options: JoiningNodeOptions) {
    this.#options = options;
  }

  /** The reply to a command while the cluster cannot be reached, else undefined; `outcome` says what was done. */
  refusal(outcome = 'Nothing was changed.'): AdminResult | undefined {
    const by = this.#strandedBy();
    if (by.length === 0) return undefined;
    const { self, whyDown } = this.#options;
    return refusedReply('stranded', clusterUnreachableText(self, by, { reason: whyDown(by[0]!), outcome }));
  }

  /** Adds a warning to the reply to a join if the members that it was staged at do not accept links of this node. */
  withWarning(reply: AdminResult): AdminResult {
    const by = this.#strandedBy();
    if (by.length === 0) return reply;
    const text = `${reply.text}\n${noLinkYetText(by, this.#options.whyDown(by[0]!))}`;
    return adminReply(text, { ...reply.data, unreachable: by });
  }

  /** Cancels the join. `option` must be `alone`. */
  cancel(option: string): AdminResult {
    const { self, state, apply } = this.#options;
    const by = this.#strandedBy();
    if (option.toLowerCase() !== 'alone') return refusedReply('usage', 'Usage: clear [ALONE]');
    if (by.length === 0) {
      const why = 'is for a node that is joining a cluster and reaches none of its members';
      return refusedReply('not_stranded', `Failed: 'clear alone' ${why}`);
    }
    apply(withOwnJoinCancelled(state(), self));
    return adminReply(joinCancelledText(self, by, mayServe(state(), self)), { alone: self });
  }

  #strandedBy(): readonly NodeName[] {
    const { self, state, isUp } = this.#options;
    return unreachableVoters(state(), self, isUp);
  }
}

/** Reads HOST:PORT, the place where a server serves clients; undefined for another text. */
export function parseJoinPlace(text: string): JoinPlace | undefined {
  const match = /^(.+):([0-9]{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  return match === null || port < 1 || port > 65_535 ? undefined : { host: match[1]!, port };
}
