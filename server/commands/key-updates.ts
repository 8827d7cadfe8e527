/**
 * Sends updates of one key to the member that coordinates it, for the commands that write a key by its present value:
 * those of set-commands.ts, expiry-commands.ts and value-commands.ts. Refuses what no update can do: keys and values
 * that are too long, and clusters whose requests are atomic.
 */
import { type ByteRange, emptyRange } from '../byte-range.js';
import {
  type ConditionalUpdate,
  type Consistency,
  type Requests,
  type UpdateOutcome,
  updateOf,
} from '../coordinator/index.js';
import type { NodeLimits } from '../node-options.js';
import type { ReplyWriter } from '../protocol/index.js';
import { copyOfRange } from '../storage/record.js';
import { type ClientSession, refuse, type WriteReply } from './client-session.js';
import { checkKey, checkValue } from './command-arguments.js';
import type { KeyTracking } from './key-tracking.js';
import { failureText } from './reply-format.js';

export interface KeyUpdatesOptions {
  requests: Requests<ClientSession>;
  /** Of plain requests. */
  consistency: Consistency;
  reply: WriteReply;
  limits: NodeLimits;
}

type TrackedOptions = KeyUpdatesOptions & { tracking: KeyTracking };

type DoneOutcome = Extract<UpdateOutcome, { kind: 'done' }>;
type WriteOutcome = (writer: ReplyWriter, outcome: DoneOutcome) => void;

export class KeyUpdates {
  readonly #options: TrackedOptions;
  readonly #key = emptyRange();
  readonly #value = emptyRange();

  constructor(options: TrackedOptions) {
    this.#options = options;
  }

  /**
   * Updates the key that is argument 1; the new value is the argument of number `valueArgument`, or the old value if
   * that is undefined. `write` writes the reply, unless the update has failed.
   */
  set(
    client: ClientSession,
    options: Omit<ConditionalUpdate, 'value' | 'change'>,
    valueArgument: number | undefined,
    write: WriteOutcome,
  ): void {
    if (valueArgument !== undefined && !checkValue(client, valueArgument, this.#options.limits)) return;
    if (valueArgument !== undefined) client.reader.argument(valueArgument, this.#value);
    this.#run(client, { ...options, value: valueArgument === undefined ? undefined : this.#value }, write);
  }

  /** Applies a change of value-change.ts to the key that is argument 1. */
  change(client: ClientSession, kind: number, operand: ByteRange, write: WriteOutcome): void {
    this.#run(client, updateOf({ kind, operand }), write);
  }

  #run(client: ClientSession, update: ConditionalUpdate, write: WriteOutcome): void {
    const { requests, consistency, reply, limits, tracking } = this.#options;
    if (!checkKey(client, 1, limits)) return;
    if (consistency === 'atomic') {
      refuse(client, atomicText);
      return;
    }
    client.reader.argument(1, this.#key);
    const ticket = client.replies.reserve();
    // A command that writes tells only when it has written: it may wait for others of its key, or change nothing.
    if (tracking.isOn && client.lastCommand?.flags.includes('readonly') === true)
      tracking.reads(client, this.#key);
    const trackedKey = tracking.isOn ? copyOfRange(this.#key) : undefined;
    requests.update(this.#key, update, (outcome) => {
      const mayHaveChanged = outcome.kind === 'failed' || (outcome.kind === 'done' && outcome.isStored);
      if (tracking.isOn && mayHaveChanged) {
        if (trackedKey !== undefined) tracking.changed(client, trackedKey);
        // Tracking has begun since, and the key was not kept.
        else tracking.allChanged();
      }
      reply(client, ticket, (writer) => {
        if (outcome.kind === 'failed') writer.error(failureText(outcome));
        else if (outcome.kind === 'refused') writer.error(outcome.text);
        else write(writer, outcome);
      });
    });
  }
}

const atomicText =
  "ERR not supported with atomic consistency: this command or option depends on the key's current value";

/** Writes what the update has returned as a string; null for a key that had no value. */
export function writeReturned(writer: ReplyWriter, { returned }: { returned: Buffer | undefined }): void {
  if (returned === undefined) writer.null();
  else writer.bulk(returned, 0, returned.length);
}

/** Writes what the update has returned, a text in decimal, as an integer. */
export function writeReturnedInteger(
  writer: ReplyWriter,
  { returned }: { returned: Buffer | undefined },
): void {
  writer.integerText(returned?.toString('latin1') ?? '0');
}
