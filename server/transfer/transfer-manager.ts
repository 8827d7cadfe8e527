/**
 * All transfers of a node, in both directions: begins them, passes each message to its transfer, keeps the limits,
 * and ends transfers whose other side is gone. `handoff/` decides what is sent, and when; a TransferReceiver decides
 * what may be received.
 */
import type { NodeName } from '../ring/index.js';
import type { RecordView } from '../storage/index.js';
import type { Vnode } from '../vnode/index.js';
import { IncomingTransfer } from './incoming-transfer.js';
import { OutgoingTransfer } from './outgoing-transfer.js';
import type { FollowingSource, RecordSource } from './record-source.js';
import {
  jsonContent,
  type Refusal,
  type RepairRequest,
  readBegin,
  type TransferBegin,
  type TransferKind,
  type TransferMessage,
  transferMessageKind,
} from './transfer-message.js';
import { type HandoffLimits, TransferThrottle } from './transfer-throttle.js';

/** Where the records of a transfer belong: its kind, the partition, and the epoch at which the move was decided. */
export interface TransferPlace {
  readonly kind: TransferKind;
  readonly position: number;
  readonly since: number;
}

/** Decides what this node receives, and stores it. */
export interface TransferReceiver {
  /** Why a transfer must not be received now; undefined if it may be. */
  refusal(from: NodeName, position: number, begin: TransferBegin): Refusal | undefined;
  /** One of the vnodes to which the records go. All storages of a node become durable together. */
  vnodeOf(place: TransferPlace): Vnode;
  /** Whether there are records already where those of the transfer go. */
  hasRecords(place: TransferPlace): boolean;
  /**
   * Whether a key has the version at `key[versionOffset..]`, or a newer one, so that `store` would change nothing.
   */
  has(place: TransferPlace, key: Buffer, keyStart: number, keyEnd: number, versionOffset: number): boolean;
  /** Merges a record; false if it could not be stored. */
  store(place: TransferPlace, key: Buffer, keyStart: number, keyEnd: number, record: RecordView): boolean;
  /** All records for this node have come from a partition, and changes follow. */
  arrived(place: TransferPlace): void;
}

interface TransferManagerOptions {
  readonly self: NodeName;
  clusterId(): string;
  /** The incarnation of this node. */
  readonly incarnation: number;
  /** Names the data of this node: changes when it may have lost some. */
  readonly dataId: string;
  limits: HandoffLimits;
  nowMs(): number;
  /** Whether the node has more than a few requests. */
  isBusy(): boolean;
  /** The share of the processor time that the node needed lately and got, from 0 to 1. */
  processorShare(): number;
  checksum(bytes: Buffer): number;
  /** Sends to a member; lost if it cannot be reached. */
  send(to: NodeName, message: TransferMessage): void;
  readonly receiver: TransferReceiver;
  /** A transfer has ended, well or not. */
  onSent(transfer: OutgoingTransfer): void;
  onReceived(transfer: IncomingTransfer): void;
}

/** A transfer to begin. */
export interface TransferTask {
  readonly kind: TransferKind;
  readonly position: number;
  readonly target: NodeName;
  readonly targetIncarnation: number;
  readonly since: number;
  readonly source: RecordSource;
  /** Of a repair. */
  readonly request: RepairRequest | undefined;
  readonly following: FollowingSource | undefined;
}

export class TransferManager {
  readonly #options: TransferManagerOptions;
  readonly throttle: TransferThrottle;
  readonly #outgoing = new Map<number, OutgoingTransfer>();
  readonly #incoming = new Map<string, IncomingTransfer>();
  #nextId = 1;

  constructor(options: TransferManagerOptions) {
    this.#options = options;
    const { nowMs, isBusy, processorShare } = options;
    const limits = () => options.limits;
    this.throttle = new TransferThrottle({
      nowMs,
      isBusy,
      processorShare,
      limits,
      isUrgent: () => this.#isUrgent,
    });
  }

