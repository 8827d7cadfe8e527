/**
 * One transfer at its receiver. It merges the records by version, so that a record that comes twice, or late, changes
 * nothing, and acknowledges a chunk when it is durable. Chunks must come in their order: a gap ends the transfer,
 * since the missing chunk would never come.
 */
import type { NodeName } from '../ring/index.js';
import type { RecordView, Storage } from '../storage/index.js';
import { type HasRecord, readChunk, wantContent } from './record-chunk.js';
import {
  chunkHeaderBytes,
  foldDigest,
  jsonContent,
  type RecordTotals,
  type RefusalCode,
  readCancel,
  readTotals,
  type TransferKind,
  type TransferMessage,
  totalsContent,
  transferMessageKind,
} from './transfer-message.js';
import type { TransferThrottle } from './transfer-throttle.js';

interface IncomingOptions {
  readonly from: NodeName;
  readonly fromIncarnation: number;
  readonly id: number;
  readonly kind: TransferKind;
  readonly position: number;
  /** Of ownership and resize: the epoch at which the move was decided. */
  readonly since: number;
  readonly dataId: string;
  /** Whether there are records already where these go. */
  readonly hasRecords: boolean;
  /** Whether an offered record, or a newer one, is here. */
  readonly has: HasRecord;
  /** Applies a record unless a newer one is there; false if it could not be stored. */
  apply(bytes: Buffer, keyStart: number, keyEnd: number, record: RecordView): boolean;
  /** A storage to which the records go; for its sync. */
  storage(): Storage;
  checksum(bytes: Buffer): number;
  /** Counts the records that were newer than the stored ones. */
  changes(): number;
  send(message: TransferMessage): void;
  readonly throttle: TransferThrottle;
  /** All records have come, and changes at the sender follow. */
  onArrived(): void;
}

export class IncomingTransfer {
  readonly options: IncomingOptions;
  readonly startedMs: number;
  isOver = false;
  /** All records have come, and changes at the sender follow. */
  isFollowing = false;
  /** Why it failed; empty if it did not. */
  reason = '';
  records = 0;
  bytes = 0;
  /** Records that were newer than the stored ones. */
  newerRecords = 0;
  #receivedMs: number;
  #nextChunk = 0;
  /** Acknowledgements and replies that wait for the throttle, since they make the sender send more. */
  #unsent: { readonly kind: number; readonly content: Buffer }[] = [];
  /** Of all chunks that are durable. */
  readonly #durable: RecordTotals = { number: 0, count: 0, digest: 0 };

  constructor(options: IncomingOptions, nowMs: number) {
    this.options = options;
    this.startedMs = nowMs;
    this.#receivedMs = nowMs;
    this.accept();
  }

  /** Replies to the begin of this transfer; also when it comes again. */
  accept(): void {
    const { dataId, hasRecords } = this.options;
    this.#send(transferMessageKind.accept, jsonContent({ dataId, hasRecords }));
  }

  onMessage({ kind, content }: TransferMessage, nowMs: number): void {
    if (this.isOver) return;
    this.#receivedMs = nowMs;
    switch (kind) {
      case transferMessageKind.chunk:
        this.#onChunk(content);
        return;
      case transferMessageKind.offer:
        this.#onOffer(content);
        return;
      case transferMessageKind.end:
        this.#onEnd(readTotals(content));
        return;
      case transferMessageKind.cancel:
        this.end(
          this.isFollowing ? '' : `the sender cancelled: ${readCancel(content)?.why ?? 'no reason given'}`,
        );
        return;
      case transferMessageKind.alive:
        return;
      default:
        this.refuse('bad-chunk', 'unexpected message kind for a receiver');
    }
  }

