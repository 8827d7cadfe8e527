// Ends the process of `rkv test` when its tests are over, also if a module has left a timer or a socket open. It follows
// the tests as a reporter that prints nothing. --test-force-exit would end the process between two test files.

interface TestEvent {
  type: string;
  data?: { nesting?: number };
}

/** How long a process without tests has to end by itself, and how long the report has to be written. */
const graceMs = 500;
/** The reporter starts a moment after the first test is defined, so its silence counts only after this many ticks. */
const startTicks = 10;

let state: 'no-tests' | 'testing' | 'reported' = 'no-tests';
let testsOpen = 0;
let wasIdle = false;

// biome-ignore lint/correctness/useYield: Node.js takes a generator as a reporter.
export default async function* followTests(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  state = 'testing';
  for await (const { type, data } of events) {
    wasIdle = false;
    if (data?.nesting !== 0) continue;
    if (type === 'test:enqueue') testsOpen++;
    else if (type === 'test:pass' || type === 'test:fail') testsOpen--;
  }
  state = 'reported';
}

/** Call it when all test files are loaded. */
export function endAfterTests(): void {
  let isEnding = false;
  let ticks = 0;
  setInterval(() => {
    if (state === 'no-tests' && ++ticks < startTicks) return;
    if (!wasIdle) wasIdle = state === 'reported' || testsOpen <= 0;
    else if (state !== 'testing') process.stdout.write('', () => process.exit());
    else if (!isEnding) {
      isEnding = true;
      // On this event, Node.js runs the last hooks and writes the summary.
      process.emit('beforeExit', 0);
    }
  }, graceMs).unref();
}
