// Where commands of the user have their keys, and so which slot an operation goes to. The server knows the keys of each of its
// commands (COMMAND GETKEYS), those of modules too. All keys of an operation must have one slot, at every draw.
import { keySlot as ticketKey } from '../../bench/commands/command-template.js';
import type { ByteSlots, TicketedOperation } from '../../bench/driver.js';
import type { ConnectionUse } from '../resp/connection-commands.js';
import { ErrorReply, type ReplyValue } from '../resp/reply-value.js';
import { requestWord, wordHasher } from '../wire/request-builder.js';
import { keySlot, slotOfText } from './key-slot.js';

/** A word of a command: texts, and numbers of what is drawn. */
type Word = readonly (string | number)[];
type Commands = NonNullable<TicketedOperation['commands']>;
/** Sends questions to the cluster, and gives its replies in their order. */
export type Ask = (questions: readonly (readonly string[])[]) => Promise<readonly ReplyValue[]>;

/** How a command of the user is routed. */
export interface CommandRoute {
  /** Undefined: the commands have no key, and any master takes them. */
  readonly key: Word | undefined;
  /** Replicas take all of the commands, too. */
  readonly isReadOnly: boolean;
  /** The commands change a whole server, so each of these must get them. Undefined: one node does. */
  readonly everyOf?: 'masters' | 'nodes';
}

/** Replicas get these from their master. */
const ofEveryMaster = /^(?:FLUSH(?:DB|ALL)|FUNCTION (?:LOAD|DELETE|FLUSH|RESTORE))(?: |$)/i;
const ofEveryNode = /^(?:SCRIPT (?:LOAD|FLUSH)|CONFIG (?:SET|RESETSTAT))(?: |$)/i;

/**
 * By operation; undefined for one that has the key of its ticket. Rejects with an error of one sentence when an operation has
 * keys in different slots.
 */
export async function commandRoutes(
  operations: readonly TicketedOperation[],
  ask: Ask,
  uses: readonly ConnectionUse[] = [],
): Promise<(CommandRoute | undefined)[]> {
  const all = operations.flatMap(({ commands = [] }) => commands);
  if (all.length === 0) return operations.map(() => undefined);
  const replies = await ask([
    ...all.map((command) => ['COMMAND', 'GETKEYS', ...command.map((word) => sampleOf(word, 0))]),
    ...all.map(([name = []]) => ['COMMAND', 'INFO', sampleOf(name, 0)]),
  ]);
  let at = 0;
  const parsed = operations.map(({ commands }) => {
    const from = at;
    at += commands?.length ?? 0;
    return {
      keys: commands?.flatMap((command, i) => keysOf(command, replies[from + i])) ?? [[ticketKey]],
      isReadOnly: commands?.every((_, i) => hasFlag(replies[all.length + from + i], 'readonly')) ?? false,
    };
  });
  return operations.map(({ name, commands }, index) => {
    const steps = uses[index]?.pinnedSteps ?? [index];
    if (steps.length > 1) {
      const keys = steps.flatMap((step) => parsed[step]!.keys);
      checkSlots(`the step "${name}" shares a MULTI, WATCH or WAIT with other steps, and they have`, keys);
      return { key: keys[0], isReadOnly: false };
    }
    if (commands === undefined) return undefined;
    const { keys, isReadOnly } = parsed[index]!;
    checkSlots(`the command "${name}" has`, keys);
    return { key: keys[0], isReadOnly, ...reachOf(commands) };
  });
}

/** Returns a function that computes the hash slot of a word for a given ticket. */
export function slotOfWord(word: Word, slots: readonly ByteSlots[]): (ticket: number) => number {
  return wordHasher(requestWord(word, slots), keySlot);
}

function reachOf(commands: Commands): Pick<CommandRoute, 'everyOf'> {
  const texts = commands.map((command) => command.map((word) => sampleOf(word, 0)).join(' '));
  if (texts.every((text) => ofEveryNode.test(text))) return { everyOf: 'nodes' };
  return texts.every((text) => ofEveryNode.test(text) || ofEveryMaster.test(text))
    ? { everyOf: 'masters' }
    : {};
}

/** The words that are keys. The server gives them as they were in the sample, so equal words stand for each other. */
function keysOf(command: Commands[number], reply: ReplyValue | undefined): Word[] {
  if (Array.isArray(reply)) return command.filter((word) => reply.includes(sampleOf(word, 0)));
  const hasNone = command.length < 2 || (reply instanceof ErrorReply && /no key/i.test(reply.text));
  // Of a command that the server does not know, or does not tell about, the first argument is mostly the key.
  return hasNone ? [] : [command[1]!];
}

const trials = [1, 2, 3];

/** Only a common hash tag gives different keys the same slot, whatever is drawn. */
function checkSlots(subject: string, keys: readonly Word[]): void {
  for (const trial of trials) {
    const [first = 0, ...others] = keys.map((word) => slotOfText(sampleOf(word, trial)));
    const other = others.findIndex((slot) => slot !== first);
    if (other < 0) continue;
    const [a, b] = [keys[0]!, keys[other + 1]!].map(writtenWord);
    throw new Error(
      `${subject} keys in different slots of the cluster, ${a} and ${b}; give the keys the same hash tag, for example {{{key}}:a and {{{key}}:b`,
    );
  }
}

/** The word with digits in place of what is drawn, the same for the same draw. */
function sampleOf(word: Word, trial: number): string {
  return word.map((part) => (typeof part === 'string' ? part : String(7001 + 100 * trial + part))).join('');
}

const placeholders = ['{key}', '{value}'];

function writtenWord(word: Word): string {
  return word.map((part) => (typeof part === 'string' ? part : (placeholders[part] ?? '{...}'))).join('');
}

/** COMMAND INFO gives [[name, arity, flags, ...]]. */
function hasFlag(reply: ReplyValue | undefined, flag: string): boolean {
  const info = Array.isArray(reply) ? (reply[0] as ReplyValue) : null;
  const flags = Array.isArray(info) ? (info[2] as ReplyValue) : null;
  return Array.isArray(flags) && flags.includes(flag);
}
