/**
 * The ring by which a node serves: by names, as it is sent to others, and by member numbers, as requests use it. It
 * follows from the cluster's state; a node that is joining or has left serves no keys (`closedBecause`).
 */

import { type Quorum, type RequestRing, type RingHolder, requestRing } from '../coordinator/index.js';
import { type ClusterState, futureOwners, hasLeft, mayServe, servedRing } from '../membership/index.js';
import { encodeRing, type NodeName, positionOf, type Ring, ringSizeOf } from '../ring/index.js';
import { type MemberRegistry, nodeIdOf, selfNumber } from './member-registry.js';

interface ServedRingOptions {
  self: NodeName;
  state: ClusterState;
  quorum: Quorum;
  registry: MemberRegistry;
}

export class ServedRing implements RingHolder {
  readonly #options: ServedRingOptions;
  #state: ClusterState;
  #ring: Ring;
  #current: RequestRing;
  #closedBecause: string | undefined;
  #formerCluster: string | undefined;
  #isReturning = false;

  constructor(options: ServedRingOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#ring = servedRing(options.state, options.self);
    this.#current = this.#numbered(this.#ring, options.state);
    this.#closedBecause = this.#whyClosed(options.state);
  }

  get ring(): Ring {
    return this.#ring;
  }

  get current(): RequestRing {
    return this.#current;
  }

  /** Why this node serves no keys; undefined while it does. */
  get closedBecause(): string | undefined {
    if (this.#closedBecause !== undefined || !this.#isReturning) return this.#closedBecause;
    return 'this node has lost its data and is restoring it from the other members';
  }

  /** This node has lost its data, and the cluster with this id still counts on it. It serves nobody until `returned`. */
  set formerCluster(clusterId: string) {
    this.#formerCluster = clusterId;
    this.#isReturning = true;
    this.#closedBecause = this.#whyClosed(this.#state);
  }

  /** Whether it was taken back, and still has to be refilled. */
  get isReturning(): boolean {
    return this.#isReturning && this.#closedBecause === undefined;
  }

  /** The other members have refilled this node. */
  returned(): void {
    this.#isReturning = false;
  }

  /** Whether a partition is one of this ring, and not of another that is being filled or was left. */
  has(partition: number): boolean {
    return ringSizeOf(partition) === this.#current.ringSize;
  }

  /** Whether this node owns a partition, by its id. */
  owns(partition: number): boolean {
    return this.has(partition) && this.#current.owners[positionOf(partition)] === selfNumber;
  }

  /** Takes the ring of a state; false if it is the same. */
  update(state: ClusterState): boolean {
    const { clusterId, members, decision } = this.#state;
    this.#state = state;
    // Most new states only note which members have seen the ring.
    if (state.clusterId === clusterId && state.members === members && state.decision === decision)
      return false;
    if (state.clusterId !== clusterId) this.#formerCluster = undefined;
    this.#closedBecause = this.#whyClosed(state);
    const ring = servedRing(state, this.#options.self);
    if (ring.clusterId === this.#ring.clusterId && encodeRing(ring) === encodeRing(this.#ring)) return false;
    this.#ring = ring;
    this.#current = this.#numbered(ring, state);
    return true;
  }

  #numbered({ epoch, members, owners }: Ring, state: ClusterState): RequestRing {
    const { registry, quorum } = this.#options;
    const numbers = members.map((name) => registry.numberOf(name));
    const isOwnRing = epoch === 0;
    return requestRing({
      epoch,
      owners: owners.map((owner) => numbers[owner]!),
      // A member that is joining serves alone, and nothing of that ring is handed over.
      nextOwners: isOwnRing
        ? owners.map((owner) => numbers[owner]!)
        : Int16Array.from(futureOwners(state.decision), (name) => registry.numberOf(name)),
      idOf: (member) => nodeIdOf(registry.nameOf(member)),
      members: members.length,
      quorum,
    });
  }

  /** A client of a node that is no member would take that node's own few keys, or none, for those of the cluster. */
  #whyClosed(state: ClusterState): string | undefined {
    const { self } = this.#options;
    if (mayServe(state, self)) return undefined;
    if (this.#formerCluster !== undefined)
      return `this node has lost its data and is waiting to rejoin cluster ${this.#formerCluster}`;
    return hasLeft(state, self) || state.members.get(self)?.status === 'exiting'
      ? 'this node has left its cluster'
      : 'this node is joining a cluster and is not a member yet';
  }
}
