/**
 * Membership of a running node: keeps the cluster's state, makes the steps that are this node's, gossips the state and
 * saves it. The rules of the state are in membership/; here is when they are applied, and the effect on the links.
 *
 * A new state is gossiped at once, as a digest, to a few members drawn at random. A receiver that knows something else
 * replies with the parts that differ, and gets those of this node back. Now and then a digest is sent without news,
 * which makes up for lost messages.
 *
 * A node that was removed, or whose join was cleared, is a cluster of one again, under a new cluster id; its data is
 * not touched. If it has been a member, it serves no clients then: they would take it for a member still.
 */
import { hash } from 'node:crypto';
import type { Environment, JoinPlace, SavedCluster } from '../environment.js';
import {
  addressOf,
  type ClusterState,
  completeTransition,
  coreDigest,
  createClusterState,
  createRemovedState,
  decodeDelta,
  decodeDigest,
  deltaOf,
  digestOf,
  encodeDelta,
  encodeDigest,
  isAlone,
  isAtRest,
  isSameCluster,
  isSameState,
  joinCluster,
  type MemberAddress,
  MembershipError,
  mayServe,
  membersWith,
  mergeDelta,
  partNames,
  replyToDigest,
  ringEpoch,
  tick,
  voters,
  withMember,
} from '../membership/index.js';
import type { MembershipTimes } from '../node-options.js';
import type { MemberRegistry } from '../peers/member-registry.js';
import type { ForeignState, PeerLinks } from '../peers/peer-links.js';
import type { NodeName } from '../ring/index.js';

interface ClusterMembershipOptions {
  self: NodeName;
  state: ClusterState;
  times: MembershipTimes;
  registry: MemberRegistry;
  links: PeerLinks;
  environment: Environment;
  /** Whether this node's vnodes hold no record that another member should have. */
  isDrained(): boolean;
  /** Whether the state may be sent to others: not while a crash would take it back. */
  maySend(): boolean;
  /** Joins the cluster of a server; what comes of it is in the state. */
  rejoin(place: JoinPlace): void;
  /** This node waits until the cluster with this id takes it back. */
  onFormerCluster(clusterId: string): void;
  /** The state has changed; the links follow it already. */
  onChange(state: ClusterState): void;
}

/** A new state is sent to so many members at once: of 64, all have it after a few rounds. */
const fanout = 3;
/** Steps that one event may take: more than any needs, so that a mistake cannot block the node. */
const stepsMax = 16;

export class ClusterMembership {
  readonly #options: ClusterMembershipOptions;
  #state: ClusterState;
  #stepAtMs = 0;
  #gossipAtMs = 0;
  /** Since when this node knows the present decision. */
  #decidedMs: number;
  #hasNews = true;
  /** The state in which no step was left, and all members were up. */
  #resting: ClusterState | undefined;
  /** It served clients as a cluster of one before its join, and does so again if the join is cleared. */
  #servedAlone: boolean;

  constructor(options: ClusterMembershipOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#decidedMs = options.environment.nowMs();
    // A node that starts as a joining one was alone before; one that starts alone and does not serve was removed.
    this.#servedAlone = isAlone(options.state) === mayServe(options.state, options.self);
    this.linkPeers();
  }

  get state(): ClusterState {
    return this.#state;
  }

