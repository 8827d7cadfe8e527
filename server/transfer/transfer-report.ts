/** Counts and logs finished transfers. */
import type { NodeName } from '../ring/index.js';
import type { IncomingTransfer } from './incoming-transfer.js';
import type { OutgoingTransfer } from './outgoing-transfer.js';

export type HandoffLog = (
  level: 'info' | 'warn',
  event: string,
  details: Record<string, string | number>,
) => void;

export class HandoffReport {
  readonly #nameOf: (position: number) => string;
  readonly #nowMs: () => number;
  readonly #log: HandoffLog;
  #sent = 0;
  #received = 0;
  #failed = 0;
  #sentBytes = 0;

  /** `nameOf` returns the partition index of a transfer's position. */
  constructor(nameOf: (position: number) => string, nowMs: () => number, log: HandoffLog) {
    this.#nameOf = nameOf;
    this.#nowMs = nowMs;
    this.#log = log;
  }

  sent(transfer: OutgoingTransfer): void {
    const { options, state, reason, startedMs, ackedRecords, ackedBytes } = transfer;
    this.#sentBytes += ackedBytes;
    if (transfer.isRefusedBusy) return;
    if (state === 'complete') this.#sent++;
    else this.#failed++;
    this.#logEnd(state === 'complete', ['handoff-sent', 'handoff-failed'], {
      ...this.#detailsOf(options, startedMs),
      to: options.target,
      records: ackedRecords,
      bytes: ackedBytes,
      ...(state === 'complete' ? {} : { reason }),
    });
  }

  received({ options, records, bytes, reason, startedMs }: IncomingTransfer): void {
    if (reason === '') this.#received++;
    this.#logEnd(reason === '', ['handoff-received', 'handoff-broken-off'], {
      ...this.#detailsOf(options, startedMs),
      from: options.from,
      records,
      bytes,
      ...(reason === '' ? {} : { reason }),
    });
  }

  /** Returns name-value pairs for INFO. */
  counters(): readonly (readonly [name: string, value: number])[] {
    return [
      ['handoffs_sent', this.#sent],
      ['handoffs_received', this.#received],
      ['handoffs_failed', this.#failed],
      ['handoff_bytes_sent', this.#sentBytes],
    ];
  }

  #detailsOf({ kind, position }: { kind: string; position: number }, startedMs: number) {
    return {
      kind,
      partition: this.#nameOf(position),
      ms: Math.round(this.#nowMs() - startedMs),
    };
  }

  #logEnd(
    isOk: boolean,
    [okEvent, failedEvent]: readonly [string, string],
    details: Record<string, string | number | NodeName>,
  ): void {
    this.#log(isOk ? 'info' : 'warn', isOk ? okEvent : failedEvent, details);
  }
}
