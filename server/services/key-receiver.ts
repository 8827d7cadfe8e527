/**
 * Decides which transfers of a service this node accepts, and merges their keys. A transfer's position is the ID
 * of the partition that the keys come from.
 *
 * With one replica, a vnode that is being copied here mirrors its source: each record replaces the key, and an
 * unfinished copy is discarded. The service's `merge` therefore never sees two states of the same history.
 */
import { selfNumber } from '../peers/member-registry.js';
import { type NodeName, partitionId, positionOf, ringSizeOf } from '../ring/index.js';
import type { RecordView } from '../storage/index.js';
import type { IncomingTransfer } from '../transfer/incoming-transfer.js';
import type { TransferPlace, TransferReceiver } from '../transfer/transfer-manager.js';
import type { Refusal, TransferBegin, TransferKind } from '../transfer/transfer-message.js';
import { ServiceError } from './hosted-vnode.js';
import { keysInFlightMax, recordKind } from './key-source.js';
import type { PartitionStatus } from './partition-status.js';
import { homeOf, PartitionMapping, positionsFrom } from './placement.js';
import type { Encoded } from './service.js';
import type { ServiceContext } from './service-context.js';
import type { ServiceVnodes } from './service-vnodes.js';

interface KeyReceiverOptions {
  readonly context: ServiceContext;
  readonly vnodes: ServiceVnodes;
  readonly status: PartitionStatus;
}

interface Incoming {
  readonly transfer: IncomingTransfer;
  readonly mapping: PartitionMapping;
  /** For an unfinished copy, the partitions on this node that it fills. */
  copies: readonly number[];
}

/** How many frozen vnodes are remembered in order to recognize their keys when they come again. */
const sendersMax = 256;
const inMemory = { changes: 0, storage: { sync: (done: () => void) => done() } };

export function isCopy(kind: TransferKind): boolean {
  return kind === 'ownership' || kind === 'resize';
}

export class KeyReceiver implements TransferReceiver {
  whyNotStored = '';
  readonly #options: KeyReceiverOptions;
  readonly #incoming = new Map<TransferPlace, Incoming>();
  /** The serial number of the vnode whose copy was last completed, by its partition. */
  readonly #completed = new Map<number, number>();
  /** The latest keys that were merged from each frozen vnode, which it may not know to have arrived. */
  readonly #merged = new Map<number, Set<string>>();

  constructor(options: KeyReceiverOptions) {
    this.#options = options;
  }

