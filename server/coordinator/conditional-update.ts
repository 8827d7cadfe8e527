/**
 * Conditional updates: writes that depend on the value that a key has. Some set a value that the client gives, if a
 * condition is met (SET with NX, XX, GET or KEEPTTL, and GETEX); others compute the new value from the old one (INCR,
 * APPEND, EXPIRE; see value-change.ts, where a new kind belongs). Defines what an update makes of a record, and how it
 * is encoded for other nodes. `UpdateCoordinator` runs updates, whatever their kind.
 */
import { type ByteRange, rangeOf } from '../byte-range.js';
import { flagExpires, flagTombstone, type LinkMessage } from '../protocol/index.js';
import { isAlive, neverExpires, type RecordView, recordOf } from '../storage/index.js';
import type { VnodeCommands } from '../vnode/index.js';
import { notDone, type RequestFailure } from './request-failure.js';
import { changedValue, isKnownChange, type ValueChange } from './value-change.js';

export interface ConditionalUpdate {
  /** Whether the key must have a value. An update that keeps the value needs one in any case. */
  readonly condition: 'none' | 'absent' | 'present';
  /** The new value; undefined keeps the old one and changes only its expiry. */
  readonly value: ByteRange | undefined;
  /** When the value expires, in milliseconds since 1970, or `neverExpires`; undefined keeps the old expiry. */
  readonly expiresMs: number | undefined;
  /** Whether the outcome includes the old value. */
  readonly returnsOld: boolean;
  /** The kind of a `ValueChange`, whose operand is then `value`; all other fields have no effect. */
  readonly change?: number | undefined;
}

/** The update that applies a change to whatever the key has. */
export function updateOf({ kind, operand }: ValueChange): ConditionalUpdate {
  return { condition: 'none', value: operand, expiresMs: undefined, returnsOld: false, change: kind };
}

export type UpdateOutcome =
  | {
      readonly kind: 'done';
      /** A new record was written; false if the condition was not met, or there was nothing to change. */
      readonly isStored: boolean;
      /**
       * The old value, if the update returns it and there was one; of an update with a `change`, the result of that.
       */
      readonly returned: Buffer | undefined;
      /** Of the new record, if one was written. */
      readonly version?: Buffer;
    }
  /** The old value does not allow the change, and nothing was written: an error line for the client. */
  | { readonly kind: 'refused'; readonly text: string }
  | RequestFailure;

/** What an update makes of a key. */
export type UpdateResult =
  | {
      readonly kind: 'done';
      /**
       * The record to write, as a view, without a version. Undefined if there is nothing to write: the condition is not
       * met, or the value already expires when it should.
       */
      readonly record: RecordView | undefined;
      readonly returned: Buffer | undefined;
    }
  | Extract<UpdateOutcome, { kind: 'refused' }>;

/** `found` is the key's newest record, `commands` are those of the user. */
export function applyUpdate(
  update: ConditionalUpdate,
  found: RecordView | undefined,
  nowMs: number,
  commands: VnodeCommands,
): UpdateResult {
  const old = found !== undefined && isAlive(found, nowMs) ? found : undefined;
  if (update.change === undefined) {
    const returned = update.returnsOld ? old?.value.subarray(old.valueStart, old.valueEnd) : undefined;
    return { kind: 'done', record: updatedRecord(update, old), returned };
  }
  const changed = changedValue(
    { kind: update.change, operand: update.value ?? nothing },
    old,
    nowMs,
    commands,
  );
  if ('refusal' in changed) return { kind: 'refused', text: changed.refusal };
  return { kind: 'done', record: changed.record, returned: changed.result };
}

const nothing = rangeOf(Buffer.alloc(0));

function updatedRecord(
  { condition, value, expiresMs }: ConditionalUpdate,
  old: RecordView | undefined,
): RecordView | undefined {
  if (condition === 'absent' && old !== undefined) return undefined;
  if (condition === 'present' && old === undefined) return undefined;
  const oldExpiresMs = old?.expiresMs ?? neverExpires;
  const newExpiresMs = expiresMs ?? oldExpiresMs;
  if (value !== undefined) return recordOf(value, newExpiresMs);
  if (old === undefined || newExpiresMs === oldExpiresMs) return undefined;
  return recordOf({ bytes: old.value, start: old.valueStart, end: old.valueEnd }, newExpiresMs);
}

/**
 * The flags of an update message, beside those of its record. The bits of `flagTombstone` (the value is kept) and
 * `flagExpires` are taken; 128 is free.
 */
const flagIfAbsent = 2;
const flagIfPresent = 4;
const flagReturnsOld = 8;
const flagKeepsExpiry = 16;
/**
 * The message's value is a `ValueChange`: its kind in one byte, and its operand. A member that does not know this bit
 * reads an update that keeps value and expiry, and so changes nothing; its reply is without `flagChanged`.
 */
const flagChange = 64;
const flagsOfChange = flagChange | flagTombstone | flagKeepsExpiry;
const flagsKnown = 127;

/** An update as flags and a record, for `FrameWriter.update`. */
export function encodeUpdate(update: ConditionalUpdate): { flags: number; record: RecordView } {
  const { condition, value, expiresMs, returnsOld, change } = update;
  if (change !== undefined) {
    const { bytes, start, end } = value ?? nothing;
    const content = Buffer.concat([Buffer.from([change]), bytes.subarray(start, end)]);
    return { flags: flagsOfChange, record: recordOf(rangeOf(content)) };
  }
  const flags =
    (value === undefined ? flagTombstone : 0) |
    (condition === 'absent' ? flagIfAbsent : 0) |
    (condition === 'present' ? flagIfPresent : 0) |
    (returnsOld ? flagReturnsOld : 0) |
    (expiresMs === undefined ? flagKeepsExpiry : 0);
  return { flags, record: { ...recordOf(value), expiresMs: expiresMs ?? neverExpires } };
}

/**
 * The update in a message; its value points into the frame. Undefined if this version does not know it, so that the
 * sender must be refused.
 */
export function decodeUpdate({ flags, record }: LinkMessage): ConditionalUpdate | undefined {
  const { value, valueStart, valueEnd } = record;
  if ((flags & ~flagsKnown) !== 0) return undefined;
  if ((flags & flagChange) !== 0) {
    const kind = valueStart < valueEnd ? value[valueStart]! : 0;
    const operand = { bytes: value, start: valueStart + 1, end: valueEnd };
    return isKnownChange(kind) ? updateOf({ kind, operand }) : undefined;
  }
  const expiresMs = (flags & flagExpires) === 0 ? neverExpires : record.expiresMs;
  return {
    condition: (flags & flagIfPresent) !== 0 ? 'present' : (flags & flagIfAbsent) !== 0 ? 'absent' : 'none',
    value: (flags & flagTombstone) !== 0 ? undefined : { bytes: value, start: valueStart, end: valueEnd },
    expiresMs: (flags & flagKeepsExpiry) !== 0 ? undefined : expiresMs,
    returnsOld: (flags & flagReturnsOld) !== 0,
  };
}

/** The reply for an update that the key's coordinator does not know, since it runs an older version. */
export function unknownUpdate(): RequestFailure {
  const cause = "the key's coordinator runs an older version of rkv that does not support this command";
  return notDone('unavailable', cause, 'Upgrade all members first.');
}
