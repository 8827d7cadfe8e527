// Follows the cursor of commands such as `SCAN {cursor} COUNT 100`. One operation reads one page, and each worker has
// its own iteration for each such operation.
// Invariant: the command's other placeholders keep their values until the iteration ends, because a cursor is valid only
// for the key that returned it.
import {
  type ByteSlots,
  type TicketedContext,
  type TicketedOperation,
  type TicketedSession,
  ticketFailed,
} from '../../bench/config/driver.js';
import { CopiedSlots, forwardingContext, forwardingSession, type OpenSession } from '../wire/forwarding.js';

interface Iterations {
  readonly cursors: CopiedSlots;
  /** The command's other placeholders, and their values when the iteration began. */
  readonly held: readonly (readonly [generated: ByteSlots, copy: CopiedSlots])[];
}

const firstCursor = Buffer.from('0');

/** Opens a session with `open`, and makes it follow cursors if the load has any. */
export async function followCursors(context: TicketedContext, open: OpenSession): Promise<TicketedSession> {
  if (context.slots?.some(({ isCursor }) => isCursor) !== true) return open(context);
  const slots = [...context.slots];
  const planned = context.operations.map((operation) => withOwnSlots(operation, slots, context.workers));
  /** For each worker, the iterations of its current operation, if that has a cursor. */
  const current = new Array<Iterations | undefined>(context.workers).fill(undefined);
  const hasCursor = new Uint8Array(context.workers);
  const session = await open({
    ...forwardingContext(context),
    slots,
    operations: planned.map(({ operation }) => operation),
    observe(ticket, source, start, end) {
      const cursors = current[ticket]?.cursors;
      if (cursors === undefined) context.observe?.(ticket, source, start, end);
      // The first string of the reply is the next cursor.
      else if (hasCursor[ticket] === 0) {
        hasCursor[ticket] = 1;
        cursors.clear(ticket);
        cursors.append(ticket, source, start, end);
      }
    },
    complete(ticket, result) {
      // After a failure the iteration starts over, because the next request may reach another server.
      if (result >= ticketFailed || hasCursor[ticket] === 0) current[ticket]?.cursors.clear(ticket);
      context.complete(ticket, result);
    },
  });
  return {
    ...forwardingSession(session),
    submit(ticket, operation) {
      const { iterations } = planned[operation]!;
      current[ticket] = iterations;
      hasCursor[ticket] = 0;
      if (iterations !== undefined) beginIfEnded(iterations, ticket);
      session.submit(ticket, operation);
    },
  };
}

/** Gives an operation with a cursor its own copy of each placeholder, and appends the copies to `slots`. */
function withOwnSlots(
  operation: TicketedOperation,
  slots: ByteSlots[],
  workers: number,
): { operation: TicketedOperation; iterations?: Iterations } {
  const [words = []] = operation.commands ?? [];
  const used = [...new Set(words.flat().filter((part) => typeof part === 'number'))];
  const cursor = used.findIndex((slot) => slots[slot]!.isCursor);
  if (cursor < 0) return { operation };
  const pairs = used.map((slot) => [slots[slot]!, new CopiedSlots(workers)] as const);
  const first = slots.length;
  slots.push(...pairs.map(([, copy]) => copy));
  const command = words.map((parts) =>
    parts.map((part) => (typeof part === 'number' ? first + used.indexOf(part) : part)),
  );
  return {
    operation: { ...operation, commands: [command] },
    iterations: { cursors: pairs[cursor]![1], held: pairs.filter((_, at) => at !== cursor) },
  };
}

function beginIfEnded({ cursors, held }: Iterations, ticket: number): void {
  const bytes = cursors.end[ticket]!;
  if (bytes > 1 || (bytes === 1 && cursors.buffers[ticket]![0] !== firstCursor[0])) return;
  cursors.clear(ticket);
  cursors.append(ticket, firstCursor, 0, 1);
  for (const [{ buffers, start, end }, copy] of held) {
    copy.clear(ticket);
    copy.append(ticket, buffers[ticket]!, start[ticket]!, end[ticket]!);
  }
}
