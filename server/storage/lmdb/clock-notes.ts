/**
 * Persists an upper bound on the clock's versions, so that the next incarnation starts above it.
 *
 * A hanging disk blocks the clock, and with it client writes, only briefly. The other members may be enough
 * for a write, so the clock then continues without a persisted bound, as it does on a full disk. The next
 * incarnation would only issue versions that are too low if the wall clock were also set back.
 */
import { StorageError, type StoreDone } from '../storage.js';
import type { RecordTable } from './record-table.js';
import { clockWrite } from './store-metadata.js';

/**
 * How long the clock waits for its bound to be persisted. The first write, before the node starts, has no
 * timeout. A higher value blocks writes for longer when the disk hangs.
 */
const waitMsMax = 2000;

interface ClockNotesOptions {
  table: RecordTable;
  /** The bound that is already persisted. */
  ceilingMs: number;
  /** Called if the disk fails. The store must then stop accepting writes. */
  onFailed: (error: StorageError) => void;
}

export class ClockNotes {
  readonly #options: ClockNotesOptions;
  #ceilingMs: number;
  #wantedMs: number;
  /** Whether the first bound has been written. */
  #hasBegun = false;
  #isWriting = false;
  #isEnding = false;
  /** True after a write has timed out, until the disk responds again. */
  #isOverdue = false;
  /** Callers waiting for a bound to be persisted. */
  #waiting: { readonly ceilingMs: number; readonly done: StoreDone }[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(options: ClockNotesOptions) {
    this.#options = options;
    this.#ceilingMs = options.ceilingMs;
    this.#wantedMs = options.ceilingMs;
  }

  /** The highest persisted bound. */
  get ceilingMs(): number {
    return this.#ceilingMs;
  }

  /** Calls `done` once the bound is persisted, or with an error if that fails or times out. */
  reserve(ceilingMs: number, done: StoreDone): void {
    if (ceilingMs <= this.#ceilingMs) {
      done();
      return;
    }
    this.#wantedMs = Math.max(this.#wantedMs, ceilingMs);
    if (this.#isOverdue) {
      done(overdue());
      return;
    }
    this.#waiting.push({ ceilingMs, done });
    if (!this.#isWriting) this.#write();
  }

  /** Called when the store closes. No further write starts after the current one. */
  end(): void {
    this.#isEnding = true;
  }

  /** Writes one bound at a time, however many are requested in the meantime. */
  #write(): void {
    const ceilingMs = this.#wantedMs;
    this.#isWriting = true;
    if (this.#hasBegun)
      this.#timer = setTimeout(() => {
        this.#isOverdue = true;
        this.#answer(overdue());
      }, waitMsMax).unref();
    this.#options.table.commit([clockWrite(ceilingMs)]).then(
      () => {
        this.#ceilingMs = ceilingMs;
        this.#hasBegun = true;
        this.#written();
      },
      (error: StorageError) => {
        if (error.code !== 'storage-full') this.#options.onFailed(error);
        this.#wantedMs = this.#ceilingMs;
        this.#written(error);
      },
    );
  }

  #written(error?: StorageError): void {
    clearTimeout(this.#timer);
    this.#isWriting = false;
    this.#isOverdue = false;
    if (this.#wantedMs > this.#ceilingMs && !this.#isEnding) this.#write();
    this.#answer(error);
  }

  /** Calls back everyone whose bound is persisted. If there is an error, the rest are called back with it. */
  #answer(error: StorageError | undefined): void {
    const answered = this.#waiting.filter(
      ({ ceilingMs }) => error !== undefined || ceilingMs <= this.#ceilingMs,
    );
    this.#waiting = this.#waiting.filter((one) => !answered.includes(one));
    for (const { ceilingMs, done } of answered) done(ceilingMs <= this.#ceilingMs ? undefined : error);
  }
}

function overdue(): StorageError {
  return new StorageError('overloaded', `The disk has not responded for ${waitMsMax} ms.`, {
    definite: false,
  });
}
