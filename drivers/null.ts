// The null driver: every operation completes at once, whatever its name. It measures the load generator alone: choosing
// operations, generating keys and values, reading the clock and recording results.
import {
  defineDriver,
  type TicketedContext,
  type TicketedSession,
  ticketOk,
} from '../bench/config/driver.js';

/** The number of batches per event loop turn. It is low enough that timers and messages are still handled promptly. */
const batchesPerTurn = 512;

/** These operations fail, as in basho_bench's null driver. */
const failures = new Map([
  ['an_error', 'went_wrong'],
  ['another_error', 'bad_things_happened'],
]);

export const nullDriver = defineDriver({
  name: 'null',
  description: 'succeeds at once; measures the load generator itself',
  handsOverReads: false,
  openTicketed: async (context) => openNullSession(context),
});

function openNullSession(context: TicketedContext): TicketedSession {
  const resultOf = Int32Array.from(context.operations, ({ name }) => {
    const code = failures.get(name);
    return code === undefined
      ? ticketOk
      : context.failure(code, true, `the null driver always fails ${name}`);
  });
  const results = new Int32Array(context.workers);
  let submitted = new Int32Array(context.workers);
  let completing = new Int32Array(context.workers);
  let submittedCount = 0;
  let scheduled = false;

  function turn(): void {
    scheduled = false;
    for (let batch = 0; batch < batchesPerTurn && submittedCount > 0; batch++) {
      const count = submittedCount;
      [submitted, completing] = [completing, submitted];
      submittedCount = 0;
      context.arrived();
      for (let i = 0; i < count; i++) context.complete(completing[i]!, results[completing[i]!]!);
      context.settled();
    }
    schedule();
  }

  function schedule(): void {
    if (scheduled || submittedCount === 0) return;
    scheduled = true;
    setImmediate(turn);
  }

  return {
    submit(ticket, operation) {
      results[ticket] = resultOf[operation]!;
      submitted[submittedCount++] = ticket;
    },
    flush: schedule,
    expire: () => {},
    close: async () => {},
  };
}
