// Finds the commands whose reply can report a partial result, and says how to read each: an MGET that finds some of
// its keys, a read whose reply is not the last of its pipeline, or a WAIT that too few replicas answered.
import type { ByteSlots } from '../../../bench/config/driver.js';
import type { StoreCommand } from '../../../bench/workload/custom-commands/command-template.js';
import { integerOf, type RequestWord, requestWord } from '../../wire/request-builder.js';
import { commandLine } from './connection-commands.js';
import type { ReplyCounts } from './reply-reader.js';

/** A reply that answers `lookups` lookups. It shows a miss as a null, as a zero, or by counting the hits. */
interface LookupRule {
  readonly kind: 'nulls' | 'zeros' | 'hits';
  readonly lookups: number;
}

/** The reply to WAIT or WAITAOF. The words are the numbers of acknowledgements that the command asks for. */
interface WaitRule {
  readonly kind: 'wait';
  readonly replicas: RequestWord;
  readonly local: RequestWord | undefined;
}

export type ReplyRule = LookupRule | WaitRule;

/** `others` is the number of words that name nothing to look up. Without it, the command makes one lookup. */
const reads: readonly { names: RegExp; kind: LookupRule['kind']; others?: number }[] = [
  { names: /^(GET|GETEX|GETDEL|HGET|ZSCORE|JSON\.GET)$/, kind: 'nulls' },
  { names: /^MGET$/, kind: 'nulls', others: 1 },
  { names: /^(HMGET|ZMSCORE|GEOPOS|GEOHASH|JSON\.MGET)$/, kind: 'nulls', others: 2 },
  { names: /^(HEXISTS|SISMEMBER)$/, kind: 'zeros' },
  { names: /^SMISMEMBER$/, kind: 'zeros', others: 2 },
  { names: /^(EXISTS|TOUCH)$/, kind: 'hits', others: 1 },
];

function ruleOf(words: StoreCommand, slots: readonly ByteSlots[]): ReplyRule | undefined {
  const name = commandLine(words.slice(0, 1));
  const word = (at: number): RequestWord => requestWord(words[at] ?? [], slots);
  if (name === 'WAIT') return { kind: 'wait', replicas: word(1), local: undefined };
  if (name === 'WAITAOF') return { kind: 'wait', replicas: word(2), local: word(1) };
  const read = reads.find(({ names }) => names.test(name));
  return read && { kind: read.kind, lookups: read.others === undefined ? 1 : words.length - read.others };
}

/**
 * Returns the rule for each command of a request, or undefined if the request's outcome already says everything.
 * `startsInTransaction` is true if an earlier step has sent MULTI.
 */
export function replyRulesOf(
  commands: readonly StoreCommand[],
  slots: readonly ByteSlots[],
  startsInTransaction: boolean,
): readonly (ReplyRule | undefined)[] | undefined {
  /** The lookups that the open transaction has queued, which the reply to EXEC answers. */
  let queued = startsInTransaction ? 0 : undefined;
  const rules = commands.map((words): ReplyRule | undefined => {
    const [line, rule, lookups] = [commandLine(words), ruleOf(words, slots), queued];
    if (line === 'MULTI') queued = 0;
    else if (line === 'EXEC' || line === 'DISCARD') queued = undefined;
    else if (queued === undefined) return rule;
    else if (rule?.kind === 'nulls') queued += rule.lookups;
    return line === 'EXEC' && lookups ? { kind: 'nulls', lookups } : undefined;
  });
  const [first] = rules;
  const isSingleRead = rules.length === 1 && first?.kind === 'nulls' && first.lookups === 1;
  return isSingleRead || !rules.some(Boolean) ? undefined : rules;
}

export function missesOf({ kind, lookups }: LookupRule, { nulls, zeros, integer }: ReplyCounts): number {
  // In a transaction, a write such as SET NX may add a null of its own.
  return Math.min(lookups, kind === 'nulls' ? nulls : kind === 'zeros' ? zeros : lookups - integer);
}

/** Describes the acknowledgements that are missing, or returns undefined if there were enough. */
export function unmetWait(rule: WaitRule, reply: ReplyCounts, ticket: number): string | undefined {
  const wanted = integerOf(rule.replicas, ticket);
  if (reply.integer < wanted)
    return `only ${reply.integer} of ${wanted} replicas acknowledged the write before the wait timed out`;
  if (rule.local !== undefined && reply.previousInteger < integerOf(rule.local, ticket))
    return 'the server did not sync the write to its append-only file before the wait timed out';
  return undefined;
}