  /** Takes a new state, which is above the one before or of another cluster, and makes the steps that follow. */
  apply(next: ClusterState): void {
    const before = this.#state;
    this.#state = next;
    this.#step();
    if (this.#state === before || isSameState(this.#state, before)) return;
    this.#changed(before);
  }

  tick(nowMs: number): void {
    const { times } = this.#options;
    if (nowMs >= this.#stepAtMs) {
      this.#stepAtMs = nowMs + times.stepMs;
      this.#stepWhereDue();
    }
    if (this.#hasNews && this.#options.maySend()) {
      this.#hasNews = false;
      this.#gossip(fanout);
    }
    if (nowMs >= this.#gossipAtMs) {
      this.#gossipAtMs = nowMs + times.gossipMs * (0.5 + this.#options.environment.random());
      this.#gossip(1);
    }
  }

  /** Takes gossip of another node; either text may be empty. */
  onGossip(from: NodeName, digest: string, delta: string): void {
    this.#readGossip(from, () => {
      if (delta !== '') this.apply(mergeDelta(this.#state, decodeDelta(delta)));
      if (digest !== '') this.#replyTo(from, digest, delta === '');
    });
  }

  /**
   * Takes the state of another cluster while this node is alone. If that cluster has it as a member, this node has lost
   * its data, or was started beside them by mistake: what it would tell clients is not what the cluster has. So it serves
   * nobody, and becomes that member again. The cluster lets it in without a commit, and refills it.
   */
  onForeignGossip(from: NodeName, text: string): ForeignState {
    const { self, environment, rejoin, onFormerCluster } = this.#options;
    const delta = this.#readGossip(from, () => decodeDelta(text));
    const entry = delta?.members?.get(self);
    if (delta === undefined || !['valid', 'leaving', 'down'].includes(entry?.status ?? '')) return 'other';
    const { clusterId, ringSize } = delta;
    if (this.#state.clusterId.endsWith(markOf(clusterId))) return 'other';
    if (mayServe(this.#state, self))
      environment.log({
        level: 'warn',
        event: 'former-cluster-found',
        clusterId,
        member: from,
        reason:
          'this node is a member of that cluster but has lost its data; it will not serve clients until it has rejoined',
      });
    const isWhole = partNames.every((part) => delta[part] !== undefined);
    const joined = isWhole
      ? joinCluster({ ...this.#state, ringSize }, delta as ClusterState, self)
      : ({ kind: 'refused' } as const);
    onFormerCluster(clusterId);
    if (joined.kind === 'staged') {
      this.apply(joined.state);
      return 'joined';
    }
    this.apply(withMember(this.#state, self, { status: 'joining', writer: self }));
    const place = addressOf(delta.members!.get(from) ?? { address: '' });
    if (place !== undefined) rejoin({ host: place.host, port: place.clientPort });
    return 'asked';
  }

  /** Logs a text that cannot be read. */
  #readGossip<Result>(from: NodeName, read: () => Result): Result | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof MembershipError)) throw error;
      const reason = error.message;
      this.#options.environment.log({ level: 'warn', event: 'gossip-refused', member: from, reason });
      return undefined;
    }
  }

  /** All records of a partition of this node are at its next owner, which may become the owner now. */
  handedOver(position: number): void {
    this.apply(completeTransition(this.#state, position, this.#options.self));
  }

  /** Another node has announced its ring. If that differs from this node's, one of the two has an old state. */
  onRingEpoch(from: NodeName, isSame: boolean): void {
    if (!isSame) this.#send(from, encodeDigest(digestOf(this.#state)), '');
  }

  /**
   * A link has opened: the node at its other end needs the members before anything else, and all of the state if it has
   * lost its own.
   */
  onOpened(member: number): void {
    const name = this.#options.registry.nameOf(member);
    this.#send(name, '', encodeDelta(deltaOf(this.#state)));
    this.#send(name, encodeDigest(digestOf(this.#state)), '');
  }

  /**
   * Links with all members, and with removed ones for as long as their links to this node stay: they must learn of it.
   */
  linkPeers(): void {
    const { self, links, registry } = this.#options;
    const targets = new Map<number, MemberAddress>();
    for (const [name, entry] of this.#state.members) {
      if (name === self || (entry.status === 'invalid' && !links.hasIncoming(name))) continue;
      const place = addressOf(entry);
      if (place !== undefined) targets.set(registry.numberOf(name), place);
    }
    links.setPeers(targets);
  }

  /** Makes the steps that are due with time, unless there were none the last time and nothing has changed. */
  #stepWhereDue(): void {
    if (this.#resting === this.#state && this.#areAllUp()) return;
    this.linkPeers();
    this.apply(this.#state);
    this.#resting = isAtRest(this.#state) && this.#areAllUp() ? this.#state : undefined;
  }

  #areAllUp(): boolean {
    const { links, registry } = this.#options;
    return voters(this.#state).every((name) => links.downMs(registry.numberOf(name)) === 0);
  }

  /** Makes steps, by the rules of membership/, until none is left. */
  #step(): void {
    const { self, links, registry, times, isDrained, environment } = this.#options;
    for (let i = 0; i < stepsMax; i++) {
      if (this.#state.members.get(self)?.status === 'invalid') {
        this.#state = this.#alone();
        return;
      }
      const next = tick(this.#state, self, {
        downMs: (name) => links.downMs(registry.numberOf(name)),
        takeoverTimeoutMs: times.takeoverMs,
        isDrained,
        isHandoverDue: environment.nowMs() - this.#decidedMs >= times.handoverMs,
      });
      if (next === this.#state) return;
      this.#state = next;
    }
  }

  /** A cluster of this node alone, with a new id. */
  #alone(): ClusterState {
    const { self, environment } = this.#options;
    const { ringSize, members, clusterId } = this.#state;
    environment.log({ level: 'info', event: 'removed', clusterId });
    const address = members.get(self)?.address ?? '';
    const id = freshClusterId(() => environment.random(), clusterId);
    const create = this.#servedAlone ? createClusterState : createRemovedState;
    return create({ clusterId: id, ringSize, name: self, address });
  }

  #changed(before: ClusterState): void {
    const { links, onChange, environment, self } = this.#options;
    if (mayServe(this.#state, self)) this.#servedAlone = isAlone(this.#state);
    if (this.#state.clusterId !== before.clusterId) links.endAll();
    if (ringEpoch(this.#state.decision) !== ringEpoch(before.decision)) this.#decidedMs = environment.nowMs();
    this.linkPeers();
    if (coreDigest(this.#state) !== coreDigest(before)) {
      const { term, epoch, claimant, transitions } = this.#state.decision;
      const details = {
        term,
        epoch,
        claimant,
        transfers: transitions.length,
        members: statuses(this.#state),
      };
      environment.log({ level: 'info', event: 'cluster-changed', ...details });
    }
    onChange(this.#state);
    this.#hasNews = true;
  }

  #replyTo(from: NodeName, text: string, wantsBack: boolean): void {
    const state = this.#state;
    const own = digestOf(state);
    // Nearly always both nodes have the same state: then the text need not be decoded.
    const digest = text === encodeDigest(own) ? own : decodeDigest(text);
    const reply = replyToDigest(state, from, digest);
    if (reply.kind === 'delta') {
      this.#send(from, wantsBack ? encodeDigest(reply.digest) : '', encodeDelta(reply.delta));
    } else if (reply.kind === 'refused' && reply.code === 'not-a-member' && state.members.has(from)) {
      this.#send(from, '', encodeDelta(deltaOf(state, ['members'])));
    }
  }

  /** Sends a digest to some members that can be reached, drawn at random. */
  #gossip(count: number): void {
    const { self, links, registry, environment } = this.#options;
    const all = membersWith(this.#state, 'joining', 'valid', 'leaving', 'exiting', 'down', 'invalid');
    const open = all.filter((name) => name !== self && links.isOpenTo(registry.numberOf(name)));
    const digest = encodeDigest(digestOf(this.#state));
    for (let i = 0; i < count && open.length > 0; i++) {
      const [name] = open.splice(Math.floor(environment.random() * open.length), 1);
      this.#send(name!, digest, '');
    }
  }

  /** A digest alone reveals no state, and brings the news of others, so it may always be sent. */
  #send(to: NodeName, digest: string, delta: string): void {
    const { links, registry, maySend } = this.#options;
    if (delta !== '' && !maySend()) return;
    const member = registry.find(to);
    if (member !== undefined && links.isOpenTo(member)) links.framesTo(member).gossip(digest, delta);
  }
}

/**
 * An id for a new cluster: 64 random bits. That of a node which has left a cluster, or was made alone by its operator,
 * ends with a mark of that cluster instead: so it stays alone when that one comes, also after a restart.
 */
export function freshClusterId(random: () => number, left?: string): string {
  const word = () =>
    Math.floor(random() * 0x1_0000_0000)
      .toString(16)
      .padStart(8, '0');
  return `rkv-${word()}${left === undefined ? word() : markOf(left)}`;
}

function markOf(clusterId: string): string {
  return hash('sha256', clusterId, 'hex').slice(0, 8);
}

/** Members and their statuses in one line, for the log. */
function statuses({ members }: ClusterState): string {
  return [...members].map(([name, { status }]) => `${name} ${status}`).join(', ');
}

/** The wait before a failed save is tried again. */
const retryMs = 1000;

/**
 * Saves the cluster for the node's next start: all that matters of the state, whenever it has changed, and before it is
 * sent to others. After a failure it tries again. Until then the node goes on with the new state, and sends it to no
 * other node (`isBehind`): a vote or a decision that was sent and forgotten could be made twice.
 */
export class ClusterSaver {
  readonly #environment: Environment;
  readonly #found: ClusterState;
  #saved: SavedCluster | undefined;
  #wanted: SavedCluster | undefined;
  #retryAtMs = 0;

  /** `found` is the state with which the node has started, and would start again. */
  constructor(environment: Environment, found: ClusterState) {
    this.#environment = environment;
    this.#found = found;
  }

  /** The present state could not be saved: a crash would take it back. */
  get isBehind(): boolean {
    return this.#wanted !== undefined;
  }

  /** The last state that was saved. */
  get saved(): ClusterState {
    return this.#saved?.state ?? this.#found;
  }

  save(state: ClusterState, copies: number): void {
    if (this.#environment.saveCluster === undefined) return;
    const isSame = this.#saved?.copies === copies && isSameCluster(this.#saved.state, state);
    this.#wanted = isSame ? undefined : { state, copies };
    this.#try();
  }

  tick(nowMs: number): void {
    if (this.#wanted !== undefined && nowMs >= this.#retryAtMs) this.#try();
  }

  #try(): void {
    if (this.#wanted === undefined) return;
    try {
      this.#environment.saveCluster?.(this.#wanted);
      this.#saved = this.#wanted;
      this.#wanted = undefined;
    } catch (error) {
      const reason = (error as Error).message;
      this.#retryAtMs = this.#environment.nowMs() + retryMs;
      this.#environment.log({ level: 'warn', event: 'cluster-not-saved', reason });
    }
  }
}
