// Commands that a load cannot measure. After some, the server no longer sends one reply for each command. Others block or
// change a connection, so workers that share it would get wrong latencies without any error.
import type { TicketedContext } from '../../bench/driver.js';

type Words = readonly (readonly (string | number)[])[];

const withoutOneReply = /^([PS]?(UN)?SUBSCRIBE|MONITOR|P?SYNC|QUIT|CLIENT REPLY)( |$)/;
const blocking =
  /^(B[LR]POP|BRPOPLPUSH|BLMOVE|B[LZ]MPOP|BZPOP(MIN|MAX)|WAIT(AOF)?|XREAD(GROUP)?( .*)? BLOCK)( |$)/;

/** Throws an error of one sentence for a command that this load cannot measure. */
export function checkConnectionCommands({
  operations,
  options,
  workers,
}: Pick<TicketedContext, 'operations' | 'options' | 'workers'>): void {
  const all = operations.map(({ commands = [] }) => commands.map(textOf));
  const endless = all.flat().find((text) => withoutOneReply.test(text));
  if (endless !== undefined)
    throw new Error(
      `${withoutOneReply.exec(endless)![1]} cannot be measured: rkv needs one reply for each command; leave it out`,
    );
  if (all.flat().includes('MULTI') && !all.flat().some(endsTransaction))
    throw new Error('MULTI has no EXEC, so nothing would run; write MULTI ; COMMAND ; EXEC');
  if (options.connections === 'per-worker' || workers === 1) return;
  const [reason] = all.flatMap((texts) => whyNotShared(texts) ?? []);
  if (reason !== undefined)
    throw new Error(`${reason}, and the workers share theirs; add --connections per-worker`);
}

/** Of commands that are sent together. */
function whyNotShared(texts: readonly string[]): string | undefined {
  let isInTransaction = false;
  let isWatching = false;
  for (const text of texts) {
    if (endsTransaction(text)) isInTransaction = false;
    if (endsTransaction(text) || text === 'UNWATCH') isWatching = false;
    if (text === 'MULTI') isInTransaction = true;
    if (text.startsWith('WATCH ')) isWatching = true;
    // In a transaction they return at once.
    if (!isInTransaction && blocking.test(text)) return `${text.split(' ', 1)[0]} blocks its connection`;
  }
  if (isInTransaction) return 'MULTI takes in all that follows on its connection';
  return isWatching ? 'WATCH holds for all that follows on its connection' : undefined;
}

function endsTransaction(text: string): boolean {
  return text === 'EXEC' || text === 'DISCARD';
}

function textOf(words: Words): string {
  return words
    .map((parts) => parts.join(''))
    .join(' ')
    .toUpperCase();
}