  /** Whether a partition's vnode is still receiving or discarding a copy. */
  isCopying(partition: number): boolean {
    if (this.#options.vnodes.isPurging(partition)) return true;
    return [...this.#incoming.values()].some(({ copies }) => copies.includes(partition));
  }

  refusal(from: NodeName, source: number, { kind, since }: TransferBegin): Refusal | undefined {
    const { context, vnodes, status } = this.#options;
    const { served, registry, service } = context;
    const { epoch, owners, ringSize, next } = served.current;
    if (service.handoff === undefined)
      return { code: 'storage', why: `${service.name} has no handoff functions here` };
    if (epoch === 0) return otherRing;
    if (kind === 'repair') return since === status.serial && status.wanted.size > 0 ? undefined : otherRing;
    if (!isCopy(kind)) {
      const owned = this.#mapping(source, ringSize).destinations.filter((one) => served.owns(one));
      if (owned.length === 0) return otherRing;
      return service.replicas === 1 && owned.some((one) => this.isCopying(one)) ? stillCopying : undefined;
    }
    const isOwner = served.has(source) && owners[positionOf(source)] === registry.numberOf(from);
    if (since !== epoch || next === undefined || !isOwner) return otherRing;
    // An earlier attempt whose end was not noticed has to be discarded first.
    for (const [place, incoming] of this.#incoming)
      if (place.position === source) this.#abandon(incoming, 'the sender restarted the transfer');
    const { destinations } = this.#mapping(source, next.owners.length);
    return destinations.some((one) => vnodes.isPurging(one)) ? stillCopying : undefined;
  }

  began(place: TransferPlace, transfer: IncomingTransfer): void {
    const { context, vnodes } = this.#options;
    const ring = context.served.current;
    const mapping = this.#mapping(place.position, (isCopy(place.kind) ? ring.next! : ring).owners.length);
    const copies = isCopy(place.kind) ? mapping.destinations.filter((one) => vnodes.isComing(one)) : [];
    for (const partition of context.service.replicas === 1 ? copies : []) {
      const vnode = vnodes.current.get(partition);
      if (vnode?.role === 'hints') vnodes.freeze(vnode, 'stray');
    }
    this.#incoming.set(place, { transfer, mapping, copies });
  }

  ended(transfer: IncomingTransfer): void {
    const { context, status } = this.#options;
    for (const [place, incoming] of this.#incoming) {
      if (incoming.transfer !== transfer) continue;
      this.#abandon(incoming, '');
      this.#incoming.delete(place);
    }
    const { kind, since, from } = transfer.options;
    if (transfer.reason === '' && kind === 'repair' && since === status.serial)
      status.awaited.delete(context.registry.numberOf(from));
  }

  /** Ends the copies into each partition for which `isLost` is true. */
  abandonCopies(isLost: (partition: number) => boolean, why: string): void {
    for (const incoming of this.#incoming.values())
      if (incoming.copies.some(isLost)) this.#abandon(incoming, why);
  }

  store(place: TransferPlace, bytes: Buffer, keyStart: number, keyEnd: number, record: RecordView): boolean {
    const key = bytes.toString('utf8', keyStart, keyEnd);
    const kind = record.version[record.versionOffset];
    const { value, valueStart, valueEnd } = record;
    const data =
      kind === recordKind.bytes
        ? value.subarray(valueStart, valueEnd)
        : value.toString('utf8', valueStart, valueEnd);
    const incoming = this.#incoming.get(place)!;
    this.whyNotStored = otherRing.why;
    try {
      if (place.kind === 'repair') return this.#storeRepair(key, data);
      if (place.kind === 'hinted') return this.#storeStray(place, incoming, key, data);
      if (kind !== recordKind.last)
        return this.#storeCopy(incoming, key, kind === recordKind.removed ? undefined : data);
      incoming.copies = [];
      this.#completed.set(place.position, Number(data));
      this.#options.status.arrived(place.position);
      return true;
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      this.whyNotStored = error.message;
      this.#options.context.warn(error);
      return false;
    }
  }

  vnodeOf(): typeof inMemory {
    return inMemory;
  }

  /** Keys have no versions, so the sender cannot skip any. */
  hasRecords(): boolean {
    return false;
  }

  has(): boolean {
    return false;
  }

  arrived(): void {}

  #storeCopy({ mapping, copies }: Incoming, key: string, data: Encoded | undefined): boolean {
    const { context, vnodes } = this.#options;
    const partition = mapping.destinationOf(key);
    if (!copies.includes(partition)) return false;
    const vnode = vnodes.at(partition);
    if (context.service.replicas === 1 && vnode.hosted.encode(key) !== undefined) vnode.hosted.drop(key);
    if (data !== undefined) vnode.merge(key, data);
    return true;
  }

  /** `since` is the serial number of the sender's vnode. */
  #storeStray(
    { position, since }: TransferPlace,
    { mapping }: Incoming,
    key: string,
    data: Encoded,
  ): boolean {
    const { context, vnodes } = this.#options;
    // The copy was completed, but the sender did not get the acknowledgement.
    if (this.#completed.get(position) === since) return true;
    const merged = this.#merged.get(since) ?? new Set();
    if (merged.has(key)) return true;
    const partition = mapping.destinationOf(key);
    if (!context.served.owns(partition)) return false;
    vnodes.at(partition).merge(key, data);
    this.#merged.set(since, merged.add(key));
    if (merged.size > 2 * keysInFlightMax)
      this.#merged.set(since, new Set([...merged].slice(-keysInFlightMax)));
    if (this.#merged.size > sendersMax) this.#merged.delete(this.#merged.keys().next().value!);
    return true;
  }

  #storeRepair(key: string, data: Encoded): boolean {
    const { context, vnodes, status } = this.#options;
    const { placement, ringSize, owners } = context.served.current;
    for (const position of positionsFrom(homeOf(key, placement), context.service.replicas, ringSize))
      if (status.wanted.has(position) && owners[position] === selfNumber)
        vnodes.at(partitionId(position, ringSize)).merge(key, data);
    return true;
  }

  #abandon(incoming: Incoming, why: string): void {
    const { context, vnodes } = this.#options;
    const { transfer, copies } = incoming;
    if (copies.length === 0) return;
    incoming.copies = [];
    if (!transfer.isOver) transfer.refuse('not-owner', why);
    const source = transfer.options.position;
    for (const partition of context.service.replicas === 1 ? copies : []) {
      const vnode = vnodes.current.get(partition);
      // After a resize, a vnode has the keys of several sources.
      const back = this.#mapping(partition, ringSizeOf(source));
      if (vnode !== undefined) vnodes.purge(vnode, (key) => back.destinationOf(key) === source);
    }
  }

  #mapping(source: number, ringSize: number): PartitionMapping {
    return new PartitionMapping(source, ringSize, this.#options.context.quorum.n);
  }
}

/** These two refusals are temporary, so the sender retries soon and logs nothing. */
const otherRing: Refusal = { code: 'busy', why: 'the receiver and the sender have different rings' };
const stillCopying: Refusal = {
  code: 'busy',
  why: 'the receiver is still busy with an earlier copy of the partition',
};