  /** Ends the transfer if the sender has been silent for too long. */
  tick(nowMs: number, silenceMs: number): void {
    this.acknowledge();
    if (!this.isOver && nowMs - this.#receivedMs > silenceMs)
      this.refuse('unknown', `the sender was silent for ${silenceMs} ms`);
  }

  refuse(code: RefusalCode, why: string): void {
    this.#send(transferMessageKind.refuse, jsonContent({ code, why }));
    this.end(why);
  }

  end(reason: string): void {
    this.isOver = true;
    this.reason = reason;
  }

  #onChunk(content: Buffer): void {
    const { apply, changes, checksum, throttle } = this.options;
    if (content.length < chunkHeaderBytes) {
      this.refuse('bad-chunk', 'a chunk is too short');
      return;
    }
    const number = content.readUInt32BE(0);
    // A chunk that came twice was acknowledged, or will be.
    if (number < this.#nextChunk) return;
    if (number > this.#nextChunk) {
      this.refuse('bad-chunk', `expected chunk ${this.#nextChunk}, got chunk ${number}`);
      return;
    }
    const changesBefore = changes();
    let isStored = true;
    const read = () =>
      readChunk(content, chunkHeaderBytes, content.length, (keyStart, keyEnd, record) => {
        isStored = apply(content, keyStart, keyEnd, record);
        return isStored;
      });
    const count = this.isFollowing ? read() : throttle.run(read);
    this.newerRecords += changes() - changesBefore;
    if (!isStored) {
      this.refuse('storage', 'a record could not be stored');
      return;
    }
    if (count !== content.readUInt32BE(4)) {
      this.refuse('bad-chunk', `chunk ${number} cannot be read`);
      return;
    }
    this.#nextChunk++;
    this.records += count;
    this.bytes += content.length - chunkHeaderBytes;
    const digest = checksum(content.subarray(chunkHeaderBytes));
    this.#whenDurable(() => {
      this.#durable.number++;
      this.#durable.count += count;
      this.#durable.digest = foldDigest(this.#durable.digest, digest);
      return { kind: transferMessageKind.ack, content: totalsContent({ number, count, digest }) };
    });
  }

  #onOffer(content: Buffer): void {
    const { has, throttle } = this.options;
    const want = throttle.run(() => wantContent(content, has));
    if (want === undefined) this.refuse('bad-chunk', 'an offer cannot be read');
    // A record that is not wanted counts as acknowledged, and may have been written a moment ago.
    else this.#whenDurable(() => ({ kind: transferMessageKind.want, content: want }));
  }

  /** Sends a message when all records that are stored by now are durable. */
  #whenDurable(message: () => { kind: number; content: Buffer }): void {
    this.options.storage().sync((error) => {
      if (this.isOver) return;
      if (error !== undefined) {
        this.refuse('storage', `records could not be made durable: ${error.message}`);
        return;
      }
      this.#unsent.push(message());
      this.acknowledge();
    });
  }

  /** Sends the messages that wait, as soon as the throttle allows the sender to send more. */
  acknowledge(): void {
    if (this.isOver || !(this.isFollowing || this.options.throttle.isOpen())) return;
    for (const { kind, content } of this.#unsent) this.#send(kind, content);
    this.#unsent = [];
  }

  #onEnd(sent: RecordTotals | undefined): void {
    // It came twice, and more may have followed since.
    if (this.isFollowing) return;
    const { number, count, digest } = this.#durable;
    // The sender waits for all acknowledgements before it ends.
    if (sent === undefined || sent.number !== number || sent.count !== count || sent.digest !== digest) {
      this.refuse(
        'bad-chunk',
        `received ${count} records in ${number} chunks, which does not match what was sent`,
      );
      return;
    }
    this.#send(transferMessageKind.done, totalsContent(this.#durable));
    if (this.options.kind !== 'ownership' && this.options.kind !== 'resize') {
      this.end('');
      return;
    }
    this.isFollowing = true;
    this.options.onArrived();
  }

  #send(kind: number, content: Buffer): void {
    const { position, id, fromIncarnation, send } = this.options;
    send({ kind, position, id, incarnation: fromIncarnation, content });
  }
}
