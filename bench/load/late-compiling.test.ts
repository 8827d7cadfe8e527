// Checks that V8 really delays optimization, and returns to its default afterwards.
import { setFlagsFromString } from 'node:v8';
import { expect, test } from 'vitest';
import { CompilerVote, compileLate, isSlowLoad } from './late-compiling.js';
import type { LoadPlan, WindowReport } from './load-plan.js';

setFlagsFromString('--allow-natives-syntax');
// Newer V8 versions run Maglev before TurboFan. It is cheap, and not the subject of this test.
setFlagsFromString('--no-maglev');
/** V8's status bits for a function that is optimized, marked for optimization or being optimized. */
const chosen = (1 << 4) | (1 << 8) | (1 << 9) | (1 << 10);
const compiled = (1 << 4) | (1 << 10);
const statusOf = new Function('f', 'return %GetOptimizationStatus(f);') as (f: unknown) => number;

const callsMax = 1_000_000;
let functions = 0;

/** Calls a new function until V8 selects it for optimization, and returns the number of calls. */
function callsUntilChosen(bits = chosen): number {
  // V8 reuses the compiled code of an equal source.
  const source = `let sum = ${functions++}; for (let i = 0; i < n; i++) sum += i % 7; return sum;`;
  const work = new Function('n', source) as (n: number) => number;
  for (let calls = 0; calls < callsMax; calls++) {
    work(10);
    if ((statusOf(work) & bits) !== 0) return calls;
  }
  return callsMax;
}

test('optimization is delayed until the last holder releases it', () => {
  const usual = callsUntilChosen();
  const [first, second] = [compileLate(), compileLate()];
  first();
  const late = callsUntilChosen();
  second();
  const again = callsUntilChosen();
  expect(usual).toBeLessThan(callsMax);
  expect(late).toBeGreaterThan(4 * usual);
  expect(again).toBeLessThan(late / 4);
});

test.each([
  [400, true],
  [2000, true],
  [20_000, false],
])('a load of %i operations a second is slow: %s', (rate, isSlow) => {
  const profile = { lead: [], spans: [{ kind: 'hold', seconds: 1, rate }], repeats: true };
  expect(isSlowLoad({ mode: { kind: 'rate', schedule: { profile } } } as unknown as LoadPlan)).toBe(isSlow);
  expect(isSlowLoad({ mode: { kind: 'max', thinkTime: null } })).toBe(false);
});

test('a sine profile is judged by its peak rate', () => {
  const profile = (amplitude: number) => ({
    lead: [],
    spans: [{ kind: 'sine', seconds: 60, meanRate: 1500, amplitude }],
    repeats: true,
  });
  const isSlow = (amplitude: number) =>
    isSlowLoad({ mode: { kind: 'rate', schedule: { profile: profile(amplitude) } } } as unknown as LoadPlan);
  expect([isSlow(500), isSlow(501)]).toEqual([true, false]);
});

const windowOf = (offered: number, busyShare: number) =>
  ({ schedule: { offered }, thread: { busyShare } }) as WindowReport;
const isOptimizing = () => callsUntilChosen(compiled) < callsMax;

test('the compiler stops after a loop has been compiled, unless a thread needs it', { tags: 'slow' }, () => {
  const polling = new CompilerVote({ mayStop: true });
  polling.onWindow(windowOf(5000, 0.2));
  expect(isOptimizing()).toBe(true);
  polling.onWindow(windowOf(5000, 0.2));
  expect(isOptimizing()).toBe(false);

  const other = new CompilerVote({ mayStop: false });
  other.onWindow(windowOf(10_000, 0.2));
  expect(isOptimizing()).toBe(true);
  other.end();
  expect(isOptimizing()).toBe(false);

  polling.onWindow(windowOf(5000, 0.8));
  expect(isOptimizing()).toBe(true);
  polling.onWindow(windowOf(5000, 0.2));
  polling.end();
  expect(isOptimizing()).toBe(true);
});
