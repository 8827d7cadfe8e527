/** One service on one node, assembled from its vnodes, their status, handoff, replication and the call server. */
import { reasonOf } from '../../platform/rkv-error.js';
import { thrownAt } from '../../platform/thrown-at.js';
import type { RequestRing } from '../coordinator/index.js';
import { selfNumber } from '../peers/member-registry.js';
import { partitionId, positionOf } from '../ring/index.js';
import { CallServer } from './call-server.js';
import { KeyReceiver } from './key-receiver.js';
import { PartitionStatus } from './partition-status.js';
import { PendingMoves } from './pending-moves.js';
import type { PlacedVnode } from './placed-vnode.js';
import { Replication } from './replication.js';
import type { ServiceVnode } from './service.js';
import type { ServiceContext } from './service-context.js';
import { ServiceHandoff } from './service-handoff.js';
import type { Notice, ServiceListener } from './service-links.js';
import type { Respond, ServiceRequest } from './service-messages.js';
import { thrownOutcome } from './service-reply.js';
import { ServiceVnodes } from './service-vnodes.js';

/** A faulty function may fail for every key, so a service logs at most one failure in this time. */
const warnEveryMs = 5000;

export class RunningService implements ServiceListener {
  readonly context: ServiceContext;
  readonly status: PartitionStatus;
  readonly handoff: ServiceHandoff;
  readonly vnodes: ServiceVnodes;
  /** Counts the failures of the service's functions, other than those of commands and queries. */
  failures = 0;
  readonly #moves: PendingMoves;
  readonly #receiver: KeyReceiver;
  readonly #replication: Replication;
  readonly #server: CallServer;
  #ring: RequestRing | undefined;
  #isDue = false;
  #isStopping = false;
  #warnedMs = Number.NEGATIVE_INFINITY;