  get outgoing(): readonly OutgoingTransfer[] {
    return [...this.#outgoing.values()];
  }

  get incoming(): readonly IncomingTransfer[] {
    return [...this.#incoming.values()];
  }

  get hasFreeSlot(): boolean {
    return this.outgoing.filter(({ isActive }) => isActive).length < this.#options.limits.outgoingMax;
  }

  /**
   * Only ownership transfers are not urgent. The others send records that their owner lacks, or belong to a resize,
   * which holds up all other changes of the ring.
   */
  get #isUrgent(): boolean {
    for (const { options } of this.#outgoing.values()) if (options.kind !== 'ownership') return true;
    for (const { options, isFollowing } of this.#incoming.values())
      if (options.kind !== 'ownership' && !isFollowing) return true;
    return false;
  }

  /** Whether records are being received for a position. */
  isReceiving(position: number): boolean {
    return this.incoming.some((transfer) => transfer.options.position === position);
  }

  /** Changes the limits. What exceeds them now is ended, the newest first: it is tried again later. */
  setLimits(limits: HandoffLimits): void {
    this.#options.limits = limits;
    this.throttle.limitsChanged();
    for (const transfer of this.outgoing.filter(({ isActive }) => isActive).slice(limits.outgoingMax))
      transfer.cancel('the transfer limit was lowered', this.#options.nowMs());
    for (const transfer of this.incoming.filter(({ isFollowing }) => !isFollowing).slice(limits.incomingMax))
      transfer.refuse('busy', 'the transfer limit was lowered');
    this.#endOver();
  }

  /** Begins to send; there must be a free slot. */
  start(task: TransferTask): OutgoingTransfer {
    const { incarnation, clusterId, limits, checksum, send, nowMs } = this.#options;
    const id = this.#nextId++;
    const transfer = new OutgoingTransfer(
      {
        id,
        ...task,
        incarnation,
        clusterId: clusterId(),
        limits,
        throttle: this.throttle,
        checksum,
        send: (message) => send(task.target, message),
      },
      nowMs(),
    );
    this.#outgoing.set(id, transfer);
    return transfer;
  }

  onMessage(from: NodeName, fromIncarnation: number, message: TransferMessage): void {
    switch (message.kind) {
      case transferMessageKind.begin:
        this.#onBegin(from, fromIncarnation, message);
        break;
      case transferMessageKind.accept:
      case transferMessageKind.refuse:
      case transferMessageKind.want:
      case transferMessageKind.ack:
      case transferMessageKind.done: {
        const transfer =
          message.incarnation === this.#options.incarnation ? this.#outgoing.get(message.id) : undefined;
        const { target, targetIncarnation } = transfer?.options ?? {};
        if (target === from && targetIncarnation === fromIncarnation)
          transfer!.onMessage(message, this.#options.nowMs());
        break;
      }
      default: {
        const transfer =
          message.incarnation === fromIncarnation ? this.#incoming.get(nameOf(from, message)) : undefined;
        if (transfer !== undefined) transfer.onMessage(message, this.#options.nowMs());
        else if (message.kind !== transferMessageKind.cancel)
          this.#refuse(from, message, { code: 'unknown', why: 'there is no such transfer' });
      }
    }
    this.#endOver();
  }

  memberDown(member: NodeName): void {
    for (const transfer of this.#outgoing.values())
      if (transfer.options.target === member) transfer.fail(`${member} cannot be reached`);
    for (const transfer of this.#incoming.values())
      if (transfer.options.from === member) transfer.end(`${member} cannot be reached`);
    this.#endOver();
  }

  tick(nowMs: number): void {
    for (const transfer of this.#outgoing.values()) transfer.tick(nowMs);
    for (const transfer of this.#incoming.values()) transfer.tick(nowMs, this.#options.limits.silenceMs);
    this.#endOver();
  }

  /** Sends changes since the last call. */
  pump(): void {
    for (const transfer of this.#outgoing.values()) transfer.pump(this.#options.nowMs());
    this.#endOver();
  }

  /** Completes a transfer that follows. */
  finish(transfer: OutgoingTransfer): void {
    transfer.finish(this.#options.nowMs());
    this.#endOver();
  }

  /** Fails an outgoing transfer that is not needed any more. */
  cancel(transfer: OutgoingTransfer, reason: string): void {
    transfer.cancel(reason, this.#options.nowMs());
    this.#endOver();
  }

  /** Refuses all incoming transfers of a kind. */
  endReceiving(kind: TransferKind, why: string): void {
    for (const transfer of this.#incoming.values())
      if (transfer.options.kind === kind) transfer.refuse('not-owner', why);
    this.#endOver();
  }

  /** Ends all transfers: those that follow are complete. */
  close(reason: string): void {
    for (const transfer of this.#outgoing.values())
      if (transfer.state === 'following') transfer.finish(this.#options.nowMs());
      else transfer.cancel(reason, this.#options.nowMs());
    for (const transfer of this.#incoming.values()) transfer.end(transfer.isFollowing ? '' : reason);
    this.#endOver();
  }

  #onBegin(from: NodeName, fromIncarnation: number, message: TransferMessage): void {
    const known = this.#incoming.get(nameOf(from, message));
    if (known !== undefined) {
      known.accept();
      return;
    }
    const begin = readBegin(message.content);
    const refusal = this.#refusal(from, fromIncarnation, message, begin);
    if (refusal !== undefined || begin === undefined) {
      this.#refuse(from, message, refusal ?? unreadable);
      return;
    }
    const { position, id } = message;
    const place = { kind: begin.kind, position, since: begin.since };
    const { dataId, receiver, checksum, send, nowMs } = this.#options;
    // The sender has begun anew, and the message that ended the former transfer was lost or never sent.
    for (const former of this.#incoming.values())
      if (isFormer(former, from, position, begin)) former.end('the sender restarted the transfer');
    this.#endOver();
    const transfer = new IncomingTransfer(
      {
        from,
        ...place,
        fromIncarnation,
        id,
        dataId,
        hasRecords: receiver.hasRecords(place),
        has: (...record) => receiver.has(place, ...record),
        apply: (...record) => receiver.store(place, ...record),
        storage: () => receiver.vnodeOf(place).storage,
        changes: () => receiver.vnodeOf(place).changes,
        checksum,
        throttle: this.throttle,
        send: (message) => send(from, message),
        onArrived: () => receiver.arrived(place),
      },
      nowMs(),
    );
    this.#incoming.set(nameOf(from, message), transfer);
  }

  #refusal(
    from: NodeName,
    fromIncarnation: number,
    message: TransferMessage,
    begin: TransferBegin | undefined,
  ): Refusal | undefined {
    const { self, incarnation, clusterId, limits, receiver } = this.#options;
    if (begin === undefined) return unreadable;
    if (begin.clusterId !== clusterId())
      return wrongTarget(`this node is in cluster ${clusterId()}, not in ${begin.clusterId}`);
    if (begin.target !== self || begin.targetLife !== incarnation)
      return wrongTarget(
        `this is incarnation ${incarnation} of ${self}, not ${begin.targetLife} of ${begin.target}`,
      );
    if (message.incarnation !== fromIncarnation)
      return wrongTarget(`${from} has restarted since it sent this`);
    if (from === self) return wrongTarget('a node cannot send to itself');
    const others = this.incoming.filter(
      (transfer) => !transfer.isFollowing && !isFormer(transfer, from, message.position, begin),
    );
    if (others.length >= limits.incomingMax)
      return {
        code: 'busy',
        why: `this node is already receiving its limit of ${limits.incomingMax} transfers`,
      };
    return receiver.refusal(from, message.position, begin);
  }

  #refuse(to: NodeName, { position, id, incarnation }: TransferMessage, refusal: Refusal): void {
    this.#options.send(to, {
      kind: transferMessageKind.refuse,
      position,
      id,
      incarnation,
      content: jsonContent({ ...refusal, why: refusal.why.slice(0, 500) }),
    });
  }

  /** Removes the transfers that are over, and reports them. */
  #endOver(): void {
    for (const [id, transfer] of this.#outgoing) {
      if (!transfer.isOver) continue;
      this.#outgoing.delete(id);
      this.#options.onSent(transfer);
    }
    for (const [name, transfer] of this.#incoming) {
      if (!transfer.isOver) continue;
      this.#incoming.delete(name);
      this.#options.onReceived(transfer);
    }
  }
}

/** Whether a transfer is an earlier one of the same records. */
function isFormer(
  { options }: IncomingTransfer,
  from: NodeName,
  position: number,
  { kind }: TransferBegin,
): boolean {
  return options.from === from && options.position === position && options.kind === kind;
}

function nameOf(from: NodeName, { id, incarnation }: TransferMessage): string {
  return `${from} ${incarnation} ${id}`;
}

function wrongTarget(why: string): Refusal {
  return { code: 'wrong-target', why };
}

const unreadable: Refusal = { code: 'bad-chunk', why: 'this message cannot be read' };