  /** Throws if `init` fails, or if the vnodes cannot be restored from the data directory. */
  constructor(given: Omit<ServiceContext, 'warn' | 'wake'>, call: ServiceVnode['call']) {
    const context = { warn: (error: unknown) => this.#warn(error), wake: () => this.#wake(), ...given };
    const isCopying = (partition: number) => this.#receiver.isCopying(partition);
    const vnodes = new ServiceVnodes({
      context,
      disk: given.environment.serviceDisk?.(given.service.name),
      call,
      isServing: ({ role, partition }) =>
        role === 'owned' && !this.#isStopping && status.isOpen(positionOf(partition)),
      onChanged: (vnode, key) => this.#onChanged(vnode, key),
      onFrozen: ({ partition }) =>
        this.#receiver.abandonCopies((one) => one === partition, 'the vnode has ended'),
    });
    const status: PartitionStatus = new PartitionStatus({
      context,
      outstanding: () => this.#moves.outstanding(),
      isCopying,
      onOpened: (partition) => this.#onOpened(partition),
    });
    const parts = { context, vnodes, status };
    [this.context, this.vnodes, this.status] = [context, vnodes, status];
    this.#moves = new PendingMoves(parts);
    this.#receiver = new KeyReceiver(parts);
    this.#replication = new Replication(parts);
    this.#server = new CallServer({ replication: this.#replication, isCopying, ...parts });
    this.handoff = new ServiceHandoff({ moves: this.#moves, receiver: this.#receiver, ...parts });
    vnodes.load();
    // An `init` that always throws should stop the node from starting, instead of failing every call.
    const { owners, ringSize } = context.served.current;
    if (owners.includes(selfNumber)) vnodes.at(partitionId(owners.indexOf(selfNumber), ringSize));
  }

  get waiting(): number {
    return this.#server.waiting;
  }

  get isIdle(): boolean {
    return this.#server.waiting === 0 && this.#replication.isIdle;
  }

  /** Whether this node has keys for a partition whose owner `isWanted`. */
  hasKeysFor(isWanted: (member: number) => boolean): boolean {
    const { owners } = this.context.served.current;
    const { held, owed } = this.#moves.outstanding();
    return [...held, ...owed].some((partition) => isWanted(owners[positionOf(partition)]!));
  }

  onRequest(member: number, request: ServiceRequest, respond: Respond): void {
    if (request.kind === 'call') this.#server.onCall(request, respond);
    else if (request.kind === 'query') this.#server.onQuery(request, respond);
    else if (request.kind === 'merge') respond(this.#replication.onMerge(member, request));
    else if (request.kind === 'read') respond(this.#read(request));
    else this.#replication.whenSent(() => respond({ kind: 'reply', reply: null }));
  }

  onNotice(member: number, notice: Notice): void {
    if (notice.kind === 'transfer') this.handoff.onMessage(member, notice.transfer);
    else {
      this.status.onReport(member, notice.kind === 'report' ? notice.report : 'absent');
      this.#wake();
    }
  }

  memberUp(member: number): void {
    this.status.memberUp(member);
    this.handoff.memberUp(member);
  }

  memberDown(member: number): void {
    this.status.memberDown(member);
    this.handoff.memberDown(member);
    this.#replication.memberDown(member);
  }

  /** A node that waits to be admitted keeps its vnodes as they are. */
  ringChanged(): void {
    const ring = this.context.served.current;
    if (ring === this.#ring || ring.epoch === 0) return;
    this.#ring = ring;
    this.vnodes.ringChanged();
    this.status.ringChanged();
    this.handoff.ringChanged();
    this.#server.releaseWatchers();
    this.#wake();
  }

  /** Merges every member's keys into the vnodes at these positions. */
  repair(positions: readonly number[]): void {
    if (this.context.service.replicas > 1 && positions.length > 0) this.status.want(positions);
  }

  tick(nowMs: number): void {
    this.vnodes.tick();
    this.#replication.tick(nowMs);
    this.handoff.tick(nowMs);
    this.#step();
  }

  flush(): void {
    this.#server.flush();
    this.#replication.flush();
    if (this.#isDue) this.#step();
  }

  /** Stops the timers, and lets no more calls wait here. */
  stop(): void {
    this.#isStopping = true;
    this.#server.stop();
  }

  /** Saves the keys and stops the vnodes. Throws if some keys could not be saved. */
  close(): void {
    this.handoff.close();
    const { restored } = this.vnodes;
    this.vnodes.close(
      ({ role, partition }) =>
        role === 'owned' && (restored.has(partition) || this.status.isFilled(positionOf(partition))),
    );
  }

  #step(): void {
    this.#isDue = false;
    if (this.context.served.current.epoch === 0) return;
    this.handoff.step();
    this.status.update();
    this.#server.retryParked();
  }

  #wake(): void {
    this.#isDue = true;
    this.context.environment.requestFlush();
  }

  #read(request: Parameters<Replication['onRead']>[0]): ReturnType<Replication['onRead']> {
    try {
      return this.#replication.onRead(request);
    } catch (error) {
      this.#warn(error);
      return thrownOutcome(error);
    }
  }

  #onOpened(partition: number): boolean {
    const isRestored = this.vnodes.restored.delete(partition);
    try {
      // The vnode starts now, so that its timers run without any call.
      this.vnodes.at(partition);
    } catch (error) {
      this.#warn(error);
    }
    return isRestored;
  }

  #onChanged(vnode: PlacedVnode, key: string): void {
    if (this.vnodes.current.get(vnode.partition) !== vnode) return;
    vnode.touch(key);
    this.#server.keyChanged(key);
    if (this.context.service.replicas > 1) this.#replication.write(vnode, key);
  }

  #warn(error: unknown): void {
    const { environment, service } = this.context;
    const nowMs = environment.nowMs();
    this.failures++;
    if (nowMs - this.#warnedMs < warnEveryMs) return;
    this.#warnedMs = nowMs;
    const at = error instanceof Error ? thrownAt(error.cause) : undefined;
    const details = { service: service.name, reason: reasonOf(error), ...(at !== undefined && { at }) };
    environment.log({ level: 'warn', event: 'service-failed', ...details });
  }
}
